package kvctl.cli.ui.lesson;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.EntryTexts;
import kvctl.cli.core.monitor.EventText;
import kvctl.cli.core.monitor.GroupLogs;
import kvctl.protocol.NodeSight.Replica;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Voice;

/**
 * Checks an assertion in a lesson against the state that the nodes report, so that a lesson never describes something
 * that did not happen.
 */
final class LessonAssertion {
    /** The number of most recent entries that are inspected in each log. */
    static final int ENTRIES = 20;

    /** Maps the regular expression of each supported assertion to its check. Lists of nodes are comma-separated. */
    private static final Map<String, BiPredicate<LessonAssertion, Matcher>> FORMS = Map.ofEntries(
            Map.entry("no node leads", (now, words) -> now.logs.leader() == null),
            Map.entry(
                    "another node than (\\S+) leads",
                    (now, words) -> now.logs.leader() != null && !words.group(1).equals(Voice.leader(now.replicas))),
            Map.entry("(\\S+) is replaced as the leader", (now, words) -> now.isReplaced(words.group(1))),
            Map.entry(
                    "(\\S+) leads no more",
                    (now, words) -> now.all(words.group(1), replica -> !replica.is(Role.LEADER))),
            Map.entry(
                    "(\\S+) voted for (\\S+)",
                    (now, words) -> now.all(
                            words.group(1),
                            replica -> replica.votedFor() != 0
                                    && now.map.nodeName(replica.votedFor()).equals(words.group(2)))),
            Map.entry(
                    "(\\S+) will lose (\\d+) entr(?:y|ies)",
                    (now, words) -> now.all(
                            words.group(1),
                            replica -> now.logs.lostFrom(replica)
                                    == replica.lastIndex() - Long.parseLong(words.group(2)) + 1)),
            Map.entry(
                    "(\\S+) can't commit (\\d+) entr(?:y|ies)",
                    (now, words) -> now.all(
                            words.group(1),
                            replica -> now.logs.committed(replica)
                                    == replica.lastIndex() - Long.parseLong(words.group(2)))),
            Map.entry(
                    "the log of the leader begins behind that of (\\S+)",
                    (now, words) -> now.needsSnapshot(words.group(1))),
            Map.entry("kvctl finds nothing wrong", (now, words) -> !now.hasRemarks),
            Map.entry("all logs are equal", (now, words) -> now.areEqual()),
            Map.entry("a majority holds (\\S+)", (now, words) -> now.holders(words.group(1)) >= now.group.majority()),
            Map.entry(
                    "(\\S+) holds no (\\S+)",
                    (now, words) -> now.all(
                            words.group(1),
                            replica -> now.texts.of(replica, replica.lastIndex()) != null
                                    && !now.holds(replica, words.group(2)))));

    private final ShardMap map;
    private final ShardMap.Group group;

    /** The replicas on the nodes that responded, by node name. */
    private final Map<String, Replica> replicas = new HashMap<>();

    private final GroupLogs logs;
    private final EntryTexts texts;
    private final boolean hasRemarks;

    private LessonAssertion(ClusterSnapshot now, int groupId) {
        map = now.map();
        group = map.group(groupId);
        now.replicas(groupId).forEach((id, replica) -> {
            if (group.nodeIds().contains(id)) {
                replicas.put(map.nodeName(id), replica);
            }
        });
        hasRemarks = now.nodes().values().stream()
                .filter(node -> node.sight() != null)
                .anyMatch(node -> node.sight().events().stream().anyMatch(EventText::isRemark));
        logs = GroupLogs.of(List.copyOf(replicas.values()), List.of());
        texts = new EntryTexts(
                now.nodes().values().stream().map(ClusterSnapshot.Seen::entries).toList());
    }

    /**
     * Returns whether the assertion holds for the group in the given cluster snapshot.
     *
     * @throws IllegalArgumentException if the sentence is not a supported assertion
     */
    static boolean isTrue(String sentence, ClusterSnapshot now, int groupId) {
        for (Map.Entry<String, BiPredicate<LessonAssertion, Matcher>> form : FORMS.entrySet()) {
            Matcher words = Pattern.compile(form.getKey()).matcher(sentence);
            if (words.matches()) {
                return form.getValue().test(new LessonAssertion(now, groupId), words);
            }
        }
        throw new IllegalArgumentException("no claim: " + sentence);
    }

    private boolean all(String nodes, Predicate<Replica> isSo) {
        return Arrays.stream(nodes.split(",")).map(replicas::get).allMatch(each -> each != null && isSo.test(each));
    }

    /** Returns whether another node is now the leader and has committed an entry in its own term. */
    private boolean isReplaced(String node) {
        String name = Voice.leader(replicas);
        Replica leader = replicas.get(name);
        return leader != null && !name.equals(node) && leader.termAt(leader.commitIndex()) == leader.term();
    }

    private boolean needsSnapshot(String node) {
        Replica leader = logs.leader();
        return leader != null
                && leader.peers().stream()
                        .anyMatch(peer -> map.nodeName(peer.nodeId()).equals(node)
                                && peer.matchIndex() + 1 < leader.firstIndex());
    }

    private boolean areEqual() {
        return replicas.size() == group.nodeIds().size()
                && replicas.values().stream()
                        .allMatch(each ->
                                each.lastIndex() == logs.committed() && logs.committed(each) == each.lastIndex());
    }

    private long holders(String text) {
        return replicas.values().stream().filter(each -> holds(each, text)).count();
    }

    /**
     * Returns whether the most recent write to the lesson key in the replica's log matches {@code text}. Older writes
     * are ignored, because an earlier lesson may have written the same value.
     */
    private boolean holds(Replica replica, String text) {
        return LongStream.range(0, ENTRIES)
                .mapToObj(back -> texts.of(replica, replica.lastIndex() - back))
                .filter(each -> each != null && each.startsWith(LessonVariables.KEY))
                .limit(1)
                .anyMatch(text::equals);
    }
}
