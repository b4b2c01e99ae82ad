package kvctl.node.core;

import kvctl.node.kv.KvMachine;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Freshness.Level;
import kvctl.protocol.Request;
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
final class Consistency {
    private final MultiRaft turn;
    private final ReplicaManager groups;
    private final Leaders leaders;
    private final Freshness usualRead;
    private final Ack usualAck;

    Consistency(MultiRaft turn, ReplicaManager groups, Leaders leaders) {
        this.turn = turn;
        this.groups = groups;
        this.leaders = leaders;
        this.usualRead = switch (groups.service().read()) {
            case LINEARIZABLE -> Freshness.LINEARIZABLE;
            case LEASE -> Freshness.LEASE;
            case STALE -> Freshness.STALE;
        };
        this.usualAck = groups.service().ack();
    }

    private Freshness wanted(PendingRequest pending) {
        return pending.freshness() == null ? usualRead : pending.freshness();
    }

    /**
     * Returns whether the request is an ordinary linearizable read, which the leader serves after confirming its
     * leadership with a majority.
     */
    boolean isPlain(PendingRequest pending) {
        Freshness wanted = wanted(pending);
        return wanted.level() == Level.LINEARIZABLE && !wanted.here();
    }

    /**
     * Returns whether the request is a key operation that the local replica serves itself, even if it is not the
     * leader.
     */
    private boolean isHere(PendingRequest pending) {
        boolean ofKeys = pending.request().op() != null;
        return ofKeys && (wanted(pending).here() || wanted(pending).level() == Level.STALE);
    }

    /**
     * Returns whether the write is acknowledged as soon as it is on the leader's disk. That requires
     * {@link Ack#LEADER}, and the write must be certain to take effect.
     */
    boolean isByLeaderAlone(PendingRequest pending, Request.Write write, KvMachine machine, int shardId) {
        return (pending.ack() == null ? usualAck : pending.ack()) == Ack.LEADER && machine.isSure(write, shardId);
    }

    /**
     * Starts a stale, lease or follower read, that is, any read that is not a
     * {@linkplain #isLinearizableLeaderRead linearizable leader read}.
     */
    void read(RequestCallback waiting, long nowMs) {
        int groupId = waiting.groupId();
        Freshness wanted = wanted(waiting.pending());
        if (wanted.level() == Level.STALE) {
            RequestCallback stale = waiting.relaxedTo(Level.STALE);
            ReadFreshness recency = turn.readFreshness(groupId, nowMs);
            if (recency.isFullyRestored() && (wanted.maxAgeMs() == 0 || recency.ageMs() <= wanted.maxAgeMs())) {
                stale.onSuccess(0, null);
            } else {
                turn.readOnAnyReplica(groupId, stale);
            }
        } else if (wanted.level() == Level.LEASE
                && turn.readUnderLease(groupId, waiting.relaxedTo(Level.LEASE), nowMs)) {
            return;
        } else if (wanted.here()) {
            turn.readOnAnyReplica(groupId, waiting);
        } else {
            turn.read(groupId, waiting);
        }
    }

    /**
     * Wraps the response of a stale or lease read so that it states its weaker consistency level (HAZARDS C10). Rejects
     * a stale read if the replica has not reached the requested minimum version. All other responses are returned
     * unchanged.
     */
    Response answer(RequestCallback waiting, int shardId, Response answer, long nowMs) {
        if (waiting.relaxedTo() == null || answer instanceof Refused) {
            return answer;
        }
        KvMachine machine = groups.machines().get(waiting.groupId());
        long version = machine.version(shardId);
        long minVersion = wanted(waiting.pending()).minVersion();
        if (waiting.relaxedTo() == Level.STALE && version < minVersion) {
            String message = "%s has shard %d only at version %d, but version %d was requested."
                    .formatted(groups.self().name(), shardId, version, minVersion);
            return new Refused(Code.TOO_OLD, message, leaders.leadsElsewhere(waiting.groupId()));
        }
        ReadFreshness recency = turn.readFreshness(waiting.groupId(), nowMs);
        return new Response.Relaxed(
                waiting.relaxedTo(), answer, machine.lastAppliedTerm(), recency.sinceLeaderContactMs(), version);
    }

    /** Builds the rejection for a read that failed because this replica is not, or is no longer, the leader. */
    Refused notLeader(RequestCallback waiting, long nowMs) {
        return isHere(waiting.pending()) ? tooOld(waiting, nowMs) : leaders.notLeader(waiting.groupId());
    }

    /**
     * Builds the rejection for a local read that failed because no leader told this replica how far it must catch up.
     */
    Refused tooOld(RequestCallback waiting, long nowMs) {
        ReadFreshness recency = turn.readFreshness(waiting.groupId(), nowMs);
        String known;
        if (wanted(waiting.pending()).level() != Level.STALE || recency == null) {
            known = "";
        } else if (!recency.isFullyRestored()) {
            known = ", and may lack data from before its restart";
        } else if (recency.ageMs() == Long.MAX_VALUE) {
            known = ", and can't tell how old its data is";
        } else {
            known = ", and its data may be %d ms old, but at most %d ms are allowed"
                    .formatted(recency.ageMs(), wanted(waiting.pending()).maxAgeMs());
        }
        String message = "%s got no answer from a leader of %s%s."
                .formatted(groups.self().name(), leaders.name(waiting.groupId()), known);
        return new Refused(Code.TOO_OLD, message, leaders.leadsElsewhere(waiting.groupId()));
    }
}
