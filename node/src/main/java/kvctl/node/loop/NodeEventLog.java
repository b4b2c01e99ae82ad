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
 * The last things that happened in this node, for who watches it. Votes are read off the messages that leave, elections
 * off the state of replicas; the rest is told by {@link Transitions}. One thread uses it: the node's loop.
 */
public final class NodeEventLog implements Outbox {
    private final ArrayDeque<NodeSight.Event> events = new ArrayDeque<>();

    /** Those of a node that was started anew go on above the old ones: nothing happens every millisecond. */
    private long number;

    private final LongSupplier wallMs;
    private boolean votes;

    /** @param wallMs dates the events */
    public NodeEventLog(LongSupplier wallMs) {
        this.wallMs = wallMs;
        this.number = wallMs.getAsLong();
    }

    @Override
    public void send(int groupId, int to, Message message) {
        if (message instanceof Message.AppendEntries || message instanceof Message.AppendEntriesReply) {
            return; // Nearly all are.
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

    /** Who gets no vote asks again and again. */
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

    /** Notes what lies between two states of a replica. @param nowMs on the clock that the replica is given */
    public void changed(RaftStatus before, RaftStatus now, long nowMs) {
        int self = now.nodeId();
        boolean another = now.currentTerm() > before.currentTerm();
        boolean led = before.role() == RaftStatus.Role.LEADER;
        boolean leads = now.role() == RaftStatus.Role.LEADER;
        boolean stands = another && now.votedFor() == self;
        if (led && (another || !leads)) {
            boolean removed = !now.members().votes(self);
            String why = removed ? "removed" : another && !stands ? "newer-term" : "no-majority";
            add("steps-down", now.groupId(), before.currentTerm(), 0, 0, why);
        }
        boolean gaveUp = stands || now.role() != RaftStatus.Role.FOLLOWER;
        // Before its time a replica stands only if the leader asks it to.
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

    /** A message that came or left. */
    void hear(Message message) {
        votes |= message instanceof Message.PreVote
                || message instanceof Message.PreVoteReply
                || message instanceof Message.RequestVote
                || message instanceof Message.RequestVoteReply;
    }

    /** Whether there were votes since the last call: then more may have changed than in other turns. */
    boolean takeVotes() {
        boolean taken = votes;
        votes = false;
        return taken;
    }

    /** Notes the faults that have begun or ended. Each is its id, a blank, and what was asked for. */
    public void faults(Collection<String> before, Collection<String> now) {
        List<String> ids = now.stream().map(NodeEventLog::id).toList();
        now.stream().filter(fault -> !before.contains(fault)).forEach(fault -> add("fault", 0, 0, 0, 0, fault));
        // One that took the place of another, as a new factor of slow motion does, has not healed it.
        before.stream().filter(fault -> !ids.contains(id(fault))).forEach(fault -> add("healed", 0, 0, 0, 0, fault));
    }

    private static String id(String fault) {
        return fault.split(" ", 2)[0];
    }

    /** The fields are those of {@link NodeSight.Event}. */
    public void add(String kind, int groupId, long term, int peerId, long value, String text) {
        if (events.size() == Limits.SIGHT_EVENTS_MAX) {
            events.remove();
        }
        events.add(new NodeSight.Event(++number, wallMs.getAsLong(), kind, groupId, term, peerId, value, text));
    }

    /** Those with a higher number, the oldest first. */
    public List<NodeSight.Event> after(long known) {
        return events.stream().filter(event -> event.number() > known).toList();
    }
}
