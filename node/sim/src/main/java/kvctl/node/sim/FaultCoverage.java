package kvctl.node.sim;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import kvctl.sim.Fault;
import kvctl.storage.common.CodeProbe;

/**
 * The fault coverage matrix of the simulator. For each pair of operation and fault kind, it counts the runs in which
 * the operation was in progress while the fault was active. It also counts the runs that reached each rare branch. It
 * only aggregates finished runs and never influences one. Not thread-safe.
 */
public final class FaultCoverage {
    /** A kind of cluster activity whose overlap with faults is counted. */
    public enum Operation {
        /** A client's get request. This and the next four constants are the kinds of client request. */
        GET("get"),
        PUT("put"),
        APPEND("append"),
        DELETE("delete"),
        CAS("cas"),
        /**
         * A group joining the cluster. Like a group leaving or a shard move, it lasts from the request until its last
         * shard has migrated or the request is rejected.
         */
        JOIN("join"),
        LEAVE("leave"),
        MOVE("move"),
        /** A request to pause, resume or throttle shard migrations. */
        STEER("steer"),
        /** A leadership transfer request. */
        TRANSFER("transfer"),
        /** A leader election: a candidate requests votes. */
        ELECTION("elect"),
        /** A snapshot transfer: a leader sends a snapshot chunk. */
        SNAPSHOT("snapshot"),
        /** The copy phase of a shard migration, during which the source group still serves the shard. */
        COPY("copy"),
        /** The frozen phase of a shard migration, during which no group serves the shard. */
        FREEZE("freeze"),
        /** The target group of a migration is installing the shard's chunks. */
        INSTALL("install"),
        /**
         * The cleanup phase of a shard migration: the source group has yet to delete the rows of the migrated shard.
         */
        CLEAR("clear");

        private final String label;

        Operation(String label) {
            this.label = label;
        }

        /** Returns the name of this operation in command-line output. */
        public String label() {
            return label;
        }
    }

    /** All fault kinds in declaration order, except the kind that stands for admin requests. */
    public static final List<Fault.Kind> FAULT_KINDS = Arrays.stream(Fault.Kind.values())
            .filter(kind -> kind != Fault.Kind.ASKED)
            .toList();

    private final long[][] runsByPair = new long[Operation.values().length][Fault.Kind.values().length];
    private final long[] runsByBranch = new long[CodeProbe.values().length];
    private final Set<Object> lastingFaults = new HashSet<>();
    private final Set<Object> survivedFaults = new HashSet<>();
    private long runs;

    void addSurvivedFaults(Set<Object> kinds) {
        survivedFaults.addAll(kinds);
    }

    /** Returns the kinds of faults with which a minority has stayed through a whole liveness phase. */
    Set<Object> survivedFaults() {
        return survivedFaults;
    }

    void addLastingFault(LastingFault fault) {
        lastingFaults.add(fault.kind());
        lastingFaults.add(fault.onset());
    }

    /** Returns the kinds and the onsets of the lasting faults that the runs have had. */
    Set<Object> lastingFaults() {
        return lastingFaults;
    }

    void addRun(FaultCoverageTracker run) {
        runs++;
        for (Operation operation : Operation.values()) {
            for (Fault.Kind fault : FAULT_KINDS) {
                runsByPair[operation.ordinal()][fault.ordinal()] += run.hasOverlapped(operation, fault) ? 1 : 0;
            }
        }
    }

    /** Adds the rare branches that one run has reached. */
    void addBranches(Set<CodeProbe> branches) {
        branches.forEach(branch -> runsByBranch[branch.ordinal()]++);
    }

    public long countRunsThatReached(CodeProbe branch) {
        return runsByBranch[branch.ordinal()];
    }

    /** Returns the number of runs that were added. */
    public long runCount() {
        return runs;
    }

    /** Returns the number of runs in which the operation was in progress while the fault was active. */
    public long countRunsWithOverlap(Operation operation, Fault.Kind fault) {
        return runsByPair[operation.ordinal()][fault.ordinal()];
    }

    /** Returns the total number of pairs of operation and fault kind. */
    public static int totalPairCount() {
        return Operation.values().length * FAULT_KINDS.size();
    }

    /** Returns the number of pairs of operation and fault kind that overlapped in at least one run. */
    public int coveredPairCount() {
        int covered = 0;
        for (long[] row : runsByPair) {
            for (long each : row) {
                covered += each > 0 ? 1 : 0;
            }
        }
        return covered;
    }
}
