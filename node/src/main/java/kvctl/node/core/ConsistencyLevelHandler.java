package kvctl.node.core;

import kvctl.node.flow.PendingRequest;
import kvctl.node.kv.KvStateMachine;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Freshness.Level;
import kvctl.protocol.RefusalFact;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Response.Refused;
import kvctl.raft.MultiRaft;
import kvctl.raft.ReadFreshness;

/**
 * Implements the non-default consistency levels: stale, lease and follower reads, and writes that the leader
 * acknowledges without waiting for a quorum. A request can select a level; otherwise the topology's default applies.
 * Only the node's event loop thread uses this class.
 */
final class ConsistencyLevelHandler {
    private final MultiRaft raft;
    private final ReplicaManager replicaManager;
    private final LeaderTracker leaders;
    private final Freshness defaultFreshness;
    private final Ack defaultAck;

    ConsistencyLevelHandler(MultiRaft raft, ReplicaManager replicaManager, LeaderTracker leaders) {
        this.raft = raft;
        this.replicaManager = replicaManager;
        this.leaders = leaders;
        this.defaultFreshness = switch (replicaManager.clusterServiceSettings().read()) {
            case LINEARIZABLE -> Freshness.LINEARIZABLE;
            case LEASE -> Freshness.LEASE;
            case STALE -> Freshness.STALE;
        };
        this.defaultAck = replicaManager.clusterServiceSettings().ack();
    }

    private Freshness effectiveReadConsistency(PendingRequest pending) {
        return pending.freshness() == null ? defaultFreshness : pending.freshness();
    }

    /** Returns whether the request is a read that must be linearizable, on the leader or on any replica. */
    boolean isLinearizableRead(PendingRequest pending) {
        return effectiveReadConsistency(pending).level() == Level.LINEARIZABLE;
    }

    /**
     * Returns whether the request is an ordinary linearizable read, which the leader serves after confirming its
     * leadership with a majority.
     */
    boolean isLinearizableLeaderRead(PendingRequest pending) {
        Freshness freshness = effectiveReadConsistency(pending);
        return freshness.level() == Level.LINEARIZABLE && !freshness.here();
    }

    /**
     * Returns whether the request is a key operation that the local replica serves itself, even if it is not the
     * leader.
     */
    private boolean isLocalRead(PendingRequest pending) {
        boolean isKeyOperation = pending.request().op() != null;
        return isKeyOperation
                && (effectiveReadConsistency(pending).here()
                        || effectiveReadConsistency(pending).level() == Level.STALE);
    }

    /** Returns the acknowledgement level that the request specifies, or else the topology's default. */
    Ack effectiveAck(PendingRequest pending) {
        return pending.ack() == null ? defaultAck : pending.ack();
    }

    /**
     * Starts a stale, lease or follower read, that is, any read that is not a
     * {@linkplain #isLinearizableLeaderRead linearizable leader read}.
     */
    void startRead(RequestCallback callback, long nowMs) {
        int groupId = callback.groupId();
        Freshness freshness = effectiveReadConsistency(callback.pending());
        if (freshness.level() == Level.STALE) {
            RequestCallback stale = callback.withRelaxedConsistency(Level.STALE);
            ReadFreshness staleness = raft.replicaFreshness(groupId, nowMs);
            if (staleness.isFullyRestored()
                    && (freshness.maxAgeMs() == 0 || staleness.ageMs() <= freshness.maxAgeMs())) {
                stale.onSuccess(0, null);
            } else {
                raft.readLinearizableOnAnyReplica(groupId, stale);
            }
        } else if (freshness.level() == Level.LEASE
                && raft.readUnderLease(groupId, callback.withRelaxedConsistency(Level.LEASE), nowMs)) {
            return;
        } else if (freshness.here()) {
            raft.readLinearizableOnAnyReplica(groupId, callback);
        } else {
            raft.readLinearizableOnLeader(groupId, callback);
        }
    }

    /**
     * Wraps the response of a stale or lease read so that it states its weaker consistency level (HAZARDS C10). Rejects
     * a stale read if the replica has not reached the requested minimum version. All other responses are returned
     * unchanged.
     */
    Response finishRelaxedRead(RequestCallback callback, int shardId, Response response, long nowMs) {
        if (callback.relaxedLevel() == null || response instanceof Refused) {
            return response;
        }
        KvStateMachine machine = replicaManager.stateMachinesByGroup().get(callback.groupId());
        long version = machine.shardVersion(shardId);
        long minVersion = effectiveReadConsistency(callback.pending()).minVersion();
        if (callback.relaxedLevel() == Level.STALE && version < minVersion) {
            String message = "%s has shard %d only at version %d, but version %d was requested."
                    .formatted(replicaManager.localNode().name(), shardId, version, minVersion);
            return RefusalFact.BEHIND_SESSION.refuse(message);
        }
        ReadFreshness staleness = raft.replicaFreshness(callback.groupId(), nowMs);
        return new Response.WeakRead(
                callback.relaxedLevel(),
                response,
                machine.lastAppliedTerm(),
                staleness.sinceLeaderContactMs(),
                version);
    }

    /** Builds the rejection for a read that failed because this replica is not, or is no longer, the leader. */
    Refused notLeaderRejection(RequestCallback callback, long nowMs) {
        return isLocalRead(callback.pending())
                ? replicaTooStaleRejection(callback, nowMs)
                : leaders.notLeaderRejection(callback.groupId());
    }

    /**
     * Builds the rejection for a read on a follower that failed because no leader sent the log index that the replica
     * must apply first.
     */
    Refused replicaTooStaleRejection(RequestCallback callback, long nowMs) {
        ReadFreshness staleness = raft.replicaFreshness(callback.groupId(), nowMs);
        String detail;
        if (effectiveReadConsistency(callback.pending()).level() != Level.STALE || staleness == null) {
            detail = "";
        } else if (!staleness.isFullyRestored()) {
            detail = ", and may be missing data from before its restart";
        } else if (staleness.ageMs() == Long.MAX_VALUE) {
            detail = ", and the age of its data is unknown";
        } else {
            detail = ", and its data may be %d ms old, but at most %d ms are allowed"
                    .formatted(
                            staleness.ageMs(),
                            effectiveReadConsistency(callback.pending()).maxAgeMs());
        }
        String message = "%s got no response from a leader of %s%s."
                .formatted(replicaManager.localNode().name(), leaders.groupName(callback.groupId()), detail);
        return new Refused(Code.TOO_OLD, message, leaders.remoteLeaderId(callback.groupId()));
    }
}
