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
 * Reads that ask for something else than the leader's linearizable answer, and writes that the leader may acknowledge alone:
 * because a request says so, or because the topology does. One thread uses it: the node's loop.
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

    /** The leader answers, and asks a majority first. */
    boolean isPlain(PendingRequest pending) {
        Freshness wanted = wanted(pending);
        return wanted.level() == Level.LINEARIZABLE && !wanted.here();
    }

    /** The asked replica itself answers a request for keys, whether it leads or not. */
    private boolean isHere(PendingRequest pending) {
        boolean ofKeys = pending.request().op() != null;
        return ofKeys && (wanted(pending).here() || wanted(pending).level() == Level.STALE);
    }

    /** The write is acknowledged as soon as it is on the leader's own disk, unless it may have no effect. */
    boolean isByLeaderAlone(PendingRequest pending, Request.Write write, KvMachine machine, int shardId) {
        return (pending.ack() == null ? usualAck : pending.ack()) == Ack.LEADER && machine.isSure(write, shardId);
    }

    /** A read that is not {@linkplain #isPlain plain}. */
    void read(RequestCallback waiting, long nowMs) {
        int groupId = waiting.groupId();
        Freshness wanted = wanted(waiting.pending());
        if (wanted.level() == Level.STALE) {
            RequestCallback stale = waiting.relaxedTo(Level.STALE);
            ReadFreshness recency = turn.recency(groupId, nowMs);
            if (recency.isWhole() && (wanted.maxAgeMs() == 0 || recency.ageMs() <= wanted.maxAgeMs())) {
                stale.done(0, null);
            } else {
                turn.readHere(groupId, stale);
            }
        } else if (wanted.level() == Level.LEASE
                && turn.readUnderLease(groupId, waiting.relaxedTo(Level.LEASE), nowMs)) {
            return;
        } else if (wanted.here()) {
            turn.readHere(groupId, waiting);
        } else {
            turn.read(groupId, waiting);
        }
    }

    /** Says of an answer what it promises, if that is less than to be linearizable (HAZARDS C10). */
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
        ReadFreshness recency = turn.recency(waiting.groupId(), nowMs);
        return new Response.Relaxed(waiting.relaxedTo(), answer, machine.lastAppliedTerm(), recency.heardMs(), version);
    }

    /** A read has failed because this replica does not lead, or not any more. */
    Refused notLeader(RequestCallback waiting, long nowMs) {
        return isHere(waiting.pending()) ? tooOld(waiting, nowMs) : leaders.notLeader(waiting.groupId());
    }

    /** This replica's leader did not say how fresh it has to be. */
    Refused tooOld(RequestCallback waiting, long nowMs) {
        ReadFreshness recency = turn.recency(waiting.groupId(), nowMs);
        String known;
        if (wanted(waiting.pending()).level() != Level.STALE || recency == null) {
            known = "";
        } else if (!recency.isWhole()) {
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
