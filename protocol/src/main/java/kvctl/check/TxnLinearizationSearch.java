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
import org.jspecify.annotations.Nullable;

/**
 * Searches for a linearization of one hash tag's operations that {@link TxnModel} accepts. The expiry of a key is an
 * additional step that may be placed anywhere after its earliest expiry time.
 *
 * <p>Three optimizations prune the search: commits are tried only in version order; a read-only operation whose
 * response matches is linearized immediately; and a visited state is not searched again with a superset of the
 * indeterminate transactions already applied.
 */
final class TxnLinearizationSearch {
    /** The approximate memory footprint of one visited state, in bytes. */
    private static final int BYTES_PER_STATE = 600;

    private static final int STEPS_PER_DEADLINE_CHECK = 1024;

    /**
     * The number of operations at the end of the longest partial linearization that a violation report shows, in
     * addition to the last write to each key.
     */
    private static final int REPORTED_TAIL_LENGTH = 4;

    /**
     * A state of the search, used as the key of the visited-state cache.
     *
     * @param linearized the completed operations that have been linearized so far
     */
    private record SearchState(LinearizedOperationSet linearized, TxnModel state) {}

    /** A partial linearization, represented by its last step and a link to the preceding prefix. */
    private static final class PartialLinearization {
        final @Nullable PartialLinearization parent;

        /** The operation of the last step, or null if that step is the expiry of a key. */
        final @Nullable TxnOperation last;

        final SearchState searchState;
        final BitSet appliedUnknowns;

        /**
         * The number of completed operations in this partial linearization. {@code firstRemainingId} is the id of the
         * first completed operation that is not in it.
         */
        final int length;

        final int firstRemainingId;

        PartialLinearization(
                @Nullable PartialLinearization parent,
                @Nullable TxnOperation last,
                SearchState searchState,
                BitSet appliedUnknowns,
                int length) {
            this.parent = parent;
            this.last = last;
            this.searchState = searchState;
            this.appliedUnknowns = appliedUnknowns;
            this.length = length;
            int remainingId = parent == null ? 0 : parent.firstRemainingId;
            while (searchState.linearized.contains(remainingId)) {
                remainingId++;
            }
            this.firstRemainingId = remainingId;
        }
    }

    private final String tag;
    private final TxnHistory.Clocks clocks;
    private final List<TxnOperation> completed = new ArrayList<>();
    private final List<TxnOperation> indeterminate = new ArrayList<>();
    private final Map<SearchState, List<BitSet>> visited = new HashMap<>();
    private PartialLinearization longest = new PartialLinearization(
            null, null, new SearchState(new LinearizedOperationSet(0), TxnModel.EMPTY), new BitSet(), 0);

    TxnLinearizationSearch(String tag, List<TxnOperation> operations, TxnHistory.Clocks clocks) {
        this.tag = tag;
        this.clocks = clocks;
        for (TxnOperation op : operations) {
            if (op.outcome() == Outcome.UNKNOWN) {
                if (op.txn() != null && !op.txn().writes().isEmpty()) {
                    indeterminate.add(op);
                }
            } else if (op.outcome() != Outcome.FAILED) {
                completed.add(op);
            }
        }
        completed.sort(Comparator.comparingLong(TxnOperation::startNs));
    }

    TxnCheck.Finding run(Budget budget) {
        ArrayDeque<PartialLinearization> stack = new ArrayDeque<>(List.of(longest));
        for (long steps = 1; !stack.isEmpty(); steps++) {
            PartialLinearization prefix = stack.pop();
            if (prefix.length == completed.size()) {
                return new TxnCheck.Finding(Verdict.OK, List.of());
            }
            boolean isBudgetExhausted = steps > budget.stepsMax()
                    || (long) visited.size() * BYTES_PER_STATE > budget.bytesMax()
                    || steps % STEPS_PER_DEADLINE_CHECK == 0 && budget.expired().getAsBoolean();
            if (isBudgetExhausted) {
                String reason = "gave up on '" + tag + "' after " + steps + " steps";
                return new TxnCheck.Finding(Verdict.unknown(tag, reason), List.of());
            }
            if (markVisitedIfNew(prefix)) {
                longest = prefix.length > longest.length ? prefix : longest;
                List<PartialLinearization> successors = successors(prefix);
                for (int i = successors.size() - 1; i >= 0; i--) {
                    stack.push(successors.get(i));
                }
            }
        }
        return buildViolationFinding();
    }

    private boolean markVisitedIfNew(PartialLinearization prefix) {
        List<BitSet> known = visited.computeIfAbsent(prefix.searchState, searchState -> new ArrayList<>(1));
        for (BitSet used : known) {
            if (used.stream().allMatch(prefix.appliedUnknowns::get)) {
                return false;
            }
        }
        return known.add(prefix.appliedUnknowns);
    }

    /**
     * Returns the ids of the completed operations that may be linearized next, because no other remaining operation
     * ended before they were invoked.
     */
    private List<Integer> findNextOperationCandidates(PartialLinearization prefix) {
        List<Integer> ids = new ArrayList<>();
        long untilNs = Long.MAX_VALUE;
        for (int id = prefix.firstRemainingId;
                id < completed.size() && completed.get(id).startNs() <= untilNs;
                id++) {
            if (!prefix.searchState.linearized.contains(id)) {
                ids.add(id);
                untilNs = Math.min(untilNs, completed.get(id).endNs());
            }
        }
        return ids;
    }

    /** Returns the partial linearizations that extend the given one by a single step, most likely first. */
    private List<PartialLinearization> successors(PartialLinearization prefix) {
        List<Integer> ids = findNextOperationCandidates(prefix);
        long untilNs = Long.MAX_VALUE;
        long lowestVersion = Long.MAX_VALUE;
        for (int id : ids) {
            TxnOperation op = completed.get(id);
            untilNs = Math.min(untilNs, op.endNs());
            if (op.outcome() == Outcome.COMMITTED) {
                lowestVersion = Math.min(lowestVersion, op.answer().version());
            }
        }
        TxnModel state = prefix.searchState.state;
        List<PartialLinearization> successors = new ArrayList<>();
        for (int id : ids) {
            TxnOperation op = completed.get(id);
            boolean isOutOfOrder =
                    op.outcome() == Outcome.COMMITTED && op.answer().version() > lowestVersion;
            TxnModel after = isOutOfOrder ? null : state.nextState(op, clocks);
            if (after != null) {
                SearchState searchState = new SearchState(prefix.searchState.linearized.withOperation(id), after);
                PartialLinearization next =
                        new PartialLinearization(prefix, op, searchState, prefix.appliedUnknowns, prefix.length + 1);
                if (op.outcome() != Outcome.COMMITTED) {
                    return List.of(next);
                }
                successors.add(next);
            }
        }
        addExpiryAndIndeterminateSteps(prefix, untilNs, successors);
        return successors;
    }

    /**
     * Adds the steps that no client received a response for and that can occur by {@code untilNs}: key expirations and
     * transactions with an unknown outcome.
     */
    private void addExpiryAndIndeterminateSteps(
            PartialLinearization prefix, long untilNs, List<PartialLinearization> successors) {
        TxnModel state = prefix.searchState.state;
        state.keyStates().forEach((key, keyState) -> {
            if (keyState.earliestExpiryNs() <= untilNs) {
                SearchState searchState = new SearchState(prefix.searchState.linearized, state.withKeyExpired(key));
                successors.add(
                        new PartialLinearization(prefix, null, searchState, prefix.appliedUnknowns, prefix.length));
            }
        });
        for (int id = 0; id < indeterminate.size(); id++) {
            TxnOperation op = indeterminate.get(id);
            TxnModel after =
                    prefix.appliedUnknowns.get(id) || op.startNs() > untilNs ? null : state.nextState(op, clocks);
            if (after != null) {
                BitSet used = (BitSet) prefix.appliedUnknowns.clone();
                used.set(id);
                successors.add(new PartialLinearization(
                        prefix, op, new SearchState(prefix.searchState.linearized, after), used, prefix.length));
            }
        }
    }

    private TxnCheck.Finding buildViolationFinding() {
        List<TxnOperation> next = findNextOperationCandidates(longest).stream()
                .map(completed::get)
                .toList();
        TxnOperation blocked = findOperationToBlame(next);
        Set<TxnOperation> counterexample = new LinkedHashSet<>(next);
        Set<String> unexplained = new LinkedHashSet<>(blocked.keys());
        for (PartialLinearization prefix = longest; prefix.parent != null; prefix = prefix.parent) {
            if (prefix.last != null
                    && (removeKeysWrittenByLastStep(prefix, unexplained)
                            || longest.length - prefix.length < REPORTED_TAIL_LENGTH)) {
                counterexample.add(prefix.last);
            }
        }
        String keyStates = blocked.keys().stream()
                .distinct()
                .map(key -> describeKeyState(key, blocked))
                .collect(Collectors.joining(", "));
        String reason = "the " + completed.size() + " responses on '" + tag + "' fit in no order: after "
                + longest.length + " of them, " + keyStates + ", and this response is impossible: " + blocked;
        return new TxnCheck.Finding(
                Verdict.violated(tag, reason, List.of()),
                counterexample.stream()
                        .sorted(Comparator.comparingLong(TxnOperation::startNs))
                        .toList());
    }

    /**
     * Returns the operation to blame for a violation: the candidate that ends first or, if that one observed a version
     * that is not linearized yet, the commit that it depends on.
     */
    private static TxnOperation findOperationToBlame(List<TxnOperation> next) {
        TxnOperation earliest =
                next.stream().min(Comparator.comparingLong(TxnOperation::endNs)).orElseThrow();
        return next.stream()
                .filter(op -> op.outcome() == Outcome.COMMITTED
                        && op.answer().version() <= earliest.answer().version())
                .min(Comparator.comparingLong(op -> op.answer().version()))
                .orElse(earliest);
    }

    /**
     * Removes from {@code keys} those that the last step of a partial linearization wrote, and returns whether there
     * were any.
     */
    private static boolean removeKeysWrittenByLastStep(PartialLinearization prefix, Set<String> keys) {
        Map<String, TxnModel.KeyState> before = prefix.parent.searchState.state.keyStates();
        Map<String, TxnModel.KeyState> after = prefix.searchState.state.keyStates();
        return keys.removeIf(key -> !Objects.equals(before.get(key), after.get(key)));
    }

    private String describeKeyState(String key, TxnOperation blocked) {
        TxnModel.KeyState keyState = longest.searchState.state.keyStates().get(key);
        if (keyState == null) {
            return TxnOperation.stripHashTag(key) + " is missing";
        }
        long remainingMs = (keyState.earliestExpiryNs() - blocked.endNs()) / 1_000_000;
        String ttlText = keyState.earliestExpiryNs() == TxnModel.NEVER
                ? ""
                : keyState.earliestExpiryNs() > blocked.endNs()
                        ? " for at least " + remainingMs + " ms more"
                        : " or has expired";
        String version = keyState.version() == Operation.NOT_TOLD ? "" : " v" + keyState.version();
        return TxnOperation.stripHashTag(key) + " is \"" + keyState.value() + "\"" + version + ttlText;
    }
}
