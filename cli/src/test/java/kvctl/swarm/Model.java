package kvctl.swarm;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import kvctl.protocol.Limits;
import org.jspecify.annotations.Nullable;

/** The expected contents of the store, against which every read is checked. This class is thread-safe. */
final class Model {
    /** An allowance for the bookkeeping that a node stores with each key. */
    static final int ROW_OVERHEAD_BYTES = 128;

    private final Map<String, KeyHistory> histories = new ConcurrentHashMap<>();
    private final AtomicInteger lastWriteId = new AtomicInteger();
    private final AtomicLong liveBytes = new AtomicLong();
    private final AtomicLong writtenBytes = new AtomicLong();
    private final AtomicLong acknowledgedBytes = new AtomicLong();
    private final Violations violations;

    Model(Violations violations) {
        this.violations = violations;
    }

    /** Registers a write before it is sent. */
    Write begin(String key, Write.Kind kind, int length, long ttlMs) {
        KeyHistory history = history(key);
        Write write = new Write(lastWriteId.incrementAndGet(), key, kind, length, ttlMs);
        synchronized (history) {
            long before = rowBytes(key, history.estimatedLength());
            history.begin(write);
            liveBytes.addAndGet(rowBytes(key, history.estimatedLength()) - before);
        }
        return write;
    }

    /** Records the outcome of a write. */
    void complete(Write write, Outcome outcome) {
        KeyHistory history = history(write.key);
        if (outcome.hadNoEffect()) {
            if (!history.refuse(write)) {
                report(write.key, "returned the " + write);
            }
            return;
        }
        // An append makes the node store the whole value again.
        int storedLength = write.kind == Write.Kind.APPEND ? history.estimatedLength() : 0;
        long bytes = rowBytes(write.key, Math.max(write.length, storedLength));
        writtenBytes.addAndGet(bytes);
        if (outcome == Outcome.OK) {
            acknowledgedBytes.addAndGet(bytes);
            history.acknowledge(write);
        }
    }

    /**
     * Checks a value that was read.
     *
     * @param ids the result of {@link Values#parse}
     */
    void checkValue(String key, long startNs, int @Nullable [] ids) {
        report(key, ids == null ? "returned a corrupt value" : history(key).checkRead(startNs, ids));
    }

    void checkAbsent(String key, long startNs) {
        report(key, history(key).checkRead(startNs, null));
    }

    /** Checks that the condition of a put or transaction may have had the result that the node reported. */
    void checkCondition(List<Write> writes, Condition condition, boolean wasMet) {
        boolean requiresPresence = condition == Condition.PRESENT;
        boolean isPossible = wasMet
                ? writes.stream().allMatch(write -> mayHaveFound(write, requiresPresence))
                : writes.stream().anyMatch(write -> mayHaveFound(write, !requiresPresence));
        if (!isPossible) {
            violations.add(
                    Property.MODEL, "the condition " + condition + " of the " + writes.get(0) + " was " + wasMet);
        }
    }

    private boolean mayHaveFound(Write write, boolean isPresent) {
        KeyHistory history = history(write.key);
        return isPresent ? history.mayHaveBeenPresent(write) : history.mayHaveBeenAbsent(write);
    }

    /** Returns whether the writes of one request and the values that they found may have exceeded a size limit. */
    boolean mayExceedSizeLimit(List<Write> writes) {
        long bytes = writes.stream()
                .mapToLong(write -> history(write.key).maxLengthFoundBy(write) + write.length)
                .sum();
        boolean isAppend = writes.stream().anyMatch(write -> write.kind == Write.Kind.APPEND);
        return bytes > (isAppend ? Limits.MAX_VALUE_BYTES : Limits.MAX_TXN_ACCESSED_BYTES);
    }

    /** Returns whether the model covers a key. The writers of the other keys check them themselves. */
    static boolean covers(String key) {
        return Stream.of(ChangeFeed.PREFIX, ShortJobs.PREFIX, BusyKey.PREFIX, IdempotentWriter.PREFIX)
                .noneMatch(key::startsWith);
    }

    /** Adds writes of small values to keys that the model does not cover to {@link #writtenBytes}. */
    void countUncoveredWrites(int count) {
        writtenBytes.addAndGet((long) count * ROW_OVERHEAD_BYTES);
        acknowledgedBytes.addAndGet((long) count * ROW_OVERHEAD_BYTES);
    }

    private void report(String key, @Nullable String problem) {
        if (problem != null) {
            String shortKey = key.substring(0, Math.min(key.length(), 20));
            violations.add(Property.MODEL, "a read of " + shortKey + " " + problem);
        }
    }

    Set<String> keys() {
        return histories.keySet();
    }

    /** Returns the approximate length of a key's value, or -1 if the key is probably absent. */
    int estimatedLength(String key) {
        return history(key).estimatedLength();
    }

    /** Returns the approximate size of all keys and values, including those that have expired. */
    long estimatedLiveBytes() {
        return liveBytes.get();
    }

    /** Returns the total size of the rows that the writes so far may have produced. */
    long writtenBytes() {
        return writtenBytes.get();
    }

    /** Returns the part of {@link #writtenBytes} that is known to have taken effect. */
    long acknowledgedBytes() {
        return acknowledgedBytes.get();
    }

    private KeyHistory history(String key) {
        return histories.computeIfAbsent(key, KeyHistory::new);
    }

    private static long rowBytes(String key, int valueLength) {
        return valueLength < 0 ? 0 : (long) key.length() + valueLength + ROW_OVERHEAD_BYTES;
    }
}
