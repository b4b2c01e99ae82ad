package kvctl.storage;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import java.security.SecureRandom;

/**
 * A cache of the value lengths of recently queried rows. A write that needs only the size of the row that it replaces
 * can then skip the engine lookup, which takes longer than the rest of the write. When the cache is full, entries are
 * evicted and looked up again on demand. The cache is only for size accounting and must not be used to decide whether a
 * row exists.
 */
final class RowSizeCache {
    static final int UNKNOWN = Integer.MIN_VALUE;

    private static final int MIN_CAPACITY = 1 << 10;
    private static final int SLOT_BYTES = Long.BYTES + Integer.BYTES;

    /** The associativity of the cache: the number of consecutive slots in which a row can be stored. */
    private static final int ASSOCIATIVITY = 4;

    /** The hash has a random seed, so that clients cannot choose colliding keys. */
    private static final Hasher64 HASHER = Hashing.komihash5_0(new SecureRandom().nextLong());

    private final int maxCapacity;

    /** The hash of the table name and key stored in each cache slot, or 0 if the slot is free. */
    private long[] hashes = new long[MIN_CAPACITY + ASSOCIATIVITY];

    private int[] lengths = new int[MIN_CAPACITY + ASSOCIATIVITY];
    private int usedSlots;

    /** Creates a cache that can grow to about {@code maxBytes} of memory. */
    RowSizeCache(long maxBytes) {
        maxCapacity = (int) Math.max(MIN_CAPACITY, Long.highestOneBit(maxBytes / SLOT_BYTES));
    }

    /** Returns a nonzero 64-bit hash of the table and key. Accidental collisions are negligible. */
    static long hash(String table, byte[] key) {
        long hash = HASHER.hashBytesToLong(key) ^ Long.rotateLeft(HASHER.hashCharsToLong(table), 1);
        return hash == 0 ? 1 : hash;
    }

    /** Returns the cached value length of the row, or {@link #UNKNOWN} on a cache miss. */
    int get(long hash) {
        int slot = findSlot(hash);
        return slot < 0 ? UNKNOWN : lengths[slot];
    }

    /** Updates the value length of a changed row, if the row is cached. */
    void updateIfPresent(long hash, int length) {
        int slot = findSlot(hash);
        if (slot >= 0) {
            lengths[slot] = length;
        }
    }

    /** Caches the value length of a row after a cache miss. */
    void insert(long hash, int length) {
        if (usedSlots > capacity() / 2 && capacity() < maxCapacity) {
            grow();
        }
        putEvictingIfFull(hash, length);
    }

    private int capacity() {
        return hashes.length - ASSOCIATIVITY;
    }

    private int firstCandidateSlot(long hash) {
        return (int) (hash & capacity() - 1);
    }

    private int findSlot(long hash) {
        int first = firstCandidateSlot(hash);
        for (int slot = first; slot < first + ASSOCIATIVITY; slot++) {
            if (hashes[slot] == hash) {
                return slot;
            }
        }
        return -1;
    }

    /** Stores an entry in a free slot, or evicts an arbitrary entry if all candidate slots are in use. */
    private void putEvictingIfFull(long hash, int length) {
        int first = firstCandidateSlot(hash);
        int slot = first + (int) (hash >>> Long.SIZE - 2);
        for (int each = first; each < first + ASSOCIATIVITY; each++) {
            if (hashes[each] == 0) {
                slot = each;
                usedSlots++;
                break;
            }
        }
        hashes[slot] = hash;
        lengths[slot] = length;
    }

    private void grow() {
        long[] oldHashes = hashes;
        int[] oldLengths = lengths;
        hashes = new long[2 * capacity() + ASSOCIATIVITY];
        lengths = new int[hashes.length];
        usedSlots = 0;
        for (int slot = 0; slot < oldHashes.length; slot++) {
            if (oldHashes[slot] != 0) {
                putEvictingIfFull(oldHashes[slot], oldLengths[slot]);
            }
        }
    }
}
