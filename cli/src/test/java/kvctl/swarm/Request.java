package kvctl.swarm;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One request of a client, independent of the protocol. It reports its result to the model. */
final class Request {
    final Operation operation;
    final String key;
    final List<Write> writes;
    final Condition condition;
    final long startNs = System.nanoTime();
    private final Model model;
    private volatile long sentNs = startNs;
    private volatile long endNs;
    private volatile @Nullable Outcome outcome;
    private volatile String error = "";

    Request(Model model, Operation operation, String key, List<Write> writes) {
        this(model, operation, key, writes, Condition.NONE);
    }

    Request(Model model, Operation operation, String key, List<Write> writes, Condition condition) {
        this.model = model;
        this.condition = condition;
        this.operation = operation;
        this.key = key;
        this.writes = writes;
    }

    static Request read(Model model, Operation operation, String key) {
        return new Request(model, operation, key, List.of());
    }

    static Request write(Model model, Operation operation, Write write) {
        return new Request(model, operation, write.key, List.of(write));
    }

    static Request smallPut(Model model, String key) {
        return write(model, Operation.PUT, model.begin(key, Write.Kind.PUT, 100, 0));
    }

    static Request delete(Model model, String key) {
        return write(model, Operation.DELETE, model.begin(key, Write.Kind.DELETE, 0, 0));
    }

    /** Restarts the measurement of the waiting time, for a request that was queued in the test. */
    void markSent() {
        sentNs = System.nanoTime();
    }

    void checkValue(int @Nullable [] ids) {
        model.checkValue(key, startNs, ids);
    }

    void checkAbsent() {
        model.checkAbsent(key, startNs);
    }

    /** Records the outcome, unless the request already has one. */
    void complete(Outcome result, String message) {
        if (outcome == null) {
            endNs = System.nanoTime();
            error = message;
            if (condition != Condition.NONE && result.wasServed()) {
                model.checkCondition(writes, condition, result == Outcome.OK);
            }
            writes.forEach(write -> model.complete(write, result));
            outcome = result;
        }
    }

    @Nullable
    Outcome outcome() {
        return outcome;
    }

    Duration waitingTime() {
        return Duration.ofNanos(endNs - sentNs);
    }

    long endNs() {
        return endNs;
    }

    @Override
    public String toString() {
        return operation + " of "
                + writes.stream().mapToLong(write -> write.length).sum() + " bytes ended as " + outcome + " after "
                + waitingTime().toMillis() + " ms: " + error.substring(0, Math.min(error.length(), 200));
    }
}
