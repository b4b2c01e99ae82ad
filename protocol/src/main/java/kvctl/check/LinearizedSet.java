package kvctl.check;

import java.util.Arrays;

/**
 * An immutable bit set of the ids of the operations that a search has already linearized. Ids from
 * {@code optionalWords * 64} upward are linearized roughly in ascending order, so the leading 64-bit words of that
 * range that are completely set are only counted, not stored. The size of a set therefore depends on the concurrency,
 * not on the length of the history.
 */
final class LinearizedSet {
    private final int optional;
    private final int full;
    private final long[] words;
    private final int hash;

    /**
     * Creates an empty set of linearized operations.
     *
     * @param optionalWords the number of 64-bit words reserved for operations that may never be linearized; these
     *     operations have the lowest ids
     */
    LinearizedSet(int optional) {
        this(optional, 0, new long[optional]);
    }

    private LinearizedSet(int optional, int full, long[] words) {
        this.optional = optional;
        this.full = full;
        this.words = words;
        this.hash = 31 * full + Arrays.hashCode(words);
    }

    boolean has(int id) {
        int word = id >>> 6;
        if (word >= optional) {
            if (word - optional < full) {
                return true;
            }
            word -= full;
        }
        return word < words.length && (words[word] & 1L << id) != 0;
    }

    LinearizedSet with(int id) {
        int word = id >>> 6;
        if (word >= optional) {
            word -= full;
        }
        long[] copy = Arrays.copyOf(words, Math.max(words.length, word + 1));
        copy[word] |= 1L << id;
        int filled = 0;
        while (optional + filled < copy.length && copy[optional + filled] == -1L) {
            filled++;
        }
        if (filled == 0) {
            return new LinearizedSet(optional, full, copy);
        }
        long[] rest = new long[copy.length - filled];
        System.arraycopy(copy, 0, rest, 0, optional);
        System.arraycopy(copy, optional + filled, rest, optional, rest.length - optional);
        return new LinearizedSet(optional, full + filled, rest);
    }

    int bytes() {
        return words.length * Long.BYTES;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof LinearizedSet taken
                && full == taken.full
                && hash == taken.hash
                && Arrays.equals(words, taken.words);
    }

    @Override
    public int hashCode() {
        return hash;
    }
}
