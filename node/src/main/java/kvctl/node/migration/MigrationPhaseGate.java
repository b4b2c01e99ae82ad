package kvctl.node.migration;

import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import kvctl.node.migration.MigrationProposalTracker.StepId;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.ShardMap;

/**
 * Holds a migration in a phase, as requested with {@code migrate pause --at} and {@code migrate slow}. It only delays a
 * step that is otherwise due, as a slow network could, so the safety of migrations does not depend on it. A new leader
 * reads the same settings from the shard map and restarts the delay.
 */
final class MigrationPhaseGate {
    private final Supplier<ShardMap> map;
    private final MigrationProposalTracker proposals;
    private final Map<StepId, PhaseEnd> phaseEnds = new TreeMap<>();

    /** The time at which a migration was first ready to leave a phase. */
    private record PhaseEnd(MigrationPhase phase, long readyAtMs) {}

    MigrationPhaseGate(Supplier<ShardMap> map, MigrationProposalTracker proposals) {
        this.map = map;
        this.proposals = proposals;
    }

    /** Returns whether a migration that has done the work of a phase may leave it now. */
    boolean mayLeave(StepId step, MigrationPhase phase) {
        ShardMap.Steering settings = map.get().steering();
        if (settings.phaseDelayMs() == 0) {
            return settings.pauseAt() != phase;
        }
        PhaseEnd end = phaseEnds.compute(
                step,
                (key, known) -> known != null && known.phase == phase ? known : new PhaseEnd(phase, proposals.nowMs()));
        long dueMs = end.readyAtMs + settings.phaseDelayMs();
        if (dueMs > proposals.nowMs()) {
            proposals.scheduleWakeUp(dueMs);
            return false;
        }
        return settings.pauseAt() != phase;
    }

    /** Discards the delays of earlier configurations, except those of deletions, which can outlast their configuration. */
    void discardObsoleteState(ShardMap current) {
        phaseEnds
                .entrySet()
                .removeIf(each -> current.steering().phaseDelayMs() == 0
                        || each.getKey().configNumber() < current.number()
                                && (each.getValue().phase != MigrationPhase.DELETE
                                        || each.getValue().readyAtMs + 2L * ShardMap.Steering.MAX_PHASE_DELAY_MS
                                                < proposals.nowMs()));
    }
}
