package kvctl.node.loop;

import java.util.ArrayDeque;
import java.util.Collection;
import java.util.List;
import java.util.function.LongSupplier;
import kvctl.protocol.Limits;
import kvctl.protocol.NodeSight;
import kvctl.raft.Message;
import kvctl.raft.Outbox;
import kvctl.raft.RaftStatus;

/**
 * A bounded in-memory log of the node's recent events, for diagnostics clients. Votes are derived from outgoing Raft
 * messages and elections from changes in replica state; {@link StateChangeLogger} adds all other events. Only the
 * node's event loop thread uses this class.
 */
public final class NodeEventLog implements Outbox {
    private final ArrayDeque<NodeSight.Event> events = new ArrayDeque<>();

    /**
     * The number of the last event. It starts at the wall-clock time in ms, so numbers keep increasing across restarts
     * as long as there is less than one event per millisecond.
     */
    private long number;

    private final LongSupplier wallMs;
    private boolean votes;

    /**
     * Creates an empty event log.
     *
     * @param wallMs supplies the wall-clock timestamps of events
     */
    public NodeEventLog(LongSupplier wallMs) {
        this.wallMs = wallMs;
        this.number = wallMs.getAsLong();
    }

    @Override
    public void send(int groupId, int to, Message message) {
        if (message instanceof Message.AppendEntries || message instanceof Message.AppendEntriesReply) {
            return; // Fast path: almost all messages are of these two types.
        }
        hear(message);
        if (message instanceof Message.RequestVoteReply reply) {
            answered(groupId, to, reply.voteGranted(), reply.term());
        } else if (message instanceof Message.PreVoteReply reply && !reply.voteGranted()) {
            answered(groupId, to, false, reply.term());
        } else if (message instanceof Message.TimeoutNow) {
            add("hands-over", groupId, message.term(), to, 0, "");
        }
    }

    /**
     * Records a granted or denied vote. Consecutive denials for the same candidate are recorded once, because a
     * candidate that gets no vote keeps retrying.
     */
    private void answered(int groupId, int to, boolean granted, long term) {
        NodeSight.Event last = events.peekLast();
        boolean again = last != null
                && !granted
                && last.kind().equals("refuses")
                && last.groupId() == groupId
                && last.peerId() == to;
        if (!again) {
            add(granted ? "votes" : "refuses", groupId, term, to, 0, "");
        }
    }

    /**
     * Records the election events that are implied by two successive states of a replica.
     *
     * @param nowMs the current time on the replica clock
     */
    public void changed(RaftStatus before, RaftStatus now, long nowMs) {
        int self = now.nodeId();
        boolean another = now.currentTerm() > before.currentTerm();
        boolean led = before.role() == RaftStatus.Role.LEADER;
        boolean leads = now.role() == RaftStatus.Role.LEADER;
        boolean stands = another && now.votedFor() == self;
        if (led && (another || !leads)) {
            boolean removed = !now.members().hasVoterOn(self);
            String why = removed ? "removed" : another && !stands ? "newer-term" : "no-majority";
            add("steps-down", now.groupId(), before.currentTerm(), 0, 0, why);
        }
        boolean gaveUp = stands || now.role() != RaftStatus.Role.FOLLOWER;
        // An election before the deadline is a leadership transfer, not a sign of an unresponsive leader.
        if (gaveUp && !led && before.leaderId() != 0 && nowMs >= before.electionDeadlineMs()) {
            long silentMs = nowMs - before.electionDeadlineMs() + before.electionTimeoutMs();
            add("silence", now.groupId(), before.currentTerm(), before.leaderId(), silentMs, "");
        }
        if (stands) {
            add("stands", now.groupId(), now.currentTerm(), 0, 0, "");
        }
        if (leads && (another || !led)) {
            add("leads", now.groupId(), now.currentTerm(), 0, 0, "");
        } else if (!leads && now.leaderId() != 0 && (another || now.leaderId() != before.leaderId())) {
            add("follows", now.groupId(), now.currentTerm(), now.leaderId(), 0, "");
        }
    }

    /** Sets the vote activity flag if this incoming or outgoing message is a vote request or a vote reply. */
    void hear(Message message) {
        votes |= message instanceof Message.PreVote
                || message instanceof Message.PreVoteReply
                || message instanceof Message.RequestVote
                || message instanceof Message.RequestVoteReply;
    }

    /**
     * Returns whether any vote messages were seen since the last call, and clears the flag. Replica states are
     * especially likely to have changed in that case.
     */
    boolean takeVotes() {
        boolean taken = votes;
        votes = false;
        return taken;
    }

    /**
     * Records the injected faults that were added or removed. Each string is the fault's id, a space, and its
     * specification.
     */
    public void faults(Collection<String> before, Collection<String> now) {
        List<String> ids = now.stream().map(NodeEventLog::id).toList();
        now.stream().filter(fault -> !before.contains(fault)).forEach(fault -> add("fault", 0, 0, 0, 0, fault));
        // A fault that was replaced under the same id, such as slow motion with a new factor, does not count as healed.
        before.stream().filter(fault -> !ids.contains(id(fault))).forEach(fault -> add("healed", 0, 0, 0, 0, fault));
    }

    private static String id(String fault) {
        return fault.split(" ", 2)[0];
    }

    /**
     * Appends an event, evicting the oldest one if the log is full. The parameters are the fields of
     * {@link NodeSight.Event}.
     */
    public void add(String kind, int groupId, long term, int peerId, long value, String text) {
        if (events.size() == Limits.MAX_DIAGNOSTIC_EVENTS) {
            events.remove();
        }
        events.add(new NodeSight.Event(++number, wallMs.getAsLong(), kind, groupId, term, peerId, value, text));
    }

    /** Returns the events whose number is greater than {@code lastSeen}, oldest first. */
    public List<NodeSight.Event> after(long known) {
        return events.stream().filter(event -> event.number() > known).toList();
    }
}
