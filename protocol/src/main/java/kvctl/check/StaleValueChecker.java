package kvctl.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * Finds answers of one key that no order explains, without a search. An operation that sees a value stands behind the
 * write that left it, with no other write between them. So an answer is wrong if no write can have left the value by then, or
 * if each that did was over before another value was there, and that before the operation was called. Only convicts: where
 * it finds nothing, {@link Search} may still find that there is no order.
 */
final class StaleValueChecker {
    /** The value that an append leaves; only its end is known. */
    private static final Object LONGER = new Object();

    /** An operation found this value at some time from start to end; null: there was no such key. */
    private record Sight(Operation by, String value, long startNs, long endNs) {
        /** The value that the operation found, by its answer; null: none. */
        static Sight of(Operation op) {
            boolean foundNone = op.kind() == Operation.Kind.DELETE && op.done() && !op.effective()
                    || happened(op) && op.call().expectedVersion() == 0;
            boolean found = op.kind() == Operation.Kind.GET || happened(op) && op.expectsValue();
            String value =
                    op.kind() == Operation.Kind.GET ? op.value() : op.call().expectedValue();
            return found || foundNone ? new Sight(op, value, op.startNs(), op.endNs()) : null;
        }
    }

    /**
     * The values that were there, as told by operations that were over at some time.
     *
     * @param last the one that was called last, {@code other} the last of those that tell of another value; null: none
     */
    private record Shown(Operation last, Object value, Operation other) {
        Shown and(Operation op, Object shown) {
            boolean same = last != null && shown != LONGER && Objects.equals(shown, value);
            if (last == null || op.startNs() > last.startNs()) {
                return new Shown(op, shown, same ? other : last);
            }
            boolean later = !same && (other == null || op.startNs() > other.startNs());
            return later ? new Shown(last, value, op) : this;
        }

        Operation lastBut(String seen) {
            return Objects.equals(seen, value) ? other : last;
        }
    }

    private final String key;
    private final WriteIndex writers;

    /** Those that surely happened, by end, and what was known when each of them was over. */
    private final List<Operation> over;

    private final Shown[] shown;

    /** Appends of which it was looked at what they found. */
    private final Set<Call> followed = new HashSet<>();

    private StaleValueChecker(String key, List<Operation> operations) {
        this.key = key;
        List<Operation> writes = new ArrayList<>(operations);
        Call nothing = Call.delete(History.NOBODY, key, Long.MIN_VALUE); // As if what was there at first was deleted.
        writes.add(nothing.written(Long.MIN_VALUE, Operation.NOT_TOLD));
        this.writers = new WriteIndex(writes);
        this.over = operations.stream()
                .filter(op -> happened(op) || op.done() && op.kind() != Operation.Kind.CAS)
                .sorted(Comparator.comparingLong(Operation::endNs))
                .toList();
        this.shown = new Shown[over.size() + 1];
        shown[0] = new Shown(null, null, null);
        for (int i = 0; i < over.size(); i++) {
            Operation op = over.get(i);
            Object left = op.kind() == Operation.Kind.APPEND
                    ? LONGER
                    : op.kind() == Operation.Kind.GET ? op.value() : op.argument();
            shown[i + 1] = shown[i].and(op, left);
        }
    }

    /** @param operations as {@link ObservedWrites} leaves them. @return null: nothing was found */
    static Verdict check(String key, List<Operation> operations) {
        StaleValueChecker check = new StaleValueChecker(key, operations);
        for (Operation op : operations) {
            Sight sight = Sight.of(op);
            Verdict verdict = sight == null ? null : check.follow(sight);
            if (verdict != null) {
                return verdict;
            }
        }
        return null;
    }

    private static boolean happened(Operation op) {
        return op.effective() || !op.done() && op.ends();
    }

    /** Judges what was seen and, if only one append can have left it, what that found. */
    private Verdict follow(Sight first) {
        Sight sight = first;
        while (true) {
            List<Operation> last = lastOf(sight);
            if (last.isEmpty()) {
                return bad(sight);
            }
            Operation append = last.get(0);
            boolean isKnown = last.size() == 1 && append.kind() == Operation.Kind.APPEND;
            if (!isKnown || !followed.add(append.call())) {
                return null;
            }
            String found = sight.value.substring(
                    0, sight.value.length() - append.argument().length());
            sight = new Sight(append, found, append.startNs(), Math.min(append.endNs(), sight.endNs));
            if (found.isEmpty()) { // Or there was no such key.
                Sight missing = new Sight(append, null, sight.startNs, sight.endNs);
                return lastOf(sight).isEmpty() && lastOf(missing).isEmpty() ? bad(missing) : null;
            }
        }
    }

    /** Writes that can have left what was seen: none, one, or two of several. */
    private List<Operation> lastOf(Sight sight) {
        Operation between = between(sight);
        List<Operation> found = new ArrayList<>(2);
        for (List<Operation> writes : writers.of(sight.value)) {
            for (int i = count(writes, Operation::startNs, sight.endNs) - 1; i >= 0; i--) {
                Operation write = writes.get(i);
                if (between == null || write.endNs() >= between.startNs()) {
                    found.add(write);
                    if (found.size() == 2 || write.kind() != Operation.Kind.APPEND) {
                        return found;
                    }
                }
            }
        }
        return found;
    }

    /** The last operation that showed another value before this one was asked for. */
    private Operation between(Sight sight) {
        return shown[count(over, Operation::endNs, sight.startNs - 1)].lastBut(sight.value);
    }

    private Verdict bad(Sight sight) {
        Operation between = between(sight);
        List<Operation> told = between == null ? List.of(sight.by) : List.of(between, sight.by);
        String reason = sight.value == null
                ? "the key does not exist, but nobody deleted it"
                : "no write can have left the value that was read";
        return Verdict.violated(key, reason + ": " + sight.by, told);
    }

    /** How many have this time or an earlier one. */
    private static int count(List<Operation> sorted, ToLongFunction<Operation> timeOf, long timeNs) {
        int low = 0;
        int high = sorted.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (timeOf.applyAsLong(sorted.get(middle)) <= timeNs) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
