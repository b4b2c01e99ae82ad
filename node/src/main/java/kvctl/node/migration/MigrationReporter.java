package kvctl.node.migration;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardState;
import kvctl.node.migration.MigrationProposalTracker.StepId;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.MigrationStatus;
import kvctl.protocol.ShardMap;
import org.jspecify.annotations.Nullable;

/**
 * Reports the phases of the migrations in which this node takes part, and measures how long each shard that it receives
 * as a leader is unavailable. Nothing that it records influences a migration.
 */
final class MigrationReporter {
    private final Map<StepId, Outage> outages = new TreeMap<>();

    /** The period in which no group serves a shard, on this node's clock. */
    private static final class Outage {
        int fromGroupId;
        long startMs;
        long endMs;
        boolean isFrozen;
        boolean isLowerBound;
        boolean hasEnded;
    }

    /** Records that the source group's leader still served the shard when it received a request sent at this time. */
    void recordServedBySource(StepId step, long requestSentMs) {
        Outage outage = outages.computeIfAbsent(step, key -> new Outage());
        if (!outage.isFrozen) {
            outage.startMs = requestSentMs;
        }
    }

    /** Records that the source group has frozen the shard. */
    void recordFrozen(StepId step, int fromGroupId, long nowMs) {
        Outage outage = outages.get(step);
        if (outage == null) {
            outage = new Outage();
            outage.startMs = nowMs;
            outage.isLowerBound = true;
            outages.put(step, outage);
        }
        outage.isFrozen = true;
        outage.fromGroupId = fromGroupId;
    }

    /** Records that the target group serves the shard. */
    void recordServedByTarget(StepId step, long nowMs) {
        Outage outage = outages.get(step);
        if (outage != null && !outage.hasEnded) {
            outage.hasEnded = true;
            outage.endMs = nowMs;
        }
    }

    /** Discards the measurements of earlier configurations, and the unfinished ones of groups led by another node. */
    void discardObsoleteState(ShardMap current, Set<Integer> ledGroups) {
        outages.entrySet()
                .removeIf(each -> each.getKey().configNumber() != current.number()
                        || !each.getValue().hasEnded
                                && !ledGroups.contains(each.getKey().groupId()));
    }

    List<MigrationStatus> statuses(Map<Integer, KvStateMachine> machines, ShardMap map, long nowMs) {
        List<MigrationStatus> statuses = new ArrayList<>();
        machines.forEach((groupId, machine) -> {
            for (ShardState state : machine.shardStates()) {
                MigrationStatus status = statusOf(groupId, state, map, nowMs);
                if (status != null) {
                    statuses.add(status);
                }
            }
        });
        return statuses;
    }

    private @Nullable MigrationStatus statusOf(int groupId, ShardState state, ShardMap map, long nowMs) {
        int shardId = state.shardId();
        long number = state.configNumber();
        MigrationPhase phase = phaseOf(groupId, state, map);
        if (state.status() == ShardState.Status.COPYING || state.status() == ShardState.Status.FROZEN) {
            return new MigrationStatus(shardId, number, groupId, state.peerGroupId(), phase, -1, false);
        }
        Outage outage = outages.get(new StepId(groupId, shardId, number));
        if (outage != null && outage.isFrozen) {
            long durationMs = Math.max(0, (outage.hasEnded ? outage.endMs : nowMs) - outage.startMs);
            MigrationPhase known = outage.hasEnded ? phase : MigrationPhase.FREEZE;
            return new MigrationStatus(
                    shardId, number, outage.fromGroupId, groupId, known, durationMs, outage.isLowerBound);
        }
        return phase == null
                ? null
                : new MigrationStatus(shardId, number, map.shardGroups()[shardId], groupId, phase, -1, false);
    }

    /** Returns the phase that the shard's migration has at least reached, judging by one replica. */
    private static @Nullable MigrationPhase phaseOf(int groupId, ShardState state, ShardMap map) {
        return switch (state.status()) {
            case COPYING -> MigrationPhase.COPY;
            case RECEIVING ->
                KvStateMachine.isMigrationInCatchUpPhase(state.cursor())
                        ? MigrationPhase.CATCH_UP
                        : MigrationPhase.COPY;
            case FROZEN ->
                map.number() >= state.configNumber() && map.shardGroups()[state.shardId()] != groupId
                        ? MigrationPhase.DELETE
                        : MigrationPhase.FREEZE;
            case SERVING ->
                map.movingTo()[state.shardId()] == groupId && state.configNumber() == map.number()
                        ? MigrationPhase.HAND_OVER
                        : null;
            case GONE -> null;
        };
    }
}
