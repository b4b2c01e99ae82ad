package kvctl.node.kv;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A Bloom filter of the keys in one shard that have a TTL. A put needs the row that it replaces only if that row has a
 * TTL, so the filter saves most reads. It never misses such a key, and therefore has no effect on the replicated state
 * (HAZARDS R15).
 *
 * <p>It is a scalable Bloom filter: when a layer is full, further keys go to a new, larger layer.
 *
 * <p>The filter is not stored. After a restart or a migration, {@link KeyTable} fills it from the expiry index, a few keys
 * per put, and until then every key counts as a match.
 */
final class ExpiringKeyFilter {
    private static final Hasher64 HASHER = Hashing.komihash5_0();

    /** With four bits set per key, this many keys per word give less than 1% false positives per layer. */
    private static final int KEYS_PER_WORD = 4;

    private static final int BITS_PER_KEY = 4;
    private static final int BIT_INDEX_BITS = 6;
    private static final int FIRST_LAYER_WORDS = 16;
    private static final int GROWTH_FACTOR = 4;

    private final List<long[]> layers = new ArrayList<>(List.of(new long[FIRST_LAYER_WORDS]));
    private long totalWords = FIRST_LAYER_WORDS;
    private long keyCount;

    /** The number of keys that the expiry index held when the filter became complete. */
    private long initialKeyCount;

    /** The expiry index key at which filling continues, or null if the filter is complete. */
    private byte @Nullable [] nextIndexKey;

    /**
     * Creates an empty filter.
     *
     * @param firstIndexKey a lower bound on the shard's keys in the expiry index, or null if there are none
     */
    ExpiringKeyFilter(byte @Nullable [] firstIndexKey) {
        nextIndexKey = firstIndexKey;
    }

    /**
     * Adds the key that starts at {@code offset}.
     *
     * @param maxBytes the size beyond which the filter becomes less selective instead of growing
     */
    void add(byte[] bytes, int offset, long maxBytes) {
        long hash = HASHER.hashBytesToLong(bytes, offset, bytes.length - offset);
        // Renewals take no capacity. In an overfull filter, a match is too often false to indicate a renewal.
        if (keyCount <= capacity() && matches(hash)) {
            return;
        }
        long[] layer = layers.getLast();
        // A filter that has overflowed no longer grows, because its last layer would still match too many keys.
        if (keyCount++ == capacity()) {
            long words = Math.min((long) GROWTH_FACTOR * layer.length, maxBytes / Long.BYTES - totalWords);
            if (words >= layer.length) {
                layer = new long[(int) words];
                layers.add(layer);
                totalWords += words;
            }
        }
        layer[wordIndex(layer, hash)] |= mask(hash);
    }

    /** Returns false if the key that starts at {@code offset} certainly has no TTL. */
    boolean mayContain(byte[] bytes, int offset) {
        return nextIndexKey != null || matches(HASHER.hashBytesToLong(bytes, offset, bytes.length - offset));
    }

    private boolean matches(long hash) {
        long mask = mask(hash);
        for (long[] layer : layers) {
            if ((layer[wordIndex(layer, hash)] & mask) == mask) {
                return true;
            }
        }
        return false;
    }

    byte @Nullable [] nextIndexKey() {
        return nextIndexKey;
    }

    /** Records where filling continues, or with null that the filter is complete. */
    void setNextIndexKey(byte @Nullable [] indexKey) {
        nextIndexKey = indexKey;
        initialKeyCount = keyCount;
    }

    /** Returns whether the filter is overfull, and a new one may be more selective because keys have expired. */
    boolean isWorthReplacing() {
        return nextIndexKey == null && keyCount > 2 * Math.max(capacity(), initialKeyCount);
    }

    private long capacity() {
        return totalWords * KEYS_PER_WORD;
    }

    private static int wordIndex(long[] layer, long hash) {
        return (int) (((hash >>> Integer.SIZE) * layer.length) >>> Integer.SIZE);
    }

    private static long mask(long hash) {
        long mask = 0;
        for (int i = 0; i < BITS_PER_KEY; i++) {
            mask |= 1L << (hash >>> (i * BIT_INDEX_BITS));
        }
        return mask;
    }
}
