package kvctl.check;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Decides whether stale reads kept what they promise (HAZARDS C10): every value that was read was there at some time; nobody
 * goes back behind what he has read or written himself; and, if there is a bound of age, a read has every write that was
 * acknowledged longer before. Writes are linearizable among themselves as ever. Versions tell which of two answers is
 * the older one, so it takes O(n log n). Stateless, as {@link Linearizability}.
 */
public final class Staleness {
    private static final Comparator<Operation> BY_START = Comparator.comparingLong(Operation::startNs);
    private static final Comparator<Operation> BY_END = Comparator.comparingLong(Operation::endNs);

    private final String key;
    private final long maxAgeNs;

    /** Writes that took effect, by version. */
    private final TreeMap<Long, Operation> writes = new TreeMap<>();

    private final TreeMap<Long, Operation> deletes = new TreeMap<>();

    /** Some delete may have happened at any time, so that a missing key proves nothing. */
    private boolean mayVanish;

    private Staleness(String key, long maxAgeNs) {
        this.key = key;
        this.maxAgeNs = maxAgeNs;
    }

    /**
     * The verdict on all reads of the history as stale ones, and on its writes.
     *
     * @param maxAgeMs bound of age that was asked for; 0: none
     * @param budget for the writes, see {@link Linearizability#check(History, Budget, MinimumLoad)}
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

    /** Goes through the calls in their order, beside the writes in the order in which they were acknowledged. */
    private Verdict times(List<Operation> operations) {
        List<Operation> calls =
                operations.stream().filter(Operation::done).sorted(BY_START).toList();
        List<Operation> acknowledged = writes.values().stream().sorted(BY_END).toList();
        Map<Integer, Operation> newestOf = new HashMap<>(); // By process: what it must not go behind.
        Operation due = null; // Of the writes that a read must have by its age, the last.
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

    /** What was acknowledged before the read was called, by more than the age: the ends that the client saw. */
    private boolean isDue(Operation write, Operation read) {
        return maxAgeNs > 0 && write.endNs() < read.startNs() - maxAgeNs;
    }

    private static Operation newer(Operation one, Operation other) {
        return one == null || other != null && other.version() > one.version() ? other : one;
    }

    /**
     * What tells the version that the read saw, if that can be the given one or a newer one; else null. A missing key is as
     * old as the first delete from there on; before all versions there was none either.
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
