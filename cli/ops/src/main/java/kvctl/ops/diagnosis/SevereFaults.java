package kvctl.ops.diagnosis;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import kvctl.node.health.GroupDiagnosis;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultEffect;
import kvctl.protocol.FaultKind;
import kvctl.protocol.FaultStatus;

/**
 * Finds the injected faults that make requests fail although every group has a leader and a majority, so that the state
 * of the nodes does not show them.
 */
public final class SevereFaults {
    /** A request takes a few delayed steps, which must fit into the default timeout of two seconds. */
    private static final int MAX_TOLERATED_DELAY_MS = 400;

    /** Up to this loss, retransmissions succeed within the default timeout. */
    private static final int MAX_TOLERATED_LOSS = Fault.CERTAIN / 4;

    private static final int UNBOUNDED_DELAY_MS = Fault.MS_MAX;

    private SevereFaults() {}

    /** Returns the faults that drop replies, and those that delay the majority of a group with shards too much. */
    public static List<FaultStatus> find(Diagnosis diagnosis) {
        List<FaultStatus> severe = new ArrayList<>(findReplyDrops(diagnosis));
        diagnosis.shards().stream()
                .map(ShardDiagnosis::server)
                .filter(Objects::nonNull)
                .filter(group -> group.state() == GroupDiagnosis.State.UNKNOWN)
                .distinct()
                .forEach(group -> severe.addAll(findExcessiveDelays(diagnosis, group)));
        return severe.stream().distinct().toList();
    }

    static List<FaultStatus> findReplyDrops(Diagnosis diagnosis) {
        return diagnosis.faults().stream()
                .filter(fault -> fault.rules().stream().anyMatch(rule -> rule.fault() instanceof Fault.DropReplies))
                .toList();
    }

    private static List<FaultStatus> findExcessiveDelays(Diagnosis diagnosis, GroupDiagnosis group) {
        List<FaultStatus> delaying = diagnosis.faultsAmong(group.members(), FaultEffect.SLOWS).stream()
                .filter(fault -> !fault.id().equals(FaultEffect.SLOW_MOTION_ID) && maxDelayMs(fault) > 0)
                .toList();
        return delaying.stream().mapToLong(SevereFaults::maxDelayMs).sum() > MAX_TOLERATED_DELAY_MS
                ? delaying
                : List.of();
    }

    private static int maxDelayMs(FaultStatus fault) {
        return fault.rules().stream()
                .mapToInt(rule -> maxDelayMs(rule.fault()))
                .max()
                .orElse(0);
    }

    /** Returns the time that a rule can add to one step of a request, or 0 if the nodes' state shows its effect. */
    private static int maxDelayMs(Fault rule) {
        return switch (FaultKind.of(rule)) {
            case CUT, CLOG, FULL_DISK, DUPLICATE, CLOCK_JUMP, CLOCK_RATE -> 0;
            case FAILING_DISK, DROP_REPLIES -> UNBOUNDED_DELAY_MS;
            case DROP -> ((Fault.Drop) rule).chance() > MAX_TOLERATED_LOSS ? UNBOUNDED_DELAY_MS : 0;
            case THROTTLE -> FaultEffect.of(rule) == FaultEffect.DISRUPTS ? UNBOUNDED_DELAY_MS : 0;
            case DELAY -> ((Fault.Delay) rule).delayMs() + ((Fault.Delay) rule).jitterMs();
            case REORDER -> ((Fault.Reorder) rule).withinMs();
            case SLOW_DISK -> ((Fault.SlowDisk) rule).syncMs();
            case SLOW_READS -> ((Fault.SlowReads) rule).readMs();
        };
    }
}
