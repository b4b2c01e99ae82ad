package kvctl.check;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks the guarantees of stale reads (HAZARDS C10): every value read was held by the key at some time; no client
 * reads an older version than it has already read or written (monotonic reads and read-your-writes); and, with bounded
 * staleness, a read reflects every write that was acknowledged more than the bound before it. The writes must still be
 * linearizable among themselves.
 *
 * <p>Versions determine which of two responses is older, so checking the reads takes O(n log n) time. Stateless, like
 * {@link Linearizability}.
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
    private boolean mayVanish;

    private Staleness(String key, long maxAgeNs) {
        this.key = key;
        this.maxAgeNs = maxAgeNs;
    }

    /**
     * Checks all reads of a history as stale reads, and checks its writes for linearizability.
     *
     * @param maxAgeMs the staleness bound that the reads requested, or 0 for no bound
     * @param budget the budget for checking the writes; see {@link Linearizability#check(History, Budget, MinimumLoad)}
     */
    public static Verdict check(History history, long maxAgeMs, Budget budget, MinimumLoad load) {
        Verdict found = Verdict.OK;
        int violated = 0;
        int undecided = 0;
        Map<String, List<Operation>> keys = history.byKey();
        for (Map.Entry<String, List<Operation>> each : keys.entrySet()) {
            Verdict one = new Staleness(each.getKey(), maxAgeMs * 1_000_000)
                    .check(each.getValue())
                    .ofStaleReads();
            violated += one.kind() == Verdict.Kind.VIOLATED ? 1 : 0;
            undecided += one.kind() == Verdict.Kind.UNKNOWN ? 1 : 0;
            boolean first = found.kind() == Verdict.Kind.OK
                    || found.kind() == Verdict.Kind.UNKNOWN && one.kind() == Verdict.Kind.VIOLATED;
            found = first ? one : found;
        }
        History onlyWrites = new History(
                history.operations().stream().filter(Operation::write).toList(), history.first());
        Verdict ofWrites = Linearizability.check(onlyWrites, budget, MinimumLoad.ANY);
        if (found.kind() == Verdict.Kind.OK) {
            found = ofWrites.kind() != Verdict.Kind.OK
                    ? ofWrites
                    : load.missing(history)
                            .map(missing -> Verdict.unknown(null, missing))
                            .orElse(Verdict.OK)
                            .ofStaleReads();
        }
        Verdict.Counts counts = ofWrites.counts();
        return found.with(new Verdict.Counts(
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

    private Verdict check(List<Operation> operations) {
        if (operations.stream().anyMatch(op -> op.done() && op.version() == Operation.NOT_TOLD)) {
            return Verdict.unknown(key, "stale reads can't be judged, because the answers have no versions");
        }
        Verdict existed = VersionOrderChecker.existed(key, operations);
        if (existed.kind() != Verdict.Kind.OK) {
            return existed;
        }
        for (Operation op : operations) {
            boolean isDelete = op.kind() == Operation.Kind.DELETE;
            mayVanish |= isDelete && !op.done();
            if (op.effective()) {
                writes.put(op.version(), op);
            }
            if (op.effective() && isDelete) {
                deletes.put(op.version(), op);
            }
        }
        return times(operations);
    }

    /**
     * Checks the staleness bound and the session guarantees by scanning the operations in invocation order, alongside
     * the writes in acknowledgement order.
     */
    private Verdict times(List<Operation> operations) {
        List<Operation> calls =
                operations.stream().filter(Operation::done).sorted(BY_START).toList();
        List<Operation> acknowledged = writes.values().stream().sorted(BY_END).toList();
        // For each process, the operation with the newest version that it has read or written.
        Map<Integer, Operation> newestOf = new HashMap<>();
        Operation due = null; // The newest write that the staleness bound requires a read to reflect.
        int next = 0;
        for (Operation op : calls) {
            while (next < acknowledged.size() && isDue(acknowledged.get(next), op)) {
                due = newer(due, acknowledged.get(next++));
            }
            Operation own = newestOf.get(op.process());
            if (op.write()) {
                newestOf.put(op.process(), newer(own, op));
                continue;
            }
            if (standsOn(op, due) == null) {
                return bad("a write that is older than the limit is missing in what was read", due, op);
            }
            if (standsOn(op, own) == null) {
                return bad("a client read an older version after a newer one", own, op);
            }
            Operation seen = standsOn(op, newer(own, due));
            Operation begun = writes.get(seen.version());
            if (begun != null && begun.startNs() > op.endNs()) {
                return bad("the value was read before it was written", begun, op);
            }
            newestOf.put(op.process(), newer(own, seen));
        }
        return Verdict.OK;
    }

    /**
     * Returns whether a write was acknowledged more than the staleness bound before a read was invoked, using the times
     * that the clients observed.
     */
    private boolean isDue(Operation write, Operation read) {
        return maxAgeNs > 0 && write.endNs() < read.startNs() - maxAgeNs;
    }

    private static Operation newer(Operation one, Operation other) {
        return one == null || other != null && other.version() > one.version() ? other : one;
    }

    /**
     * Returns the operation that identifies the version a read observed, or null if that version must be older than
     * that of {@code minimum}. A read of a missing key is attributed to the first delete at or after the minimum
     * version. If there is no minimum, it may also have observed the initial state.
     */
    private Operation standsOn(Operation read, Operation least) {
        long version = least == null ? 0 : least.version();
        if (version == 0 || read.value() != null) {
            return read.version() >= version ? read : null;
        }
        Map.Entry<Long, Operation> delete = deletes.ceilingEntry(version);
        boolean begun = delete != null && delete.getValue().startNs() <= read.endNs();
        return begun ? delete.getValue() : mayVanish ? read : null;
    }

    private Verdict bad(String reason, Operation... operations) {
        List<Operation> shown = List.of(operations);
        return Verdict.violated(key, reason + ": " + shown.get(shown.size() - 1), shown);
    }
}
