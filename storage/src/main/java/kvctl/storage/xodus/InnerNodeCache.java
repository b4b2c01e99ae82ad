package kvctl.storage.xodus;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;

/**
 * Caches the records of inner Patricia nodes by their address in the log, which is never reused. The nodes on a path
 * lie on different pages, each among kilobytes of values, so a page cache of the same size would hold a hundredth as
 * many.
 *
 * <p>The records are copied into a ring buffer, which overwrites the oldest ones. A record that is read shortly before
 * that is appended again. The buffer starts small and grows to its limit. Not thread-safe.
 */
final class InnerNodeCache {
    static final int NOT_FOUND = -1;

    /** The size of a node with 256 children and no value. */
    static final int MAX_RECORD_BYTES = SizeScale.scale(2 << 10);

    /** An entry consists of the record's address, its length and its bytes. */
    private static final int HEADER_BYTES = Long.BYTES + Short.BYTES;

    private static final int INITIAL_RING_BYTES = SizeScale.scale(64 << 10);
    private static final int RING_BYTES_PER_SLOT = 32;
    private static final int SLOTS_PER_BUCKET = 4;
    private static final long HASH_MULTIPLIER = 0x9E3779B97F4A7C15L;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());
    private static final VarHandle SHORT = MethodHandles.byteArrayViewVarHandle(short[].class, ByteOrder.nativeOrder());

    private final int maxRingBytes;
    private byte[] ring;

    /** A set-associative index of the entries' positions. A slot is free if its entry has been overwritten. */
    private long[] slots;

    /** Some bits of the hash of each slot's address, so that a lookup reads the ring only for a likely match. */
    private byte[] tags;

    /** The position of the next entry. Positions only grow, and an entry's offset is its position modulo the size. */
    private long end;

    /** Creates a cache whose entries and index take about {@code maxBytes} at most. */
    InnerNodeCache(long maxBytes) {
        long ringBytes = maxBytes * RING_BYTES_PER_SLOT / (RING_BYTES_PER_SLOT + Long.BYTES + 1);
        maxRingBytes = (int) Math.max(INITIAL_RING_BYTES, ringBytes);
        allocate(INITIAL_RING_BYTES);
    }

    private void allocate(int ringBytes) {
        ring = new byte[ringBytes];
        slots = new long[ringBytes / RING_BYTES_PER_SLOT];
        tags = new byte[slots.length];
        end = 2L * ringBytes; // Makes the position 0 of the empty slots count as overwritten.
    }

    /** Returns the array that the offsets refer to. They and the array are valid until the next lookup or insertion. */
    byte[] array() {
        return ring;
    }

    /** Returns the offset of the record with the given address, or {@link #NOT_FOUND}. */
    int find(long address) {
        int bucket = bucketOf(address);
        for (int slot = bucket; slot < bucket + SLOTS_PER_BUCKET; slot++) {
            if (tags[slot] != tagOf(address)) {
                continue;
            }
            long age = end - slots[slot];
            int entry = (int) (slots[slot] % ring.length);
            if (age <= ring.length && (long) LONG.get(ring, entry) == address) {
                int offset = entry + HEADER_BYTES;
                boolean isAboutToBeOverwritten = ring.length == maxRingBytes && age > ring.length / 4 * 3L;
                return isAboutToBeOverwritten ? append(slot, address, ring, offset, lengthAt(offset)) : offset;
            }
        }
        return NOT_FOUND;
    }

    /** Returns the length of the record at an offset that {@link #find} has returned. */
    int lengthAt(int offset) {
        return (short) SHORT.get(ring, offset - Short.BYTES);
    }

    /** Adds a record of at most {@link #MAX_RECORD_BYTES} that is not in the cache. */
    void add(long address, byte[] record) {
        if (ring.length < maxRingBytes && end + HEADER_BYTES + record.length > 3L * ring.length) {
            allocate((int) Math.min(maxRingBytes, 4L * ring.length));
        }
        int bucket = bucketOf(address);
        int oldest = bucket;
        for (int slot = bucket + 1; slot < bucket + SLOTS_PER_BUCKET; slot++) {
            oldest = slots[slot] < slots[oldest] ? slot : oldest;
        }
        append(oldest, address, record, 0, record.length);
    }

    private int append(int slot, long address, byte[] source, int sourceOffset, int length) {
        int entry = (int) (end % ring.length);
        if (entry + HEADER_BYTES + length > ring.length) {
            end += ring.length - entry;
            entry = 0;
        }
        // If the source is the ring itself, the two ranges may overlap, which arraycopy allows.
        System.arraycopy(source, sourceOffset, ring, entry + HEADER_BYTES, length);
        LONG.set(ring, entry, address);
        SHORT.set(ring, entry + Long.BYTES, (short) length);
        slots[slot] = end;
        tags[slot] = tagOf(address);
        end += HEADER_BYTES + length;
        return entry + HEADER_BYTES;
    }

    private static byte tagOf(long address) {
        return (byte) (address * HASH_MULTIPLIER >>> Integer.SIZE);
    }

    private int bucketOf(long address) {
        long hash = address * HASH_MULTIPLIER >>> Integer.SIZE;
        return (int) (hash * (slots.length / SLOTS_PER_BUCKET) >>> Integer.SIZE) * SLOTS_PER_BUCKET;
    }
}
