package kvctl.storage;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import java.security.SecureRandom;

/**
 * How long rows are that were lately asked for: whoever replaces one and only counts its bytes needs no look into the engine, which
 * takes longer than all the rest of a write. What does not fit any more is forgotten, and asked for again. Whether a row is there, for
 * anything but such a count, is for the engine to say.
 */
final class RowSizeCache {
    static final int UNKNOWN = Integer.MIN_VALUE;

    private static final int LEAST = 1 << 10;
    private static final int PLACE_BYTES = Long.BYTES + Integer.BYTES;

    /** Places in which a row may be: those that follow its first one. */
    private static final int WAYS = 4;

    /** The hash has a secret, or clients could choose keys that have the same one. */
    private static final Hasher64 HASHER = Hashing.komihash5_0(new SecureRandom().nextLong());

    private final int most;

    /** The hash of table and key for each place; 0 if the place is free. */
    private long[] hashes = new long[LEAST + WAYS];

    private int[] lengths = new int[LEAST + WAYS];
    private int used;

    /** @param bytes that it may grow to */
    RowSizeCache(long bytes) {
        most = (int) Math.max(LEAST, Long.highestOneBit(bytes / PLACE_BYTES));
    }

    /** Two rows with the same one don't come about by chance. */
    static long hash(String table, byte[] key) {
        long hash = HASHER.hashBytesToLong(key) ^ Long.rotateLeft(HASHER.hashCharsToLong(table), 1);
        return hash == 0 ? 1 : hash;
    }

    /** @return {@link #UNKNOWN} if it was not asked for lately */
    int get(long hash) {
        int place = place(hash);
        return place < 0 ? UNKNOWN : lengths[place];
    }

    /** The row has changed. */
    void change(long hash, int length) {
        int place = place(hash);
        if (place >= 0) {
            lengths[place] = length;
        }
    }

    /** What the engine said of a row that is unknown. */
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

    /** Takes a free place, or that of any row. */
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
