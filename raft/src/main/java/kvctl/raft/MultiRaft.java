package kvctl.raft;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import kvctl.raft.Ready.Outgoing;

/**
 * All replicas of one node, and the one place that knows the order of effects. The caller's loop is
 *
 * <pre>
 *   receive / propose / read ...   everything that has come
 *   prepare(now)                   timers; send what may go before the disk
 *   save()                         one durable commit for all groups
 *   finish(now)                    send what had to wait; apply; answer
 * </pre>
 *
 * The order is the table at the top of {@code raft/HAZARDS.md}. The same class runs in production and in the simulator, which may crash the
 * node between any two of these calls. Not thread-safe: one loop owns it (HAZARDS R17). Any exception is fatal for the
 * node (R18, D8).
 */
public final class MultiRaft {
    /** Of all groups together: each keeps in memory what had gathered there when it was opened (HAZARDS A1). */
    private static final int MOST_SNAPSHOTS = 4;

    private final int nodeId;
    private final Store store;
    private final Outbox outbox;
    private final TreeMap<Integer, Replica> replicas = new TreeMap<>();
    private final List<Store.Save> saves = new ArrayList<>();

    public MultiRaft(int nodeId, Store store, Outbox outbox) {
        this.nodeId = nodeId;
        this.store = store;
        this.outbox = outbox;
    }

    /** Starts this node's replica of a group from what the store holds of it. */
    public void add(int groupId, RaftConfig config, StateMachine machine, RandomGenerator random, long nowMs) {
        add(groupId, config, machine, random, random::nextInt, nowMs);
    }

    /** As above. @param lot may be that of other groups, too */
    public void add(
            int groupId,
            RaftConfig config,
            StateMachine machine,
            RandomGenerator random,
            ElectionJitter lot,
            long nowMs) {
        Invariant.check(config.nodeId() == nodeId, "a replica of this node", config.nodeId(), nodeId);
        Store.Restored restored = store.restore(groupId);
        boolean began = config.voters().contains(nodeId);
        Invariant.check(began || restored.replica() != 0, "a replica that joins a group has a number", groupId, nodeId);
        Raft raft = new Raft(groupId, config, restored, machine.lastApplied(), lot, nowMs);
        WaitingReads reads = new WaitingReads(raft, config, machine, random);
        replicas.put(groupId, new Replica(groupId, config, raft, machine, store, reads));
    }

    /** Ends this node's replica of a group; whoever waits is failed. Between turns only. */
    public void remove(int groupId) {
        Replica replica = replicas.remove(groupId);
        if (replica != null) {
            replica.stop();
        }
    }

    // --- what has come ---

    /** A message for a group that is not here is dropped (HAZARDS M7). */
    public void receive(int groupId, int from, Message message, long nowMs) {
        Replica replica = replicas.get(groupId);
        if (replica != null) {
            replica.receive(from, message, nowMs);
        }
    }

    /** The waiter hears when the command is applied, or why not. */
    public void propose(int groupId, byte[] command, CompletionCallback waiter) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            waiter.failed(CompletionCallback.Failure.NOT_LEADER);
        } else {
            replica.propose(command, waiter);
        }
    }

    /**
     * As {@link #propose}, but the waiter hears as soon as the command is on this node's own disk, at the end of the turn. It
     * is replicated and applied like any other, unless another leader comes that does not have it. A leader that is too new
     * to know all that was decided before it answers as after {@link #propose}.
     */
    public void accept(int groupId, byte[] command, CompletionCallback waiter) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            waiter.failed(CompletionCallback.Failure.NOT_LEADER);
        } else {
            replica.accept(command, waiter);
        }
    }

    /** The waiter hears when the group's state machine may be read for a linearizable answer, or why not. */
    public void read(int groupId, CompletionCallback waiter) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            waiter.failed(CompletionCallback.Failure.NOT_LEADER);
        } else {
            replica.reads.atLeader(waiter);
        }
    }

    /** As {@link #read}, but a replica that follows answers, too: it asks its leader how far it must have applied. */
    public void readHere(int groupId, CompletionCallback waiter) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            waiter.failed(CompletionCallback.Failure.TOO_OLD);
        } else {
            replica.readHere(waiter);
        }
    }

    /**
     * As {@link #read}, but nobody is asked: a majority has heard this leader so lately that it can't have voted for another
     * one, if no clock runs {@value ReadFreshness#CLOCK_DRIFT_PERCENT} % slower than another (HAZARDS C6).
     *
     * @param nowMs read after this request had come, since the process may have stood still in between (HAZARDS C7)
     * @return false if that is not so: nothing was done
     */
    public boolean readUnderLease(int groupId, CompletionCallback waiter, long nowMs) {
        Replica replica = replicas.get(groupId);
        return replica != null && replica.reads.underLease(waiter, nowMs);
    }

    /** How current the group's state machine is; null if there is none here. */
    public ReadFreshness recency(int groupId, long nowMs) {
        Replica replica = replicas.get(groupId);
        return replica == null ? null : replica.reads.recency(nowMs);
    }

    /** So much time has passed, or may have, that the clock given as {@code nowMs} does not count (HAZARDS C7). */
    public void skip(long ms) {
        replicas.values().forEach(replica -> replica.raft.skip(ms));
    }

    /** Hands leadership to a follower when that has caught up; given up after an election timeout. No-op on others. */
    public void transferLeadership(int groupId, int toNodeId, long nowMs) {
        Replica replica = replicas.get(groupId);
        if (replica != null) {
            replica.raft.transferLeadership(toNodeId, nowMs);
        }
    }

    /**
     * Has a follower stand for election as if its leader had handed over to it. That leader may still trust its lease, so this is a
     * fault like a clock that jumps (HAZARDS C6).
     *
     * @return false if the replica is no follower that may lead
     */
    public boolean campaign(int groupId, long nowMs) {
        Raft raft = replicas.get(groupId).raft;
        long term = raft.currentTerm();
        raft.receive(nodeId, new Message.TimeoutNow(term, nodeId, raft.log.lastIndex()), nowMs);
        return raft.currentTerm() > term;
    }

    /** A leader has committed entries since it last sent anything; its followers would hear of them with the next heartbeat. */
    public boolean hasUntoldCommits() {
        for (Replica replica : replicas.values()) {
            if (replica.hasUntoldCommits()) {
                return true;
            }
        }
        return false;
    }

    /** Has those leaders send their next heartbeat in this turn. */
    public void tellCommits(long nowMs) {
        for (Replica replica : replicas.values()) {
            if (replica.hasUntoldCommits()) {
                replica.raft.leadership().heartbeatDueMs = nowMs;
            }
        }
    }

    // --- members ---

    /**
     * Changes the members of a group. They are in force at once, in every log that holds the entry which names them;
     * if the voters change, together with the voters before, until the leader ends that by itself (paper §6). {@link
     * RaftStatus#members} shows it.
     *
     * <p>The waiter hears when the change is committed. It fails as too busy while another change is under way, and
     * if a learner that is to vote has not heard yet that it is a member.
     *
     * @param change makes the next members out of those in force, as in {@code members -> members.removing(3)}
     * @throws IllegalArgumentException if that can't be done to them; the message says why
     */
    public void change(int groupId, UnaryOperator<Members> change, CompletionCallback waiter, long nowMs) {
        Replica replica = replicas.get(groupId);
        if (replica == null) {
            waiter.failed(CompletionCallback.Failure.NOT_LEADER);
        } else {
            replica.change(change, waiter, nowMs);
        }
    }

    /** What {@link #change} would put at risk, for a person to decide. Empty unless this node leads the group. */
    public Set<MembershipRisk> risks(int groupId, UnaryOperator<Members> change, long nowMs) {
        Replica replica = replicas.get(groupId);
        return replica == null ? Set.of() : replica.risks(change, nowMs);
    }

    // --- the turn ---

    /** Fires timers and sends what promises nothing that is not durable yet. */
    public void prepare(long nowMs) {
        saves.clear();
        for (Replica replica : replicas.values()) {
            replica.raft.tick(nowMs);
            replica.ready = replica.raft.ready(nowMs);
            replica.reads.ask(replica.ready, nowMs);
            send(replica, replica.ready.early());
            for (Ready.ChunkWanted wanted : replica.ready.chunks()) {
                Message chunk = replica.sendsTo(wanted.to()) || !sendsMany() ? replica.chunk(wanted) : null;
                if (chunk != null) {
                    outbox.send(replica.groupId, wanted.to(), chunk);
                }
            }
            if (replica.ready.save() != null) {
                saves.add(replica.ready.save());
            }
        }
    }

    private boolean sendsMany() {
        return replicas.values().stream().mapToLong(Replica::snapshotsSent).sum() >= MOST_SNAPSHOTS;
    }

    /** True if {@link #save} will write. */
    public boolean hasSaves() {
        boolean hasSaves = !saves.isEmpty();
        for (Replica replica : replicas.values()) {
            hasSaves |= replica.recovering;
        }
        return hasSaves;
    }

    /** Makes everything durable that the rest of this turn stands on. */
    public void save() {
        if (hasSaves()) {
            store.save(saves);
        }
    }

    /** Sends what had to wait for the disk, applies what is committed, answers who waits. */
    public void finish(long nowMs) {
        for (Replica replica : replicas.values()) {
            if (replica.ready.save() != null && replica.ready.save().install() != null) {
                replica.takeMembers();
            }
            replica.raft.saved();
            send(replica, replica.ready.late());
            if (replica.recovering) {
                replica.recovering = false;
                replica.raft.standing.countAgain();
            } else if (replica.raft.hasCaughtUp()) {
                replica.recovering = true; // Or it would be forgetful again after a crash, maybe beside another one.
                store.recovered(replica.groupId);
            }
        }
        apply();
        for (Replica replica : replicas.values()) {
            replica.answerWaiters();
            replica.closeTransfers(nowMs);
            replica.compact();
        }
    }

    private void apply() {
        List<Replica> applying = new ArrayList<>();
        for (Replica replica : replicas.values()) {
            if (replica.hasCommitted()) {
                applying.add(replica);
            }
        }
        if (applying.isEmpty()) {
            return;
        }
        List<Runnable> answers = new ArrayList<>();
        store.apply(() -> applying.forEach(replica -> answers.addAll(replica.apply())));
        answers.forEach(Runnable::run);
    }

    private void send(Replica replica, List<Outgoing> messages) {
        for (Outgoing outgoing : messages) {
            outbox.send(replica.groupId, outgoing.to(), outgoing.message());
        }
    }

    /** When to run the next turn if nothing comes; may be in the past. */
    public long nextDeadlineMs() {
        long deadlineMs = Long.MAX_VALUE;
        for (Replica replica : replicas.values()) {
            long own = replica.hasMore()
                    ? Long.MIN_VALUE
                    : Math.min(replica.raft.nextDeadlineMs(), replica.reads.nextMs());
            deadlineMs = Math.min(deadlineMs, own);
        }
        return deadlineMs;
    }

    /** Gives up every snapshot of which only a part has come; its leader is asked to begin again. Between turns only. */
    public void dropReceived() {
        replicas.values().forEach(Replica::dropReceived);
    }

    /** Fails everybody who waits; no answer is given afterwards (HAZARDS A9). */
    public void stop() {
        replicas.values().forEach(Replica::stop);
    }

    /** Ids of the groups with a replica here, in order. */
    public List<Integer> groups() {
        return List.copyOf(replicas.keySet());
    }

    /** The node that leads the group as far as this replica knows; 0 if unknown or not here. */
    public int leaderId(int groupId) {
        Replica replica = replicas.get(groupId);
        return replica == null ? HardState.NOBODY : replica.raft.leaderId();
    }

    /** This node leads the group and has applied an entry of its own term, so also all that earlier leaders have left. */
    public boolean isSettled(int groupId) {
        Replica replica = replicas.get(groupId);
        return replica != null && replica.isSettled();
    }

    /** The last stretches of the replica's log that have one term each, the oldest first. */
    public List<RaftStatus.Stretch> stretches(int groupId, int most) {
        return replicas.get(groupId).raft.log.stretches(most);
    }

    /** The last entries of the replica's log, the oldest first. */
    public List<Entry> lastEntries(int groupId, int most) {
        RaftLog log = replicas.get(groupId).raft.log;
        return log.slice(Math.max(log.firstIndex(), log.lastIndex() - most + 1), log.lastIndex(), Long.MAX_VALUE);
    }

    /** A copy of the replica's state. */
    public RaftStatus status(int groupId) {
        return replicas.get(groupId).status();
    }
}
