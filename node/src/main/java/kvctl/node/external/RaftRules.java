package kvctl.node.external;

import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import kvctl.node.external.ReportedRaftState.Item;
import kvctl.protocol.Role;

/**
 * Checks the states that external programs report against Raft's safety rules (Figures 2 and 3 of the Raft paper). It
 * sees only what the programs report, so it may miss a violation. The reports of one node arrive in order. Reports of
 * different nodes may not, and no check depends on their order. The class uses no threads, clocks or randomness.
 */
final class RaftRules {
    /** Maximum number of terms, and of log indexes, that the checker remembers. */
    private static final int REMEMBERED = 50_000;

    private static final int TEXT_CHARS = 60;

    /**
     * A log entry as a node reported it.
     *
     * @param previousTerm the term of the preceding entry, or a negative value if the node did not report it
     */
    private record Seen(String node, Item item, long termBefore) {}

    /**
     * A log entry that a node reported as committed.
     *
     * @param reportedInTerm the node's term at the time of the report; the entry was committed in that term or earlier
     */
    private record Committed(String node, Item item, long inTerm) {}

    private final TreeMap<Long, String> leaders = new TreeMap<>();

    /** The log entries reported so far, keyed by index and then by term. */
    private final TreeMap<Long, Map<Long, Seen>> entries = new TreeMap<>();

    private final TreeMap<Long, Committed> committed = new TreeMap<>();

    /** For each node, the most recent reported state that contained a vote. */
    private final Map<String, ReportedRaftState> votes = new HashMap<>();

    /**
     * Records a node's reported state and checks it against all earlier reports.
     *
     * @param previous the node's previous state, or {@link ReportedRaftState#UNTOLD} if it has just started
     * @return one or two sentences that describe the violation, or null if there is none
     */
    String broken(String node, ReportedRaftState before, ReportedRaftState now) {
        String[] breaks = {
            twoLeaders(node, now),
            secondVote(node, now),
            committedOtherwise(node, now),
            lost(node, now),
            unmatched(node, now),
            countedCopies(node, before, now)
        };
        forgetOldest(leaders);
        forgetOldest(entries);
        forgetOldest(committed);
        for (String each : breaks) {
            if (each != null) {
                return each;
            }
        }
        return null;
    }

    private static void forgetOldest(TreeMap<Long, ?> known) {
        while (known.size() > REMEMBERED) {
            known.pollFirstEntry();
        }
    }

    private String twoLeaders(String node, ReportedRaftState now) {
        String other = now.role() == Role.LEADER && now.term() > 0 ? leaders.putIfAbsent(now.term(), node) : null;
        return other == null || other.equals(node)
                ? null
                : "%s and %s both lead term %d. A term has one leader at most (§5.2)."
                        .formatted(other, node, now.term());
    }

    private String secondVote(String node, ReportedRaftState now) {
        ReportedRaftState voted = votes.get(node);
        if (now.vote() == null || now.term() == 0 || voted != null && voted.term() > now.term()) {
            return null;
        }
        if (!now.vote().isEmpty()) {
            votes.put(node, new ReportedRaftState(now.role(), now.term(), 0, 1, null, now.vote()));
        }
        if (voted == null || voted.term() < now.term() || voted.vote().equals(now.vote())) {
            return null;
        }
        String then = now.vote().isEmpty() ? "has forgotten that" : "then for " + text(now.vote());
        return "%s voted for %s in term %d, and %s. A node has one vote a term, also after a restart (§5.2)."
                .formatted(node, text(voted.vote()), now.term(), then);
    }

    private String committedOtherwise(String node, ReportedRaftState now) {
        String broken = null;
        for (long index = now.first(); index <= now.commit() && now.at(index) != null; index++) {
            Committed before = committed.putIfAbsent(index, new Committed(node, now.at(index), now.term()));
            if (broken == null && before != null && !before.item.equals(now.at(index))) {
                broken =
                        "%s has committed %s as entry %d, where %s had committed %s. A committed entry never changes (§5.4.3)."
                                .formatted(node, text(now.at(index)), index, before.node, text(before.item));
            }
        }
        return broken;
    }

    private String lost(String node, ReportedRaftState now) {
        if (now.role() != Role.LEADER || now.log() == null) {
            return null;
        }
        for (Map.Entry<Long, Committed> each :
                committed.tailMap(now.first(), true).entrySet()) {
            Committed entry = each.getValue();
            if (entry.inTerm > 0 && entry.inTerm < now.term() && !entry.item.equals(now.at(each.getKey()))) {
                return "%s leads term %d without entry %d, %s, which %s had committed. A leader has all committed entries (§5.4)."
                        .formatted(node, now.term(), each.getKey(), text(entry.item), entry.node);
            }
        }
        return null;
    }

    private String unmatched(String node, ReportedRaftState now) {
        String broken = null;
        for (long index = now.first(); now.at(index) != null; index++) {
            Item item = now.at(index);
            Seen seen = new Seen(
                    node, item, index == now.first() ? -1 : now.at(index - 1).term());
            Map<Long, Seen> byTerm = entries.computeIfAbsent(index, each -> new HashMap<>(2));
            Seen other = byTerm.getOrDefault(item.term(), seen);
            byTerm.put(
                    item.term(),
                    other.termBefore < 0 && seen.termBefore >= 0 && other.item.equals(item) ? seen : other);
            if (broken == null && !other.item.equals(item)) {
                broken = "Entry %d of term %d is '%s' on %s, but was '%s' on %s. Index and term name one entry (§5.3)."
                        .formatted(index, item.term(), item.text(), node, other.item.text(), other.node);
            } else if (broken == null
                    && Math.min(other.termBefore, seen.termBefore) >= 0
                    && other.termBefore != seen.termBefore) {
                broken =
                        ("Entry %d of term %d follows one of term %d on %s, but one of term %d on %s. Logs that share an "
                                        + "entry are equal up to it (§5.3).")
                                .formatted(index, item.term(), seen.termBefore, node, other.termBefore, other.node);
            }
        }
        return broken;
    }

    private static String countedCopies(String node, ReportedRaftState before, ReportedRaftState now) {
        boolean hasLed = before.role() == Role.LEADER && now.role() == Role.LEADER && before.term() == now.term();
        Item last = now.at(now.commit());
        return !hasLed || now.commit() <= before.commit() || last == null || last.term() >= now.term()
                ? null
                : ("%s, the leader of term %d, has committed entry %d, which is of term %d, before any of its own. A later "
                                + "leader may still overwrite it (§5.4.2, Figure 8).")
                        .formatted(node, now.term(), now.commit(), last.term());
    }

    private static String text(Item item) {
        return "'" + item.text() + "' of term " + item.term();
    }

    private static String text(String text) {
        return LoggedMessage.cut(text, TEXT_CHARS);
    }
}
