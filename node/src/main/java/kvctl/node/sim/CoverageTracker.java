package kvctl.node.sim;

import java.util.HashMap;
import java.util.Map;
import kvctl.node.sim.Coverage.Operation;
import kvctl.raft.Message;
import kvctl.sim.ChaosInjector;
import kvctl.sim.Fault;

/**
 * Tracks which operations are in progress and which faults are active during one simulation run, and records every pair
 * that has overlapped so far.
 */
final class CoverageTracker implements ChaosInjector.FaultListener {
    private final int[] operations = new int[Operation.values().length];
    private final int[] faults = new int[Fault.Kind.values().length];
    private final Map<Long, Operation> shards = new HashMap<>();

    /** Bit set of the fault kinds that are currently active, indexed by ordinal. */
    private long inForce;

    /** For each operation, the bit set of fault kinds that it has overlapped with. */
    private final long[] met = new long[Operation.values().length];

    private boolean over;
    private long snapshots;
    private long votesAsked;

    long votesAsked() {
        return votesAsked;
    }

    /** Returns the number of snapshot chunks sent so far. */
    long snapshots() {
        return snapshots;
    }

    boolean met(Operation operation, Fault.Kind fault) {
        return (met[operation.ordinal()] >> fault.ordinal() & 1) != 0;
    }

    /**
     * Marks a fault kind as active. A disk rollback is ignored here, because it lasts until the replicas have
     * recovered; see {@link #rollbackStarted}.
     */
    @Override
    public void onFaultStarted(Fault.Kind kind) {
        if (kind != Fault.Kind.ROLLBACK) {
            add(kind);
        }
    }

    @Override
    public void onFaultEnded(Fault.Kind kind) {
        if (kind != Fault.Kind.ROLLBACK) {
            remove(kind);
        }
    }

    /** Records that a node's disk was rolled back and has lost writes that the node had acknowledged. */
    void forgot() {
        add(Fault.Kind.ROLLBACK);
    }

    /** Records that all replicas on a rolled-back disk have recovered. */
    void recovered() {
        remove(Fault.Kind.ROLLBACK);
    }

    /** Stops tracking when all faults are removed. No further overlaps are recorded after this call. */
    void end() {
        over = true;
        inForce = 0;
    }

    private void add(Fault.Kind kind) {
        if (over) {
            return;
        }
        faults[kind.ordinal()]++;
        inForce |= 1L << kind.ordinal();
        for (int operation = 0; operation < operations.length; operation++) {
            if (operations[operation] > 0) {
                met[operation] |= inForce;
            }
        }
    }

    private void remove(Fault.Kind kind) {
        if (!over && --faults[kind.ordinal()] == 0) {
            inForce &= ~(1L << kind.ordinal());
        }
    }

    void begins(Operation operation) {
        operations[operation.ordinal()]++;
        sees(operation);
    }

    void ends(Operation operation) {
        operations[operation.ordinal()]--;
    }

    /**
     * Records that the operation overlaps with all currently active faults. Instantaneous operations call only this
     * method.
     */
    private void sees(Operation operation) {
        met[operation.ordinal()] |= inForce;
    }

    void sent(Message message) {
        if (message instanceof Message.RequestVote) {
            votesAsked++;
            sees(Operation.ELECTION);
        } else if (message instanceof Message.InstallSnapshot) {
            snapshots++;
            sees(Operation.SNAPSHOT);
        }
    }

    /**
     * Records that a shard has entered a new migration phase in a group.
     *
     * @param operation the new phase, or null if the shard is not migrating in this group
     */
    void shard(int groupId, int shardId, Operation operation) {
        long key = (long) groupId << 32 | shardId;
        Operation before = operation == null ? shards.remove(key) : shards.put(key, operation);
        if (before != operation) {
            if (before != null) {
                ends(before);
            }
            if (operation != null) {
                begins(operation);
            }
        }
    }
}
