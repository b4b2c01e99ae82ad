package kvctl.check;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.LongSupplier;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Programs;
import kvctl.client.Result;

/**
 * Records a history of the operations sent through it, timed by a single monotonic clock. Thread-safe.
 *
 * <p>After an unknown outcome, the caller must retire the process and continue under a new process id. It should also
 * stop using a key after about eight writes with unknown outcomes, because each one can double the search space.
 */
public final class Recorder {
    private final LongSupplier clockNs;
    private final List<Operation> operations = new ArrayList<>();

    /** The invocations that are still waiting for a response, keyed by a unique id. */
    private final Map<Long, Call> inFlight = new LinkedHashMap<>();

    private long lastInvocationId;

    /**
     * Creates a recorder with an empty history.
     *
     * @param clockNs a monotonic clock in nanoseconds, shared by all clients that use this recorder
     */
    public Recorder(LongSupplier clockNs) {
        this.clockNs = clockNs;
    }

    /**
     * Reads a key through the client, and records the invocation and its outcome.
     *
     * @param process the id of the logical client, which must have no other operation in flight
     * @return a future that completes once the outcome has been recorded, with the client's result or its {@link
     *     KvException}
     */
    public CompletableFuture<Result> get(KvClient client, int process, byte[] key) {
        PendingInvocation invocation = recordInvocation(Call.get(process, toLatin1String(key), clockNs.getAsLong()));
        return recordWhenComplete(invocation, client.getAsync(key));
    }

    /**
     * Writes a key through the client, and records the invocation and its outcome. A write that only the leader has
     * acknowledged is recorded with an unknown outcome, because it may still be lost.
     *
     * @param process the id of the logical client, which must have no other operation in flight
     * @return a future that completes once the outcome has been recorded, with the client's result or its {@link
     *     KvException}
     */
    public CompletableFuture<Result> put(KvClient client, int process, byte[] key, byte[] value) {
        PendingInvocation invocation =
                recordInvocation(Call.put(process, toLatin1String(key), toLatin1String(value), clockNs.getAsLong()));
        return recordWhenComplete(invocation, client.putAsync(key, value));
    }

    /**
     * Appends to a key through the client, and records the invocation and its outcome. A write that only the leader has
     * acknowledged is recorded with an unknown outcome, because it may still be lost.
     *
     * @param process the id of the logical client, which must have no other operation in flight
     * @return a future that completes once the outcome has been recorded, with the client's result or its {@link
     *     KvException}
     */
    public CompletableFuture<Result> append(KvClient client, int process, byte[] key, byte[] value) {
        PendingInvocation invocation =
                recordInvocation(Call.append(process, toLatin1String(key), toLatin1String(value), clockNs.getAsLong()));
        return recordWhenComplete(invocation, client.appendAsync(key, value));
    }

    /**
     * Deletes a key unconditionally through the client, and records the invocation and its outcome.
     *
     * @param process the id of the logical client, which must have no other operation in flight
     * @return a future that completes once the outcome has been recorded, with the client's result or its {@link
     *     KvException}
     */
    public CompletableFuture<Result> delete(KvClient client, int process, byte[] key) {
        PendingInvocation invocation = recordInvocation(Call.delete(process, toLatin1String(key), clockNs.getAsLong()));
        return recordWhenComplete(invocation, client.deleteAsync(key));
    }

    /**
     * Performs a compare-and-set through the client, and records the invocation and its outcome.
     *
     * @param process the id of the logical client, which must have no other operation in flight
     * @param expected the version that the key must have, or 0 if the key must not exist
     * @return a future that completes once the outcome has been recorded, with the client's result or its {@link
     *     KvException}
     */
    public CompletableFuture<Result> cas(KvClient client, int process, byte[] key, long expected, byte[] value) {
        PendingInvocation invocation = recordInvocation(
                Call.cas(process, toLatin1String(key), expected, toLatin1String(value), clockNs.getAsLong()));
        return recordWhenComplete(invocation, client.casAsync(key, expected, value));
    }

    /**
     * Sends and records a CAS that expects a value rather than a version, for clusters whose nodes run a user's
     * external program.
     *
     * @param process the id of the logical client, which must have no other operation in flight
     * @param expected the value that the key must have
     * @return a future that completes once the outcome has been recorded, with the client's result or its {@link
     *     KvException}
     */
    public CompletableFuture<Result> casValue(KvClient client, int process, byte[] key, byte[] expected, byte[] value) {
        PendingInvocation invocation = recordInvocation(Call.casValue(
                process, toLatin1String(key), toLatin1String(expected), toLatin1String(value), clockNs.getAsLong()));
        return recordWhenComplete(invocation, Programs.cas(client, key, expected, value));
    }

    /**
     * Returns a snapshot of all operations invoked so far. Operations that are still in flight are included with an
     * unknown outcome, because other clients may already have observed their effects.
     */
    public synchronized History history() {
        List<Operation> all = new ArrayList<>(operations);
        inFlight.values().forEach(call -> all.add(call.unknown()));
        return new History(List.copyOf(all));
    }

    private record PendingInvocation(long id, Call call) {}

    private synchronized PendingInvocation recordInvocation(Call call) {
        inFlight.put(++lastInvocationId, call);
        return new PendingInvocation(lastInvocationId, call);
    }

    private synchronized void recordCompletion(PendingInvocation invocation, Operation operation) {
        inFlight.remove(invocation.id());
        operations.add(operation);
    }

    private CompletableFuture<Result> recordWhenComplete(
            PendingInvocation invocation, CompletableFuture<Result> future) {
        return future.handle((result, thrown) -> {
            long endNs = clockNs.getAsLong();
            if (thrown == null) {
                recordCompletion(invocation, toOperation(invocation.call(), result, endNs));
                return result;
            }
            KvException failure = KvClient.failure(thrown);
            boolean unknown = failure.outcome() == KvException.Outcome.UNKNOWN;
            recordCompletion(
                    invocation,
                    unknown ? invocation.call().unknown() : invocation.call().failed(endNs));
            throw new CompletionException(failure);
        });
    }

    private static Operation toOperation(Call call, Result result, long endNs) {
        if (result.mayBeLost()) {
            // A write that is only on the leader's disk may be lost, so it can take effect later or never.
            return call.unknown();
        }
        // A user's external program, run in place of kvctl's store, reports no versions, only whether the key exists.
        boolean hasVersion =
                result.done() ? result.version() != 0 : result.version() == 0 || call.expectedValue() == null;
        long version = hasVersion ? result.version() : Operation.NOT_TOLD;
        Operation operation = call.kind() == Operation.Kind.GET
                ? call.read(endNs, result.value() == null ? null : toLatin1String(result.value()), version)
                : result.done() ? call.written(endNs, version) : call.unchanged(endNs, version);
        return operation.at(result.groupId(), result.index());
    }

    private static String toLatin1String(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }
}
