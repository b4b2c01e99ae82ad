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

    private static final int LEAST = 1 << 10;
    private static final int PLACE_BYTES = Long.BYTES + Integer.BYTES;

    /** The associativity of the cache: the number of consecutive slots in which a row can be stored. */
    private static final int WAYS = 4;

    /** The hash has a random seed, so that clients cannot choose colliding keys. */
    private static final Hasher64 HASHER = Hashing.komihash5_0(new SecureRandom().nextLong());

    private final int most;

    /** The hash of table and key in each slot, or 0 if the slot is free. */
    private long[] hashes = new long[LEAST + WAYS];

    private int[] lengths = new int[LEAST + WAYS];
    private int used;

    /** Creates a cache that can grow to about {@code maxBytes} of memory. */
    RowSizeCache(long bytes) {
        most = (int) Math.max(LEAST, Long.highestOneBit(bytes / PLACE_BYTES));
    }

    /** Returns a nonzero 64-bit hash of the table and key. Accidental collisions are negligible. */
    static long hash(String table, byte[] key) {
        long hash = HASHER.hashBytesToLong(key) ^ Long.rotateLeft(HASHER.hashCharsToLong(table), 1);
        return hash == 0 ? 1 : hash;
    }

    /** Returns the cached value length of the row, or {@link #UNKNOWN} on a cache miss. */
    int get(long hash) {
        int place = place(hash);
        return place < 0 ? UNKNOWN : lengths[place];
    }

    /** Updates the value length of a changed row, if the row is cached. */
    void change(long hash, int length) {
        int place = place(hash);
        if (place >= 0) {
            lengths[place] = length;
        }
    }

    /** Caches the value length of a row after a cache miss. */
    void learn(long hash, int length) {
        if (used > capacity() / 2 && capacity() < most) {
            grow();
        }
        put(hash, length);
    }

    private int capacity() {
        return hashes.length - WAYS;
    }

    private int first(long hash) {
        return (int) (hash & capacity() - 1);
    }

    private int place(long hash) {
        int first = first(hash);
        for (int place = first; place < first + WAYS; place++) {
            if (hashes[place] == hash) {
                return place;
            }
        }
        return -1;
    }

    /** Stores an entry in a free slot, or evicts an arbitrary entry if all candidate slots are in use. */
    private void put(long hash, int length) {
        int first = first(hash);
        int place = first + (int) (hash >>> Long.SIZE - 2);
        for (int each = first; each < first + WAYS; each++) {
            if (hashes[each] == 0) {
                place = each;
                used++;
                break;
            }
        }
        hashes[place] = hash;
        lengths[place] = length;
    }

    private void grow() {
        long[] oldHashes = hashes;
        int[] oldLengths = lengths;
        hashes = new long[2 * capacity() + WAYS];
        lengths = new int[hashes.length];
        used = 0;
        for (int place = 0; place < oldHashes.length; place++) {
            if (oldHashes[place] != 0) {
                put(oldHashes[place], oldLengths[place]);
            }
        }
    }
}
