package kvctl.check;

import java.util.Arrays;

/**
 * An immutable bit set of the ids of the operations that a search has already linearized. Ids from
 * {@code optionalWords * 64} upward are linearized roughly in ascending order, so the leading 64-bit words of that
 * range that are completely set are only counted, not stored. The size of a set therefore depends on the concurrency,
 * not on the length of the history.
 */
final class LinearizedOperationSet {
    private final int optionalWords;
    private final int fullWords;
    private final long[] words;
    private final int hash;

    /**
     * Creates an empty set of linearized operations.
     *
     * @param optionalWords the number of 64-bit words reserved for operations that may never be linearized; these
     *     operations have the lowest ids
     */
    LinearizedOperationSet(int optionalWords) {
        this(optionalWords, 0, new long[optionalWords]);
    }

    private LinearizedOperationSet(int optionalWords, int fullWords, long[] words) {
        this.optionalWords = optionalWords;
        this.fullWords = fullWords;
        this.words = words;
        this.hash = 31 * fullWords + Arrays.hashCode(words);
    }

    boolean contains(int id) {
        int word = id >>> 6;
        if (word >= optionalWords) {
            if (word - optionalWords < fullWords) {
                return true;
            }
            word -= fullWords;
        }
        return word < words.length && (words[word] & 1L << id) != 0;
    }

    LinearizedOperationSet withOperation(int id) {
        int word = id >>> 6;
        if (word >= optionalWords) {
            word -= fullWords;
        }
        long[] copy = Arrays.copyOf(words, Math.max(words.length, word + 1));
        copy[word] |= 1L << id;
        int filled = 0;
        while (optionalWords + filled < copy.length && copy[optionalWords + filled] == -1L) {
            filled++;
        }
        if (filled == 0) {
            return new LinearizedOperationSet(optionalWords, fullWords, copy);
        }
        long[] compacted = new long[copy.length - filled];
        System.arraycopy(copy, 0, compacted, 0, optionalWords);
        System.arraycopy(copy, optionalWords + filled, compacted, optionalWords, compacted.length - optionalWords);
        return new LinearizedOperationSet(optionalWords, fullWords + filled, compacted);
    }

    int sizeBytes() {
        return words.length * Long.BYTES;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof LinearizedOperationSet that
                && fullWords == that.fullWords
                && hash == that.hash
                && Arrays.equals(words, that.words);
    }

    @Override
    public int hashCode() {
        return hash;
    }
}
