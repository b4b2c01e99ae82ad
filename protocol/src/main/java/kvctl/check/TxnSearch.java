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
 * Looks for an order of one tag's operations that {@link TxnModel} can follow. The end of a key is one more step, which may be put
 * anywhere after its earliest time. Three things keep the search short: commits go in by their versions, an answer that fits and
 * changes nothing goes in at once, and a state is not searched again with more unknown transactions used up.
 */
final class TxnSearch {
    /** The size of the objects that a remembered state is made of, roughly. */
    private static final int STATE_BYTES = 600;

    private static final int STEPS_PER_LOOK = 1024;

    /** The last operations of the order that a violation shows, beside the last write of each key. */
    private static final int SHOWN = 4;

    /** @param taken the answered operations that are in the order */
    private record Place(LinearizedSet taken, TxnModel state) {}

    /** An order, by its last step. */
    private static final class Order {
        final Order before;

        /** Null: a key has ended. */
        final TxnOperation last;

        final Place place;
        final BitSet unknownsUsed;

        /** The number of answered operations in it, and the first one that is not. */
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

    /** The numbers of the answered operations that may come next: no other one that is left ended before they began. */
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

    /** The orders that have one step more, the most likely first. */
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

    /** Adds the steps that no client was told of, as far as they can happen by then: ends of keys, and unknown transactions. */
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

    /** The operation that is due first; if that has seen a version that is still to come, the commit that it waits for. */
    private static TxnOperation stuck(List<TxnOperation> next) {
        TxnOperation due =
                next.stream().min(Comparator.comparingLong(TxnOperation::endNs)).orElseThrow();
        return next.stream()
                .filter(op -> op.outcome() == Outcome.COMMITTED
                        && op.answer().version() <= due.answer().version())
                .min(Comparator.comparingLong(op -> op.answer().version()))
                .orElse(due);
    }

    /** Whether the last step of an order wrote one of these keys; those that it wrote are removed. */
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
