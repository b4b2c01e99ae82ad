package kvctl.node.kv;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import org.jspecify.annotations.Nullable;

/**
 * A Bloom filter of the keys in one shard that have a TTL. A put needs the row that it replaces only if that row has a
 * TTL, so the filter saves most reads. It never misses such a key, and therefore has no effect on the replicated state
 * (HAZARDS R15).
 *
 * <p>The filter is not stored. {@link KeyTable} fills it from the expiry index, a few keys per put, and until then every
 * key counts as a match.
 */
final class ExpiringKeyFilter {
    private static final Hasher64 HASHER = Hashing.komihash5_0();

    /** With four bits set per key, this many keys per word give about 3% false positives. */
    private static final int KEYS_PER_WORD = 8;

    private static final int BITS_PER_KEY = 4;
    private static final int BIT_INDEX_BITS = 6;
    private static final int MIN_WORDS = 16;

    /** The limit on the size, which keeps the filters of 1,024 shards within 16 MiB even if all of them are full. */
    private static final int MAX_WORDS = 2048;

    private final long[] words;
    private long keyCount;

    /** The number of keys that the expiry index held when the filter became complete. */
    private long initialKeyCount;

    /** The expiry index key at which filling continues, or null if the filter is complete. */
    private byte @Nullable [] nextIndexKey;

    /**
     * Creates an empty filter.
     *
     * @param firstIndexKey a lower bound on the shard's keys in the expiry index
     */
    ExpiringKeyFilter(long expectedKeys, byte[] firstIndexKey) {
        words = new long[(int) Math.max(MIN_WORDS, Math.min(MAX_WORDS, 2 * expectedKeys / KEYS_PER_WORD))];
        nextIndexKey = firstIndexKey;
    }

    /** Adds the key that starts at {@code offset}. */
    void add(byte[] bytes, int offset) {
        long hash = HASHER.hashBytesToLong(bytes, offset, bytes.length - offset);
        words[wordIndex(hash)] |= mask(hash);
        keyCount++;
    }

    /** Returns false if the key that starts at {@code offset} certainly has no TTL. */
    boolean mayContain(byte[] bytes, int offset) {
        long hash = HASHER.hashBytesToLong(bytes, offset, bytes.length - offset);
        return nextIndexKey != null || (words[wordIndex(hash)] & mask(hash)) == mask(hash);
    }

    byte @Nullable [] nextIndexKey() {
        return nextIndexKey;
    }

    /** Records where filling continues, or with null that the filter is complete. */
    void setNextIndexKey(byte @Nullable [] indexKey) {
        nextIndexKey = indexKey;
        initialKeyCount = keyCount;
    }

    /**
     * Returns whether a new filter would be considerably more selective, because it could be larger or because many of
     * the keys in this one may have expired.
     */
    boolean isWorthReplacing() {
        return nextIndexKey == null
                && keyCount > (long) words.length * KEYS_PER_WORD
                && (keyCount > 2L * initialKeyCount || words.length < MAX_WORDS);
    }

    /** Returns the number of keys to expect in a replacement. */
    long initialKeyCount() {
        return initialKeyCount;
    }

    private int wordIndex(long hash) {
        return (int) (((hash >>> Integer.SIZE) * words.length) >>> Integer.SIZE);
    }

    private static long mask(long hash) {
        long mask = 0;
        for (int i = 0; i < BITS_PER_KEY; i++) {
            mask |= 1L << (hash >>> (i * BIT_INDEX_BITS));
        }
        return mask;
    }
}
