package kvctl.check;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

// See HAZARDS C10.
/**
 * Checks the guarantees of stale reads: every value read was held by the key at some time; no client reads an older
 * version than it has already read or written (monotonic reads and read-your-writes); and, with bounded staleness, a
 * read reflects every write that was acknowledged more than the bound before it. The writes must still be linearizable
 * among themselves.
 *
 * <p>Versions determine which of two responses is older, so checking the reads takes O(n log n) time. This class is
 * thread-safe.
 */
public final class Staleness {
    private static final Comparator<Operation> BY_START = Comparator.comparingLong(Operation::startNs);
    private static final Comparator<Operation> BY_END = Comparator.comparingLong(Operation::endNs);

    private final String key;
    private final long maxAgeNs;

    /** The writes that took effect, keyed by version. */
    private final TreeMap<Long, Operation> writes = new TreeMap<>();

    private final TreeMap<Long, Operation> deletes = new TreeMap<>();

    /**
     * Whether a delete with an unknown outcome exists. It may have taken effect at any time, so a read of a missing key
     * proves nothing.
     */
    private boolean hasIndeterminateDelete;

    private Staleness(String key, long maxAgeNs) {
        this.key = key;
        this.maxAgeNs = maxAgeNs;
    }

    /**
     * Checks all reads of a history as stale reads, and checks its writes for linearizability.
     *
     * @param maxAgeMs the staleness bound that the reads requested, or 0 for no bound
     * @param budget the budget for checking the writes; see {@link Linearizability#check(History, Budget, MinimumLoad)}
     * @param load the operation counts below which the verdict is {@code UNKNOWN} instead of {@code OK}
     */
    public static Verdict check(History history, long maxAgeMs, Budget budget, MinimumLoad load) {
        Verdict verdict = Verdict.OK;
        int violated = 0;
        int undecided = 0;
        Map<String, List<Operation>> keys = history.prepareOperationsByKey();
        for (Map.Entry<String, List<Operation>> each : keys.entrySet()) {
            Verdict keyVerdict = new Staleness(each.getKey(), maxAgeMs * 1_000_000)
                    .checkKey(each.getValue())
                    .withStaleReadsFlag();
            violated += keyVerdict.kind() == Verdict.Kind.VIOLATED ? 1 : 0;
            undecided += keyVerdict.kind() == Verdict.Kind.UNKNOWN ? 1 : 0;
            boolean isWorse = verdict.kind() == Verdict.Kind.OK
                    || verdict.kind() == Verdict.Kind.UNKNOWN && keyVerdict.kind() == Verdict.Kind.VIOLATED;
            verdict = isWorse ? keyVerdict : verdict;
        }
        History onlyWrites = new History(
                history.operations().stream().filter(Operation::isWrite).toList(), history.first());
        Verdict writesVerdict = Linearizability.check(onlyWrites, budget, MinimumLoad.ANY);
        if (verdict.kind() == Verdict.Kind.OK) {
            // A verdict without a key is either OK or concerns the load, for which the reads count too.
            verdict = writesVerdict.key() != null
                    ? writesVerdict
                    : load.missing(history)
                            .map(shortfall -> Verdict.unknown(null, shortfall))
                            .orElse(Verdict.OK)
                            .withStaleReadsFlag();
        }
        Verdict.Counts counts = writesVerdict.counts();
        return verdict.withCounts(new Verdict.Counts(
                keys.size(),
                history.operations().size(),
                history.operations().stream()
                        .filter(operation -> operation.outcome() == Operation.Outcome.UNKNOWN)
                        .count(),
                counts.byWitness(),
                counts.byVersions(),
                counts.bySearch(),
                Math.max(violated, counts.violated()),
                Math.max(undecided, counts.undecided())));
    }

    private Verdict checkKey(List<Operation> operations) {
        if (operations.stream().anyMatch(op -> op.hasCompletedWithResult() && op.version() == Operation.NOT_TOLD)) {
            return Verdict.unknown(key, "stale reads can't be checked, because the responses have no versions");
        }
        Verdict valuesVerdict = VersionOrderChecker.checkReadValuesEverExisted(key, operations);
        if (valuesVerdict.kind() != Verdict.Kind.OK) {
            return valuesVerdict;
        }
        for (Operation op : operations) {
            boolean isDelete = op.kind() == Operation.Kind.DELETE;
            hasIndeterminateDelete |= isDelete && !op.hasCompletedWithResult();
            if (op.effective()) {
                writes.put(op.version(), op);
            }
            if (op.effective() && isDelete) {
                deletes.put(op.version(), op);
            }
        }
        return checkBoundAndSessionGuarantees(operations);
    }

    /**
     * Checks the staleness bound and the session guarantees by scanning the operations in invocation order, alongside
     * the writes in acknowledgement order.
     */
    private Verdict checkBoundAndSessionGuarantees(List<Operation> operations) {
        List<Operation> calls = operations.stream()
                .filter(Operation::hasCompletedWithResult)
                .sorted(BY_START)
                .toList();
        List<Operation> acknowledged = writes.values().stream().sorted(BY_END).toList();
        // For each process, the operation with the newest version that it has read or written.
        Map<Integer, Operation> newestByProcess = new HashMap<>();
        Operation requiredWrite = null; // The newest write that the staleness bound requires a read to reflect.
        int next = 0;
        for (Operation op : calls) {
            while (next < acknowledged.size() && isWriteOlderThanStalenessBound(acknowledged.get(next), op)) {
                requiredWrite = operationWithNewerVersion(requiredWrite, acknowledged.get(next++));
            }
            Operation sessionNewest = newestByProcess.get(op.process());
            if (op.isWrite()) {
                newestByProcess.put(op.process(), operationWithNewerVersion(sessionNewest, op));
                continue;
            }
            if (findOperationObservedByRead(op, requiredWrite) == null) {
                return violationVerdict(
                        "a read missed a write that is older than the staleness limit", requiredWrite, op);
            }
            if (findOperationObservedByRead(op, sessionNewest) == null) {
                return violationVerdict("a client read an older version after a newer one", sessionNewest, op);
            }
            Operation observed =
                    findOperationObservedByRead(op, operationWithNewerVersion(sessionNewest, requiredWrite));
            Operation sourceWrite = writes.get(observed.version());
            if (sourceWrite != null && sourceWrite.startNs() > op.endNs()) {
                return violationVerdict("the value was read before it was written", sourceWrite, op);
            }
            newestByProcess.put(op.process(), operationWithNewerVersion(sessionNewest, observed));
        }
        return Verdict.OK;
    }

    /**
     * Returns whether a write was acknowledged more than the staleness bound before a read was invoked, using the times
     * that the clients observed.
     */
    private boolean isWriteOlderThanStalenessBound(Operation write, Operation read) {
        return maxAgeNs > 0 && write.endNs() < read.startNs() - maxAgeNs;
    }

    private static Operation operationWithNewerVersion(@Nullable Operation one, @Nullable Operation other) {
        return one == null || other != null && other.version() > one.version() ? other : one;
    }

    /**
     * Returns the operation whose version a read observed, or null if the read must have seen a version older than that
     * of {@code minimum}. A read of a missing key is attributed to the first delete at or after the minimum version. If
     * there is no minimum, it may also have observed the initial state.
     */
    private @Nullable Operation findOperationObservedByRead(Operation read, @Nullable Operation minimum) {
        long version = minimum == null ? 0 : minimum.version();
        if (version == 0 || read.value() != null) {
            return read.version() >= version ? read : null;
        }
        Map.Entry<Long, Operation> delete = deletes.ceilingEntry(version);
        boolean deleteStarted = delete != null && delete.getValue().startNs() <= read.endNs();
        return deleteStarted ? delete.getValue() : hasIndeterminateDelete ? read : null;
    }

    private Verdict violationVerdict(String reason, Operation... operations) {
        List<Operation> counterexample = List.of(operations);
        return Verdict.violated(key, reason + ": " + counterexample.getLast(), counterexample);
    }
}
