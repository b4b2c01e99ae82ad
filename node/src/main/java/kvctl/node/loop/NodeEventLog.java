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
    private long lastNumber;

    private final LongSupplier wallMs;
    private boolean hasVoteActivity;

    /**
     * Creates an empty event log.
     *
     * @param wallMs supplies the wall-clock timestamps of events
     */
    public NodeEventLog(LongSupplier wallMs) {
        this.wallMs = wallMs;
        this.lastNumber = wallMs.getAsLong();
    }

    @Override
    public void send(int groupId, int to, Message message) {
        if (message instanceof Message.AppendEntries || message instanceof Message.AppendEntriesReply) {
            return; // Fast path: almost all messages are AppendEntries requests or replies.
        }
        flagIfVoteMessage(message);
        if (message instanceof Message.RequestVoteReply reply) {
            recordVoteDecision(groupId, to, reply.voteGranted(), reply.term());
        } else if (message instanceof Message.PreVoteReply reply && !reply.voteGranted()) {
            recordVoteDecision(groupId, to, false, reply.term());
        } else if (message instanceof Message.TimeoutNow) {
            add("hands-over", groupId, message.term(), to, 0, "");
        }
    }

    /**
     * Records a granted or denied vote. Consecutive denials for the same candidate are recorded once, because a
     * candidate that gets no vote keeps retrying.
     */
    private void recordVoteDecision(int groupId, int to, boolean granted, long term) {
        NodeSight.Event last = events.peekLast();
        boolean isRepeat = last != null
                && !granted
                && last.kind().equals("refuses")
                && last.groupId() == groupId
                && last.peerId() == to;
        if (!isRepeat) {
            add(granted ? "votes" : "refuses", groupId, term, to, 0, "");
        }
    }

    /**
     * Records the election events that are implied by two successive states of a replica.
     *
     * @param nowMs the current time on the replica clock
     */
    public void recordElectionEvents(RaftStatus before, RaftStatus current, long nowMs) {
        int self = current.nodeId();
        boolean isNewTerm = current.currentTerm() > before.currentTerm();
        boolean wasLeader = before.role() == RaftStatus.Role.LEADER;
        boolean isLeader = current.role() == RaftStatus.Role.LEADER;
        boolean startedElection = isNewTerm && current.votedFor() == self;
        if (wasLeader && (isNewTerm || !isLeader)) {
            boolean removed = !current.members().hasVoterOnNode(self);
            String reason = removed ? "removed" : isNewTerm && !startedElection ? "newer-term" : "no-majority";
            add("steps-down", current.groupId(), before.currentTerm(), 0, 0, reason);
        }
        boolean abandonedLeader = startedElection || current.role() != RaftStatus.Role.FOLLOWER;
        // An election that starts before the election timeout is a leadership transfer, so it is not recorded as an
        // unresponsive leader.
        if (abandonedLeader && !wasLeader && before.leaderId() != 0 && nowMs >= before.electionDeadlineMs()) {
            long silentMs = nowMs - before.electionDeadlineMs() + before.electionTimeoutMs();
            add("silence", current.groupId(), before.currentTerm(), before.leaderId(), silentMs, "");
        }
        if (startedElection) {
            add("stands", current.groupId(), current.currentTerm(), 0, 0, "");
        }
        if (isLeader && (isNewTerm || !wasLeader)) {
            add("leads", current.groupId(), current.currentTerm(), 0, 0, "");
        } else if (!isLeader && current.leaderId() != 0 && (isNewTerm || current.leaderId() != before.leaderId())) {
            add("follows", current.groupId(), current.currentTerm(), current.leaderId(), 0, "");
        }
    }

    /**
     * Sets the flag that {@link #getAndClearVoteMessageFlag} returns, if this incoming or outgoing message is a vote
     * request or a vote reply.
     */
    void flagIfVoteMessage(Message message) {
        hasVoteActivity |= message instanceof Message.PreVote
                || message instanceof Message.PreVoteReply
                || message instanceof Message.RequestVote
                || message instanceof Message.RequestVoteReply;
    }

    /**
     * Returns whether any vote messages were seen since the last call, and clears the flag. Replica states are
     * especially likely to have changed in that case.
     */
    boolean getAndClearVoteMessageFlag() {
        boolean result = hasVoteActivity;
        hasVoteActivity = false;
        return result;
    }

    /**
     * Records the injected faults that were added or removed. Each string is the fault's id, a space, and its
     * specification.
     */
    public void recordFaultChanges(Collection<String> before, Collection<String> current) {
        List<String> ids = current.stream().map(NodeEventLog::parseFaultId).toList();
        current.stream().filter(fault -> !before.contains(fault)).forEach(fault -> add("fault", 0, 0, 0, 0, fault));
        // A fault that was replaced under the same id, such as a clock slowdown with a new factor, does not count as
        // healed.
        before.stream()
                .filter(fault -> !ids.contains(parseFaultId(fault)))
                .forEach(fault -> add("healed", 0, 0, 0, 0, fault));
    }

    private static String parseFaultId(String fault) {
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
        events.add(new NodeSight.Event(++lastNumber, wallMs.getAsLong(), kind, groupId, term, peerId, value, text));
    }

    /** Returns the events whose number is greater than {@code lastSeen}, oldest first. */
    public List<NodeSight.Event> eventsAfter(long lastSeen) {
        return events.stream().filter(event -> event.number() > lastSeen).toList();
    }
}
