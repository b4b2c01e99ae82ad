package kvctl.check;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import kvctl.check.TxnOperation.Outcome;

/**
 * Searches for a linearization of one hash tag's operations that {@link TxnModel} accepts. The expiry of a key is an
 * additional step that may be placed anywhere after its earliest expiry time.
 *
 * <p>Three optimizations prune the search: commits are tried only in version order; a read-only operation whose
 * response matches is linearized immediately; and a visited state is not searched again with a superset of the
 * indeterminate transactions already applied.
 */
final class TxnSearch {
    /** The approximate memory footprint of one visited state, in bytes. */
    private static final int STATE_BYTES = 600;

    private static final int STEPS_PER_LOOK = 1024;

    /**
     * The number of operations at the end of the longest partial linearization that a violation report shows, in
     * addition to the last write to each key.
     */
    private static final int SHOWN = 4;

    /**
     * A state of the search, used as the key of the visited-state cache.
     *
     * @param linearized the completed operations that have been linearized so far
     */
    private record Place(LinearizedSet taken, TxnModel state) {}

    /** A partial linearization, represented by its last step and a link to the preceding prefix. */
    private static final class Order {
        final Order before;

        /** The operation of the last step, or null if that step is the expiry of a key. */
        final TxnOperation last;

        final Place place;
        final BitSet unknownsUsed;

        /**
         * The number of completed operations in this prefix. {@code firstRemainingId} is the id of the first one that
         * is not in it.
         */
        final int length;

        final int firstOpen;

        Order(Order before, TxnOperation last, Place place, BitSet unknownsUsed, int length) {
            this.before = before;
            this.last = last;
            this.place = place;
            this.unknownsUsed = unknownsUsed;
            this.length = length;
            int open = before == null ? 0 : before.firstOpen;
            while (place.taken.has(open)) {
                open++;
            }
            this.firstOpen = open;
        }
    }

    private final String tag;
    private final TxnHistory.Clocks clocks;
    private final List<TxnOperation> answered = new ArrayList<>();
    private final List<TxnOperation> unknowns = new ArrayList<>();
    private final Map<Place, List<BitSet>> visited = new HashMap<>();
    private Order longest = new Order(null, null, new Place(new LinearizedSet(0), TxnModel.EMPTY), new BitSet(), 0);

    TxnSearch(String tag, List<TxnOperation> operations, TxnHistory.Clocks clocks) {
        this.tag = tag;
        this.clocks = clocks;
        for (TxnOperation op : operations) {
            if (op.outcome() == Outcome.UNKNOWN) {
                if (op.txn() != null && !op.txn().writes().isEmpty()) {
                    unknowns.add(op);
                }
            } else if (op.outcome() != Outcome.FAILED) {
                answered.add(op);
            }
        }
        answered.sort(Comparator.comparingLong(TxnOperation::startNs));
    }

    TxnCheck.Finding run(Budget budget) {
        ArrayDeque<Order> open = new ArrayDeque<>(List.of(longest));
        for (long steps = 1; !open.isEmpty(); steps++) {
            Order order = open.pop();
            if (order.length == answered.size()) {
                return new TxnCheck.Finding(Verdict.OK, List.of());
            }
            boolean spent = steps > budget.stepsMax()
                    || (long) visited.size() * STATE_BYTES > budget.bytesMax()
                    || steps % STEPS_PER_LOOK == 0 && budget.expired().getAsBoolean();
            if (spent) {
                String reason = "gave up '" + tag + "' after " + steps + " steps";
                return new TxnCheck.Finding(Verdict.unknown(tag, reason), List.of());
            }
            if (isNew(order)) {
                longest = order.length > longest.length ? order : longest;
                List<Order> longer = longer(order);
                for (int i = longer.size() - 1; i >= 0; i--) {
                    open.push(longer.get(i));
                }
            }
        }
        return violated();
    }

    private boolean isNew(Order order) {
        List<BitSet> known = visited.computeIfAbsent(order.place, place -> new ArrayList<>(1));
        for (BitSet used : known) {
            if (used.stream().allMatch(order.unknownsUsed::get)) {
                return false;
            }
        }
        return known.add(order.unknownsUsed);
    }

    /**
     * Returns the ids of the completed operations that may be linearized next, because no other remaining operation
     * ended before they were invoked.
     */
    private List<Integer> candidates(Order order) {
        List<Integer> ids = new ArrayList<>();
        long untilNs = Long.MAX_VALUE;
        for (int id = order.firstOpen; id < answered.size() && answered.get(id).startNs() <= untilNs; id++) {
            if (!order.place.taken.has(id)) {
                ids.add(id);
                untilNs = Math.min(untilNs, answered.get(id).endNs());
            }
        }
        return ids;
    }

    /** Returns the partial linearizations that extend the given one by a single step, most likely first. */
    private List<Order> longer(Order order) {
        List<Integer> ids = candidates(order);
        long untilNs = Long.MAX_VALUE;
        long lowestVersion = Long.MAX_VALUE;
        for (int id : ids) {
            TxnOperation op = answered.get(id);
            untilNs = Math.min(untilNs, op.endNs());
            if (op.outcome() == Outcome.COMMITTED) {
                lowestVersion = Math.min(lowestVersion, op.answer().version());
            }
        }
        TxnModel state = order.place.state;
        List<Order> longer = new ArrayList<>();
        for (int id : ids) {
            TxnOperation op = answered.get(id);
            boolean waits = op.outcome() == Outcome.COMMITTED && op.answer().version() > lowestVersion;
            TxnModel after = waits ? null : state.step(op, clocks);
            if (after != null) {
                Place place = new Place(order.place.taken.with(id), after);
                Order next = new Order(order, op, place, order.unknownsUsed, order.length + 1);
                if (op.outcome() != Outcome.COMMITTED) {
                    return List.of(next);
                }
                longer.add(next);
            }
        }
        addUnanswered(order, untilNs, longer);
        return longer;
    }

    /**
     * Adds the steps that no client received a response for and that can occur by {@code untilNs}: key expirations and
     * transactions with an unknown outcome.
     */
    private void addUnanswered(Order order, long untilNs, List<Order> longer) {
        TxnModel state = order.place.state;
        state.cells().forEach((key, cell) -> {
            if (cell.earliestEndNs() <= untilNs) {
                Place place = new Place(order.place.taken, state.without(key));
                longer.add(new Order(order, null, place, order.unknownsUsed, order.length));
            }
        });
        for (int id = 0; id < unknowns.size(); id++) {
            TxnOperation op = unknowns.get(id);
            TxnModel after = order.unknownsUsed.get(id) || op.startNs() > untilNs ? null : state.step(op, clocks);
            if (after != null) {
                BitSet used = (BitSet) order.unknownsUsed.clone();
                used.set(id);
                longer.add(new Order(order, op, new Place(order.place.taken, after), used, order.length));
            }
        }
    }

    private TxnCheck.Finding violated() {
        List<TxnOperation> next =
                candidates(longest).stream().map(answered::get).toList();
        TxnOperation stuck = stuck(next);
        Set<TxnOperation> seen = new LinkedHashSet<>(next);
        Set<String> unexplained = new LinkedHashSet<>(stuck.keys());
        for (Order order = longest; order.before != null; order = order.before) {
            if (order.last != null && (explains(order, unexplained) || longest.length - order.length < SHOWN)) {
                seen.add(order.last);
            }
        }
        String held =
                stuck.keys().stream().distinct().map(key -> held(key, stuck)).collect(Collectors.joining(", "));
        String reason = "the " + answered.size() + " answers on '" + tag + "' fit in no order: after " + longest.length
                + " of them, " + held + ", and this answer is impossible: " + stuck;
        return new TxnCheck.Finding(
                Verdict.violated(tag, reason, List.of()),
                seen.stream()
                        .sorted(Comparator.comparingLong(TxnOperation::startNs))
                        .toList());
    }

    /**
     * Returns the operation to blame for a violation: the candidate that ends first or, if that one observed a version
     * that is not linearized yet, the commit that it depends on.
     */
    private static TxnOperation stuck(List<TxnOperation> next) {
        TxnOperation due =
                next.stream().min(Comparator.comparingLong(TxnOperation::endNs)).orElseThrow();
        return next.stream()
                .filter(op -> op.outcome() == Outcome.COMMITTED
                        && op.answer().version() <= due.answer().version())
                .min(Comparator.comparingLong(op -> op.answer().version()))
                .orElse(due);
    }

    /**
     * Removes from {@code keys} those that the last step of a partial linearization wrote, and returns whether there
     * were any.
     */
    private static boolean explains(Order order, Set<String> keys) {
        Map<String, TxnModel.Cell> before = order.before.place.state.cells();
        Map<String, TxnModel.Cell> after = order.place.state.cells();
        return keys.removeIf(key -> !Objects.equals(before.get(key), after.get(key)));
    }

    private String held(String key, TxnOperation stuck) {
        TxnModel.Cell cell = longest.place.state.cells().get(key);
        if (cell == null) {
            return TxnOperation.name(key) + " is missing";
        }
        long leftMs = (cell.earliestEndNs() - stuck.endNs()) / 1_000_000;
        String end = cell.earliestEndNs() == TxnModel.NEVER
                ? ""
                : cell.earliestEndNs() > stuck.endNs() ? " for at least " + leftMs + " ms more" : " or has ended";
        String version = cell.version() == Operation.NOT_TOLD ? "" : " v" + cell.version();
        return TxnOperation.name(key) + " is \"" + cell.value() + "\"" + version + end;
    }
}
