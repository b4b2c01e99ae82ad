package kvctl.check;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;

/**
 * Searches for a linearization of one key's operations, using the Wing and Gong algorithm with Lowe's cache of visited
 * (linearized set, state) pairs. The search is exponential in the worst case, so it gives up when its budget is
 * exhausted. Two optimizations prune it: writes with an unknown outcome are tried only when no other operation fits,
 * and writes with reported versions are tried only in version order.
 */
final class Search {
    /** An invocation or response in the doubly linked list of events that have not been linearized yet. */
    private static final class Event {
        final int id;
        final Operation call;
        Event end;
        Event previous;
        Event next;

        /**
         * Creates a list entry for an invocation or a response.
         *
         * @param call the operation if this is its invocation, or null if this is its response
         */
        Event(int id, Operation call) {
            this.id = id;
            this.call = call;
        }

        /** Unlinks this invocation and its response from the event list. */
        void lift() {
            previous.next = next;
            next.previous = previous;
            end.previous.next = end.next;
            if (end.next != null) {
                end.next.previous = end.previous;
            }
        }

        void unlift() {
            end.previous.next = end;
            if (end.next != null) {
                end.next.previous = end;
            }
            previous.next = this;
            next.previous = this;
        }
    }

    /** An entry of the backtracking stack: the operation that was linearized, and the search state before that step. */
    private record Choice(Event event, Register state, LinearizedSet taken, int branch) {}

    private record Visited(LinearizedSet taken, Register state) {
        /** Returns the approximate memory footprint of this cache entry. */
        int bytes() {
            return STATE_BYTES
                    + taken.bytes()
                    + (state.value() == null ? 0 : state.value().length());
        }
    }

    /** The number of search steps between two checks of the time limit. */
    private static final int STEPS_PER_LOOK = 1024;

    /** The approximate overhead in bytes of one visited-state cache entry, excluding its bit set words and value. */
    private static final int STATE_BYTES = 200;

    private final String key;
    private final List<Operation> operations;
    private final Budget budget;
    private final Event head = new Event(-1, null);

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
    private int[] writtenBefore;

    private final List<Choice> choices = new ArrayList<>();
    private final Set<Visited> visited = new HashSet<>();
    private long visitedBytes;
    private List<Operation> longest = List.of();
    private Operation stuckAt;

    Search(String key, List<Operation> operations, Budget budget) {
        this.key = key;
        this.operations = operations;
        this.budget = budget;
    }

    /**
     * Runs the search for a linearization and returns the verdict.
     *
     * @param initialState the state of the register before all operations
     */
    Verdict run(Register first) {
        int answersLeft = link();
        Register state = first;
        LinearizedSet taken = new LinearizedSet(optionalWords);
        Event at = head.next;
        int branch = 0;
        boolean amongOptional = false;
        for (long steps = 0; answersLeft > 0; steps++) {
            String spent = spent(steps);
            if (spent != null) {
                return Verdict.unknown(key, spent);
            }
            if (at != null && at.call != null) {
                boolean eligible = at.call.ends() != amongOptional && follows(at, taken);
                List<Register> after = eligible ? state.step(at.call) : List.of();
                if (branch >= after.size()) {
                    at = at.next;
                    branch = 0;
                    continue;
                }
                LinearizedSet with = taken.with(at.id);
                Visited place = new Visited(with, after.get(branch));
                if (!visited.add(place)) {
                    branch++;
                    continue;
                }
                visitedBytes += place.bytes();
                choices.add(new Choice(at, state, taken, branch));
                state = after.get(branch);
                taken = with;
                answersLeft -= at.call.ends() ? 1 : 0;
                at.lift();
                at = head.next;
                branch = 0;
                amongOptional = false;
            } else if (!amongOptional) {
                amongOptional = true;
                at = head.next;
                branch = 0;
            } else {
                // Reached the response of an operation that is not linearized yet, so the last choice was wrong:
                // backtrack.
                remember(at);
                if (choices.isEmpty()) {
                    return violated();
                }
                Choice last = choices.remove(choices.size() - 1);
                at = last.event;
                at.unlift();
                state = last.state;
                taken = last.taken;
                answersLeft += at.call.ends() ? 1 : 0;
                branch = last.branch + 1;
                amongOptional = !at.call.ends();
            }
        }
        return Verdict.OK;
    }

    private boolean follows(Event event, LinearizedSet taken) {
        return writtenBefore[event.id] < 0 || taken.has(writtenBefore[event.id]);
    }

    /** Returns the reason for giving up if the search budget is exhausted, or null if the search may continue. */
    private String spent(long steps) {
        if (steps > budget.stepsMax()) {
            return "gave up '" + key + "' after " + budget.stepsMax() + " steps";
        }
        if (visitedBytes > budget.bytesMax()) {
            return "gave up '" + key + "' after " + visited.size() + " states, about " + (visitedBytes >> 20) + " MiB";
        }
        return steps % STEPS_PER_LOOK == 0 && budget.expired().getAsBoolean()
                ? "gave up '" + key + "', because its time limit had passed"
                : null;
    }

    /**
     * Builds the linked list of all invocations and responses in time order, and returns the number of operations that
     * must be linearized. At equal times invocations come first, so that such operations count as concurrent.
     */
    private int link() {
        number();
        orderByVersions();
        List<Event> events = new ArrayList<>();
        int answers = 0;
        for (int id = 0; id < byId.length; id++) {
            if (byId[id] != null) {
                Event call = new Event(id, byId[id]);
                call.end = new Event(id, null);
                events.add(call);
                events.add(call.end);
                answers += byId[id].ends() ? 1 : 0;
            }
        }
        events.sort(Comparator.comparingLong(this::timeOf).thenComparing(event -> event.call == null));
        Event last = head;
        for (Event event : events) {
            last.next = event;
            event.previous = last;
            last = event;
        }
        return answers;
    }

    private void number() {
        List<Operation> optional = new ArrayList<>();
        List<Operation> others = new ArrayList<>();
        operations.forEach(op -> (op.ends() ? others : optional).add(op));
        others.sort(Comparator.comparingLong(Operation::startNs));
        optionalWords = (optional.size() + 63) / 64;
        byId = new Operation[optionalWords * 64 + others.size()];
        for (int i = 0; i < optional.size(); i++) {
            byId[i] = optional.get(i);
        }
        for (int i = 0; i < others.size(); i++) {
            byId[optionalWords * 64 + i] = others.get(i);
        }
    }

    private void orderByVersions() {
        TreeMap<Long, Integer> writers = new TreeMap<>();
        for (int id = 0; id < byId.length; id++) {
            Operation op = byId[id];
            if (op != null && op.effective() && op.version() != Operation.NOT_TOLD) {
                writers.put(op.version(), id);
            }
        }
        writtenBefore = new int[byId.length];
        Arrays.fill(writtenBefore, -1);
        int before = -1;
        for (int id : writers.values()) {
            writtenBefore[id] = before;
            before = id;
        }
    }

    private long timeOf(Event event) {
        return event.call != null ? event.call.startNs() : byId[event.id].endNs();
    }

    private void remember(Event at) {
        if (at != null && (stuckAt == null || choices.size() > longest.size())) {
            stuckAt = byId[at.id];
            longest = new ArrayList<>();
            choices.forEach(choice -> longest.add(choice.event.call));
        }
    }

    private Verdict violated() {
        List<Operation> shown = new ArrayList<>(longest);
        shown.add(stuckAt);
        return Verdict.violated(key, reason(key, operations.size(), shown), shown);
    }

    /**
     * Formats the explanation of a violation that the search found.
     *
     * @param counterexample the longest partial linearization, followed by an operation that cannot extend it
     */
    static String reason(String key, int operations, List<Operation> shown) {
        int last = shown.size() - 1;
        String after = last == 0 ? "" : last == 1 ? "after the first, " : "after " + last + " of them, ";
        return "the " + operations + " operations on '" + key + "' fit in no order: " + after
                + "this answer is impossible: " + shown.get(last);
    }
}
