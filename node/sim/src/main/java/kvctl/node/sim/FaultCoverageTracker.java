package kvctl.node.sim;

import java.util.HashMap;
import java.util.Map;
import kvctl.node.sim.FaultCoverage.Operation;
import kvctl.raft.Message;
import kvctl.sim.ChaosInjector;
import kvctl.sim.Fault;
import org.jspecify.annotations.Nullable;

/**
 * Tracks which operations are in progress and which faults are active during one simulation run, and records every pair
 * that has overlapped so far.
 */
final class FaultCoverageTracker implements ChaosInjector.FaultListener {
    private final int[] operationCounts = new int[Operation.values().length];
    private final int[] faultCounts = new int[Fault.Kind.values().length];
    private final Map<Long, Operation> shardPhases = new HashMap<>();

    /** Bit set of the fault kinds that are currently active, indexed by ordinal. */
    private long activeFaults;

    /** For each operation, the bit set of fault kinds that it has overlapped with. */
    private final long[] overlaps = new long[Operation.values().length];

    private boolean stopped;
    private long snapshotChunksSent;
    private long voteRequestsSent;

    long voteRequestCount() {
        return voteRequestsSent;
    }

    /** Returns the number of snapshot chunks sent so far. */
    long snapshotChunkCount() {
        return snapshotChunksSent;
    }

    boolean hasOverlapped(Operation operation, Fault.Kind fault) {
        return (overlaps[operation.ordinal()] >> fault.ordinal() & 1) != 0;
    }

    /**
     * Marks a fault kind as active. A disk rollback is ignored here, because it lasts until the replicas have
     * recovered; see {@link #onDiskRolledBack}.
     */
    @Override
    public void onFaultStarted(Fault.Kind kind) {
        if (kind != Fault.Kind.ROLLBACK) {
            activateFault(kind);
        }
    }

    @Override
    public void onFaultEnded(Fault.Kind kind) {
        if (kind != Fault.Kind.ROLLBACK) {
            deactivateFault(kind);
        }
    }

    /** Records that a node's disk was rolled back and has lost writes that the node had acknowledged. */
    void onDiskRolledBack() {
        activateFault(Fault.Kind.ROLLBACK);
    }

    /** Records that all replicas on a rolled-back disk have recovered. */
    void onRollbackRecovered() {
        deactivateFault(Fault.Kind.ROLLBACK);
    }

    /**
     * Stops tracking, at the point where the simulation removes all faults. No further overlaps of operations and
     * faults are recorded after this call.
     */
    void stop() {
        stopped = true;
        activeFaults = 0;
    }

    private void activateFault(Fault.Kind kind) {
        if (stopped) {
            return;
        }
        faultCounts[kind.ordinal()]++;
        activeFaults |= 1L << kind.ordinal();
        for (int operationIndex = 0; operationIndex < operationCounts.length; operationIndex++) {
            if (operationCounts[operationIndex] > 0) {
                overlaps[operationIndex] |= activeFaults;
            }
        }
    }

    private void deactivateFault(Fault.Kind kind) {
        if (!stopped && --faultCounts[kind.ordinal()] == 0) {
            activeFaults &= ~(1L << kind.ordinal());
        }
    }

    void operationStarted(Operation operation) {
        operationCounts[operation.ordinal()]++;
        recordOverlap(operation);
    }

    void operationFinished(Operation operation) {
        operationCounts[operation.ordinal()]--;
    }

    /**
     * Records that the operation overlaps with all currently active faults. Instantaneous operations call only this
     * method.
     */
    private void recordOverlap(Operation operation) {
        overlaps[operation.ordinal()] |= activeFaults;
    }

    void onMessageSent(Message message) {
        if (message instanceof Message.RequestVote) {
            voteRequestsSent++;
            recordOverlap(Operation.ELECTION);
        } else if (message instanceof Message.InstallSnapshot) {
            snapshotChunksSent++;
            recordOverlap(Operation.SNAPSHOT);
        }
    }

    /**
     * Records that a shard has entered a new migration phase in a group.
     *
     * @param operation the new phase, or null if the shard is not migrating in this group
     */
    void setMigrationPhase(int groupId, int shardId, @Nullable Operation operation) {
        long key = (long) groupId << 32 | shardId;
        Operation before = operation == null ? shardPhases.remove(key) : shardPhases.put(key, operation);
        if (before != operation) {
            if (before != null) {
                operationFinished(before);
            }
            if (operation != null) {
                operationStarted(operation);
            }
        }
    }
}
