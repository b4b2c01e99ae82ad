package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.node.sim.FaultCoverage.Operation;
import kvctl.raft.Message;
import kvctl.sim.Fault.Kind;
import org.junit.jupiter.api.Test;

/** Tests how {@link FaultCoverageTracker} detects overlaps between operations and faults. */
class FaultCoverageTrackerTest {
    private final FaultCoverageTracker tracker = new FaultCoverageTracker();

    private List<Kind> overlappingFaults(Operation operation) {
        return FaultCoverage.FAULT_KINDS.stream()
                .filter(kind -> tracker.hasOverlapped(operation, kind))
                .toList();
    }

    @Test
    void operationOverlapsFaultsActiveAtStartOrInjectedWhileRunning() {
        tracker.onFaultStarted(Kind.KILL);
        tracker.onFaultEnded(Kind.KILL);
        tracker.onFaultStarted(Kind.PAUSE);
        tracker.operationStarted(Operation.GET);
        tracker.onFaultStarted(Kind.DROP);
        tracker.operationFinished(Operation.GET);
        tracker.onFaultStarted(Kind.ISOLATE);
        assertThat(overlappingFaults(Operation.GET)).containsExactly(Kind.PAUSE, Kind.DROP);
        assertThat(overlappingFaults(Operation.PUT)).isEmpty();
    }

    @Test
    void faultKindStaysActiveUntilAllItsInstancesEnd() {
        tracker.onFaultStarted(Kind.KILL);
        tracker.onFaultStarted(Kind.KILL);
        tracker.onFaultEnded(Kind.KILL);
        tracker.operationStarted(Operation.PUT);
        tracker.onFaultEnded(Kind.KILL);
        tracker.operationStarted(Operation.CAS);
        assertThat(overlappingFaults(Operation.PUT)).containsExactly(Kind.KILL);
        assertThat(overlappingFaults(Operation.CAS)).isEmpty();
        tracker.operationStarted(Operation.PUT);
        tracker.operationFinished(Operation.PUT);
        tracker.onFaultStarted(Kind.PAUSE);
        assertThat(overlappingFaults(Operation.PUT))
                .as("the first put is still in progress")
                .contains(Kind.PAUSE);
    }

    /** Restarting the process does not end a rollback fault, because the acknowledged writes are still missing. */
    @Test
    void diskRollbackStaysActiveUntilReplicasRecover() {
        tracker.onFaultStarted(Kind.ROLLBACK);
        tracker.onDiskRolledBack();
        tracker.onFaultEnded(Kind.ROLLBACK);
        tracker.operationStarted(Operation.JOIN);
        tracker.onRollbackRecovered();
        tracker.operationStarted(Operation.LEAVE);
        assertThat(overlappingFaults(Operation.JOIN)).containsExactly(Kind.ROLLBACK);
        assertThat(overlappingFaults(Operation.LEAVE)).isEmpty();
    }

    @Test
    void migrationPhaseLastsUntilNextPhaseStarts() {
        tracker.setMigrationPhase(1, 3, Operation.COPY);
        tracker.onFaultStarted(Kind.DROP);
        tracker.onFaultEnded(Kind.DROP);
        tracker.setMigrationPhase(1, 3, Operation.FREEZE);
        tracker.setMigrationPhase(1, 3, Operation.FREEZE);
        tracker.onFaultStarted(Kind.KILL);
        tracker.setMigrationPhase(1, 3, null);
        tracker.onFaultStarted(Kind.PAUSE);
        assertThat(overlappingFaults(Operation.COPY)).containsExactly(Kind.DROP);
        assertThat(overlappingFaults(Operation.FREEZE)).containsExactly(Kind.KILL);
    }

    @Test
    void noOverlapsAreRecordedAfterTrackerStops() {
        tracker.onFaultStarted(Kind.LATE);
        tracker.operationStarted(Operation.GET);
        tracker.stop();
        tracker.onFaultStarted(Kind.KILL);
        tracker.operationStarted(Operation.PUT);
        tracker.onFaultEnded(Kind.KILL);
        assertThat(overlappingFaults(Operation.GET)).containsExactly(Kind.LATE);
        assertThat(overlappingFaults(Operation.PUT)).isEmpty();
    }

    @Test
    void electionsAndSnapshotsAreDetectedFromSentMessages() {
        tracker.onFaultStarted(Kind.CLOCK);
        tracker.onMessageSent(new Message.PreVote(2, 1, 0, 0));
        assertThat(overlappingFaults(Operation.ELECTION)).isEmpty();
        tracker.onMessageSent(new Message.RequestVote(2, 1, 0, 0, false));
        tracker.onMessageSent(new Message.InstallSnapshot(2, 1, 9, 1, 1, 0, new byte[0], true, 0, 1));
        assertThat(overlappingFaults(Operation.ELECTION)).containsExactly(Kind.CLOCK);
        assertThat(overlappingFaults(Operation.SNAPSHOT)).containsExactly(Kind.CLOCK);
    }
}
