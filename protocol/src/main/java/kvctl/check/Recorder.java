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
    private final Map<Long, Call> underWay = new LinkedHashMap<>();

    private long calls;

    /**
     * Creates a recorder with an empty history.
     *
     * @param clockNs a monotonic clock in nanoseconds, shared by all clients that use this recorder
     */
    public Recorder(LongSupplier clockNs) {
        this.clockNs = clockNs;
    }

    public CompletableFuture<Result> get(KvClient client, int process, byte[] key) {
        Begun begun = begin(Call.get(process, text(key), clockNs.getAsLong()));
        return record(begun, client.getAsync(key));
    }

    public CompletableFuture<Result> put(KvClient client, int process, byte[] key, byte[] value) {
        Begun begun = begin(Call.put(process, text(key), text(value), clockNs.getAsLong()));
        return record(begun, client.putAsync(key, value));
    }

    public CompletableFuture<Result> append(KvClient client, int process, byte[] key, byte[] value) {
        Begun begun = begin(Call.append(process, text(key), text(value), clockNs.getAsLong()));
        return record(begun, client.appendAsync(key, value));
    }

    public CompletableFuture<Result> delete(KvClient client, int process, byte[] key) {
        Begun begun = begin(Call.delete(process, text(key), clockNs.getAsLong()));
        return record(begun, client.deleteAsync(key));
    }

    public CompletableFuture<Result> cas(KvClient client, int process, byte[] key, long expected, byte[] value) {
        Begun begun = begin(Call.cas(process, text(key), expected, text(value), clockNs.getAsLong()));
        return record(begun, client.casAsync(key, expected, value));
    }

    /**
     * Sends and records a CAS that expects a value rather than a version, for clusters that run an external program.
     */
    public CompletableFuture<Result> casValue(KvClient client, int process, byte[] key, byte[] expected, byte[] value) {
        Begun begun = begin(Call.casValue(process, text(key), text(expected), text(value), clockNs.getAsLong()));
        return record(begun, Programs.cas(client, key, expected, value));
    }

    /**
     * Returns a snapshot of all operations invoked so far. Operations that are still in flight are included with an
     * unknown outcome, because other clients may already have observed their effects.
     */
    public synchronized History history() {
        List<Operation> all = new ArrayList<>(operations);
        underWay.values().forEach(call -> all.add(call.unknown()));
        return new History(List.copyOf(all));
    }

    private record Begun(long number, Call call) {}

    private synchronized Begun begin(Call call) {
        underWay.put(++calls, call);
        return new Begun(calls, call);
    }

    private synchronized void end(Begun begun, Operation operation) {
        underWay.remove(begun.number());
        operations.add(operation);
    }

    private CompletableFuture<Result> record(Begun begun, CompletableFuture<Result> future) {
        return future.handle((result, thrown) -> {
            long endNs = clockNs.getAsLong();
            if (thrown == null) {
                end(begun, answered(begun.call(), result, endNs));
                return result;
            }
            KvException failure = KvClient.failure(thrown);
            boolean unknown = failure.outcome() == KvException.Outcome.UNKNOWN;
            end(begun, unknown ? begun.call().unknown() : begun.call().failed(endNs));
            throw new CompletionException(failure);
        });
    }

    private static Operation answered(Call call, Result result, long endNs) {
        if (result.mayBeLost()) {
            return call.unknown(); // A write that may still be lost can take effect at any later time, or never.
        }
        // External programs have no versions; they report only whether the key exists.
        boolean isTold = result.done() ? result.version() != 0 : result.version() == 0 || call.expectedValue() == null;
        long version = isTold ? result.version() : Operation.NOT_TOLD;
        Operation operation = call.kind() == Operation.Kind.GET
                ? call.read(endNs, result.value() == null ? null : text(result.value()), version)
                : result.done() ? call.written(endNs, version) : call.unchanged(endNs, version);
        return operation.at(result.groupId(), result.index());
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }
}
