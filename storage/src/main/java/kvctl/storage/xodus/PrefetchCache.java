package kvctl.storage.xodus;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An LRU cache that passes records from the prefetch threads to the event loop. Its keys are addresses in the log, which
 * are never reused, so no entry can be outdated. Thread-safe.
 */
final class PrefetchCache {
    /** The part that is kept of a record whose value is too large or not needed. It usually includes the key. */
    static final int HEAD_BYTES = 128;

    private static final int ENTRY_OVERHEAD_BYTES = 112;
    private static final int MIN_RECORDS = 8;

    /** A record, or its first bytes. */
    record Entry(byte[] bytes, boolean isComplete) {
        long sizeBytes() {
            return (long) ENTRY_OVERHEAD_BYTES + bytes.length;
        }
    }

    private final long maxBytes;
    private Map<Long, Entry> entries = newLruMap();
    private volatile long sizeBytes;

    PrefetchCache(long maxBytes) {
        this.maxBytes = maxBytes;
    }

    private static Map<Long, Entry> newLruMap() {
        return new LinkedHashMap<>(MIN_RECORDS, 0.75f, true);
    }

    /** Returns the size of the largest complete record. A larger one is left to the operating system's cache. */
    long maxRecordBytes() {
        return maxBytes / MIN_RECORDS;
    }

    @Nullable
    Entry find(long address) {
        if (sizeBytes == 0) {
            return null;
        }
        synchronized (this) {
            return entries.get(address);
        }
    }

    synchronized void add(long address, Entry entry) {
        Entry replaced = entries.put(address, entry);
        long bytes = sizeBytes + entry.sizeBytes() - (replaced == null ? 0 : replaced.sizeBytes());
        for (Iterator<Entry> oldestFirst = entries.values().iterator(); bytes > maxBytes; oldestFirst.remove()) {
            bytes -= oldestFirst.next().sizeBytes();
        }
        sizeBytes = bytes;
    }

    long sizeBytes() {
        return sizeBytes;
    }

    synchronized void clear() {
        entries = newLruMap();
        sizeBytes = 0;
    }
}
