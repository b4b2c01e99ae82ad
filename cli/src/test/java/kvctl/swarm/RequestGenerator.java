package kvctl.swarm;

import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.protocol.Limits;

/** Generates the requests of one phase for all of its clients. This class is thread-safe. */
final class RequestGenerator {
    private static final int MAX_TRANSACTION_WRITES = 64;

    /** Leaves space for keys and JSON syntax within the limit on an HTTP body. */
    private static final int MAX_TRANSACTION_BYTES = Limits.MAX_VALUE_BYTES - (192 << 10);

    private final Scenario scenario;
    private final Phase phase;
    private final Model model;
    private final List<Operation> operations;
    private final AtomicInteger nextAscendingKey = new AtomicInteger();

    /** The size of the appends that have not completed. They may still take effect after a later delete of their key. */
    private final AtomicLong pendingAppendBytes = new AtomicLong();

    RequestGenerator(Scenario scenario, Phase phase, Model model) {
        this.scenario = scenario;
        this.phase = phase;
        this.model = model;
        this.operations = phase.operations().stream()
                .filter(operation -> operation != Operation.WATCH)
                .toList();
    }

    static int maxTransactionWrites(int valueBytes) {
        return Math.max(1, Math.min(MAX_TRANSACTION_WRITES, MAX_TRANSACTION_BYTES / (valueBytes + 1)));
    }

    /**
     * Returns the requests that one client pipelines. The writes come first, so that a node never has to send large
     * responses to a client that is still sending.
     */
    List<Request> nextBatch(SplittableRandom random) {
        return Stream.generate(() -> next(random))
                .limit(phase.clients().pipelineDepth())
                .sorted(Comparator.comparing(request -> request.writes.isEmpty()))
                .toList();
    }

    /** Returns a key of this phase or of an earlier one. */
    String randomKey(SplittableRandom random) {
        Phase.KeyRange keys = scenario.phases()
                .get(random.nextInt(scenario.phases().indexOf(phase) + 1))
                .keys();
        return scenario.keySpace().key(keys.first() + random.nextInt(keys.count()));
    }

    /** Records that a request from {@link #nextBatch} has completed. */
    void onCompleted(Request request) {
        if (request.operation == Operation.APPEND) {
            pendingAppendBytes.addAndGet(-request.writes.get(0).length);
        }
    }

    private synchronized Request next(SplittableRandom random) {
        Operation operation = operations.get(random.nextInt(operations.size()));
        int size = phase.valueSizes().get(random.nextInt(phase.valueSizes().size()));
        Phase.KeyRange keys = phase.keys();
        int offset = keys.isAscending() && operation.storesValue()
                ? nextAscendingOffset(operation == Operation.TRANSACTION ? maxTransactionWrites(size) : 1)
                : random.nextInt(keys.count());
        String key = scenario.keySpace().key(keys.first() + offset);
        boolean growsData = operation == Operation.APPEND || model.estimatedLength(key) < size;
        if (operation.storesValue() && growsData && isStoreFull()) {
            return Request.delete(model, randomKey(random));
        }
        return switch (operation) {
            case PUT -> putAll(operation, List.of(key), size, random);
            case TTL -> Request.write(model, operation, model.begin(key, Write.Kind.PUT, size, phase.ttlMs()));
            case APPEND -> append(key, Math.max(size, Values.HEADER_BYTES));
            case TRANSACTION ->
                size > MAX_TRANSACTION_BYTES
                        ? put(key, size)
                        : putAll(operation, transactionKeys(offset, size), size, random);
            case DELETE -> Request.delete(model, key);
            case GET, SCAN, WATCH -> Request.read(model, operation, key);
        };
    }

    /** Returns the first key of the next write. Consecutive writes of {@code keyCount} keys each do not overlap. */
    private int nextAscendingOffset(int keyCount) {
        int tags = scenario.keySpace().tags();
        int sequence = nextAscendingKey.getAndIncrement();
        return (int) (((long) (sequence / tags) * tags * keyCount + sequence % tags)
                % phase.keys().count());
    }

    /** Returns whether the data must not grow. A store in memory refuses all writes when it is full, as it should. */
    private boolean isStoreFull() {
        long pendingBytes = scenario.layout().isInMemory() ? pendingAppendBytes.get() : 0;
        return model.estimatedLiveBytes() + pendingBytes > scenario.layout().maxLiveBytes();
    }

    private Request put(String key, int size) {
        return Request.write(model, Operation.PUT, model.begin(key, Write.Kind.PUT, size, 0));
    }

    /** Returns an append, or a put that shortens the value if an append would exceed the maximum size. */
    private Request append(String key, int size) {
        int length = model.estimatedLength(key);
        if (length + size > Limits.MAX_VALUE_BYTES) {
            return put(key, Math.max(size, length / 4 * 3));
        }
        Write write = model.begin(key, Write.Kind.APPEND, size, 0);
        pendingAppendBytes.addAndGet(write.length);
        return Request.write(model, Operation.APPEND, write);
    }

    /** Returns the key at {@code offset} and the following keys with the same hash tag. */
    private List<String> transactionKeys(int offset, int size) {
        KeySpace keySpace = scenario.keySpace();
        return IntStream.iterate(
                        phase.keys().first() + offset,
                        index -> index < phase.keys().end(),
                        index -> index + keySpace.tags())
                .limit(maxTransactionWrites(size))
                .mapToObj(keySpace::key)
                .toList();
    }

    private Request putAll(Operation operation, List<String> keys, int size, SplittableRandom random) {
        Condition condition = pickCondition(operation, keys, size, random);
        List<Write> writes = keys.stream()
                .map(key -> model.begin(key, Write.Kind.PUT, size, 0))
                .toList();
        return new Request(model, operation, keys.get(0), writes, condition);
    }

    /**
     * Picks a condition that is probably true in three of four cases. A write that shortens a value gets none, because
     * the model would underestimate the live data if the condition were false.
     */
    private Condition pickCondition(Operation operation, List<String> keys, int size, SplittableRandom random) {
        if (!phase.hasConditions()
                || random.nextBoolean()
                || keys.stream().anyMatch(key -> model.estimatedLength(key) > size)) {
            return Condition.NONE;
        }
        if (operation == Operation.TRANSACTION && phase.clients().protocol() == Protocol.RESP) {
            return Condition.ABSENT; // MSETNX has no counterpart for keys that exist.
        }
        boolean isProbablyPresent = model.estimatedLength(keys.get(0)) >= 0;
        return isProbablyPresent == (random.nextInt(4) > 0) ? Condition.PRESENT : Condition.ABSENT;
    }
}
