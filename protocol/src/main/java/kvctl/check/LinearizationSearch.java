package kvctl.check;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Searches for a linearization of one key's operations, using the Wing and Gong algorithm with Lowe's cache of visited
 * (linearized set, state) pairs. The search is exponential in the worst case, so it gives up when its budget is
 * exhausted. Three optimizations prune it: a read that matches the current state is taken without trying alternatives,
 * writes with an unknown outcome are tried only when no other operation fits, and writes with reported versions are
 * tried only in version order.
 */
final class LinearizationSearch {
    /** An invocation or response in the doubly linked list of events that have not been linearized yet. */
    private static final class EventListNode {
        final int id;
        final @Nullable Operation call;
        EventListNode response;
        EventListNode previous;

        @Nullable
        EventListNode next;

        /**
         * Creates a list entry for an invocation or a response.
         *
         * @param call the operation if this is its invocation, or null if this is its response
         */
        EventListNode(int id, @Nullable Operation call) {
            this.id = id;
            this.call = call;
        }

        /** Unlinks this invocation and its response from the event list. */
        void unlink() {
            previous.next = next;
            next.previous = previous;
            response.previous.next = response.next;
            if (response.next != null) {
                response.next.previous = response.previous;
            }
        }

        void relink() {
            response.previous.next = response;
            if (response.next != null) {
                response.next.previous = response;
            }
            previous.next = this;
            next.previous = this;
        }
    }

    /** An entry of the backtracking stack: the operation that was linearized, and the search state before that step. */
    private record BacktrackFrame(
            EventListNode event, RegisterModel state, LinearizedOperationSet linearized, int branch) {}

    private record VisitedState(LinearizedOperationSet linearized, RegisterModel state) {
        /** Returns the approximate memory footprint of this cache entry. */
        int estimatedBytes() {
            return STATE_OVERHEAD_BYTES
                    + linearized.sizeBytes()
                    + (state.value() == null ? 0 : state.value().length());
        }
    }

    /** The number of search steps between two checks of the time limit. */
    private static final int STEPS_PER_DEADLINE_CHECK = 1024;

    /** The approximate overhead in bytes of one visited-state cache entry, excluding its bit set words and value. */
    private static final int STATE_OVERHEAD_BYTES = 200;

    private final String key;
    private final List<Operation> operations;
    private final Budget budget;
    private final EventListNode head = new EventListNode(-1, null);

    /**
     * The operations, indexed by id. Optional operations (those without an end time) come first; the others follow in
     * invocation order, starting at the next multiple of 64.
     */
    private Operation[] byId;

    private int optionalWords;

    /**
     * For each operation id, the id of the write with the next lower version, which must be linearized first, or -1 if
     * there is none.
     */
    private int[] previousWriteId;

    private final List<BacktrackFrame> choices = new ArrayList<>();
    private final Set<VisitedState> visited = new HashSet<>();
    private long visitedBytes;
    private List<Operation> longestPrefix = List.of();
    private @Nullable Operation stuckAt;

    LinearizationSearch(String key, List<Operation> operations, Budget budget) {
        this.key = key;
        this.operations = operations;
        this.budget = budget;
    }

    /**
     * Runs the search for a linearization and returns the verdict.
     *
     * @param initialState the state of the register before all operations
     */
    Verdict run(RegisterModel initialState) {
        int remaining = buildEventList();
        RegisterModel state = initialState;
        LinearizedOperationSet linearized = new LinearizedOperationSet(optionalWords);
        EventListNode cursor = findFirstCandidate(state);
        int branch = 0;
        boolean tryingOptional = false;
        for (long steps = 0; remaining > 0; steps++) {
            String giveUpReason = findBudgetExhaustedReason(steps);
            if (giveUpReason != null) {
                return Verdict.unknown(key, giveUpReason);
            }
            boolean hasNoAlternative = branch > 0 && isMatchingRead(cursor, state);
            if (!hasNoAlternative && cursor != null && cursor.call != null) {
                boolean eligible =
                        cursor.call.hasEndTime() != tryingOptional && isPreviousWriteLinearized(cursor, linearized);
                List<RegisterModel> after = eligible ? state.nextStates(cursor.call) : List.of();
                if (branch >= after.size()) {
                    cursor = cursor.next;
                    branch = 0;
                    continue;
                }
                LinearizedOperationSet extended = linearized.withOperation(cursor.id);
                VisitedState visitedState = new VisitedState(extended, after.get(branch));
                if (!visited.add(visitedState)) {
                    branch++;
                    continue;
                }
                visitedBytes += visitedState.estimatedBytes();
                choices.add(new BacktrackFrame(cursor, state, linearized, branch));
                state = after.get(branch);
                linearized = extended;
                remaining -= cursor.call.hasEndTime() ? 1 : 0;
                cursor.unlink();
                cursor = findFirstCandidate(state);
                branch = 0;
                tryingOptional = false;
            } else if (!hasNoAlternative && !tryingOptional) {
                tryingOptional = true;
                cursor = head.next;
                branch = 0;
            } else {
                // Backtrack from the response of an operation that is not linearized yet, or from a matching read.
                recordLongestPartialLinearization(cursor);
                if (choices.isEmpty()) {
                    return violationVerdict();
                }
                BacktrackFrame last = choices.removeLast();
                cursor = last.event;
                cursor.relink();
                state = last.state;
                linearized = last.linearized;
                remaining += cursor.call.hasEndTime() ? 1 : 0;
                branch = last.branch + 1;
                tryingOptional = !cursor.call.hasEndTime();
            }
        }
        return Verdict.OK;
    }

    /** Returns the operations that have been linearized, in order. After the verdict OK, this is a complete order. */
    List<Operation> linearization() {
        return choices.stream().map(choice -> choice.event.call).toList();
    }

    /** Returns a matching read that may be linearized next or, if there is none, the first event of the list. */
    private @Nullable EventListNode findFirstCandidate(RegisterModel state) {
        for (EventListNode event = head.next; event != null && event.call != null; event = event.next) {
            if (isMatchingRead(event, state)) {
                return event;
            }
        }
        return head.next;
    }

    /**
     * Returns whether the event invokes an operation that has written nothing and agrees with the state without
     * refining it. If any linearization of the remaining operations exists, then moving such an operation to its front
     * gives another one, so no alternative is tried. Without this rule, n concurrent reads would yield 2^n states.
     */
    private static boolean isMatchingRead(@Nullable EventListNode event, RegisterModel state) {
        Operation op = event == null ? null : event.call;
        return op != null
                && op.hasEndTime()
                && op.isKnownToChangeNothing()
                && state.nextStates(op).equals(List.of(state));
    }

    private boolean isPreviousWriteLinearized(EventListNode event, LinearizedOperationSet linearized) {
        return previousWriteId[event.id] < 0 || linearized.contains(previousWriteId[event.id]);
    }

    /** Returns the reason for giving up if the search budget is exhausted, or null if the search may continue. */
    private @Nullable String findBudgetExhaustedReason(long steps) {
        if (steps > budget.stepsMax()) {
            return "gave up on '" + key + "' after " + budget.stepsMax() + " steps";
        }
        if (visitedBytes > budget.bytesMax()) {
            return "gave up on '" + key + "' after " + visited.size() + " states, about " + (visitedBytes >> 20)
                    + " MiB";
        }
        return steps % STEPS_PER_DEADLINE_CHECK == 0 && budget.expired().getAsBoolean()
                ? "gave up on '" + key + "' because the time limit was reached"
                : null;
    }

    /**
     * Builds the linked list of all invocations and responses in time order, and returns the number of operations that
     * must be linearized. At equal times invocations come first, so that such operations count as concurrent.
     */
    private int buildEventList() {
        assignOperationIds();
        linkWritesInVersionOrder();
        List<EventListNode> events = new ArrayList<>();
        int required = 0;
        for (int id = 0; id < byId.length; id++) {
            if (byId[id] != null) {
                EventListNode call = new EventListNode(id, byId[id]);
                call.response = new EventListNode(id, null);
                events.add(call);
                events.add(call.response);
                required += byId[id].hasEndTime() ? 1 : 0;
            }
        }
        events.sort(Comparator.comparingLong(this::timeOf).thenComparing(event -> event.call == null));
        EventListNode last = head;
        for (EventListNode event : events) {
            last.next = event;
            event.previous = last;
            last = event;
        }
        return required;
    }

    private void assignOperationIds() {
        List<Operation> optional = new ArrayList<>();
        List<Operation> required = new ArrayList<>();
        operations.forEach(op -> (op.hasEndTime() ? required : optional).add(op));
        required.sort(Comparator.comparingLong(Operation::startNs));
        optionalWords = (optional.size() + 63) / 64;
        byId = new Operation[optionalWords * 64 + required.size()];
        for (int i = 0; i < optional.size(); i++) {
            byId[i] = optional.get(i);
        }
        for (int i = 0; i < required.size(); i++) {
            byId[optionalWords * 64 + i] = required.get(i);
        }
    }

    private void linkWritesInVersionOrder() {
        TreeMap<Long, Integer> writers = new TreeMap<>();
        for (int id = 0; id < byId.length; id++) {
            Operation op = byId[id];
            if (op != null && op.effective() && op.version() != Operation.NOT_TOLD) {
                writers.put(op.version(), id);
            }
        }
        previousWriteId = new int[byId.length];
        Arrays.fill(previousWriteId, -1);
        int before = -1;
        for (int id : writers.values()) {
            previousWriteId[id] = before;
            before = id;
        }
    }

    private long timeOf(EventListNode event) {
        return event.call != null ? event.call.startNs() : byId[event.id].endNs();
    }

    private void recordLongestPartialLinearization(@Nullable EventListNode cursor) {
        if (cursor != null && cursor.call == null && (stuckAt == null || choices.size() > longestPrefix.size())) {
            stuckAt = byId[cursor.id];
            longestPrefix = linearization();
        }
    }

    private Verdict violationVerdict() {
        List<Operation> counterexample = new ArrayList<>(longestPrefix);
        counterexample.add(stuckAt);
        return Verdict.violated(key, describeViolation(key, operations.size(), stuckAt), counterexample);
    }

    /** Formats the explanation of a violation that the search found. */
    static String describeViolation(String key, int operationCount, Operation impossible) {
        String cause = operationCount == 1
                ? "'" + key + "' had not been written"
                : "the " + operationCount + " operations on '" + key + "' fit in no order";
        return cause + "; this response is impossible: " + impossible;
    }
}
