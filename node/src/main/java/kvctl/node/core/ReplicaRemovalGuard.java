package kvctl.node.core;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import kvctl.node.kv.KvStateMachine;
import kvctl.protocol.ShardMap;
import kvctl.raft.Members.Member;
import kvctl.raft.RaftStatus;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a local replica that the shard map no longer lists may be deleted. A map can be wrong, so the
 * replica keeps running until its own group confirms the removal (HAZARDS M16).
 *
 * <p>Usually the replica's log is the confirmation. A replica that was down or lagging never receives those entries,
 * and its group may no longer exist. It is deleted once it has had no leader for a long time although it is connected
 * to a majority of its voters, which would have elected one if they still counted it as a member. Neither rule needs
 * a message that older releases do not send.
 */
final class ReplicaRemovalGuard {
    /** The time without a leader that confirms a removal, in minimum election timeouts. */
    private static final int LEADERLESS_ELECTION_TIMEOUTS = 10;

    private final long leaderlessTimeoutMs;
    private final IntPredicate isConnected;

    /** For each unlisted replica by group id, the last time at which it had a leader or could not expect one. */
    private final Map<Integer, Long> leaderlessSinceMs = new TreeMap<>();

    ReplicaRemovalGuard(int electionMs, IntPredicate isConnected) {
        this.leaderlessTimeoutMs = (long) LEADERLESS_ELECTION_TIMEOUTS * electionMs;
        this.isConnected = isConnected;
    }

    /**
     * Returns whether the replica's own state shows that its group does not need it: its log is empty or does not list
     * it as a voter, or its group has left and serves no shard.
     *
     * @param machine the replica's state machine, or null for the controller
     */
    static boolean isConfirmedByLog(Member self, RaftStatus status, @Nullable KvStateMachine machine, ShardMap map) {
        if (status.lastLogIndex() == 0 || !status.members().voters().contains(self)) {
            return true;
        }
        if (machine == null || map.group(status.groupId()) != null || status.lastApplied() < status.commitIndex()) {
            return false;
        }
        for (int shard = 0; shard < map.shardGroups().length; shard++) {
            if (machine.servesShard(shard)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Returns whether the replica has been without a leader for too long. Must be called in every event-loop iteration
     * while the replica is not listed.
     */
    boolean isAbandoned(RaftStatus status, ShardMap map, long nowMs) {
        if (status.leaderId() != 0 || !canExpectLeader(status, map)) {
            leaderlessSinceMs.put(status.groupId(), nowMs);
        }
        return nowMs - leaderlessSinceMs.computeIfAbsent(status.groupId(), id -> nowMs) >= leaderlessTimeoutMs;
    }

    /** Returns whether a majority of the voters is connected, or has been removed from the cluster. */
    private boolean canExpectLeader(RaftStatus status, ShardMap map) {
        long count = status.members().voters().stream()
                .map(Member::nodeId)
                .filter(id -> id == status.nodeId()
                        || isConnected.test(id)
                        || map.nodes().stream().noneMatch(node -> node.nodeId() == id))
                .count();
        return count > status.members().voters().size() / 2;
    }

    /** Discards the timer of a replica that has been deleted or is listed again. */
    void reset(int groupId) {
        leaderlessSinceMs.remove(groupId);
    }
}
