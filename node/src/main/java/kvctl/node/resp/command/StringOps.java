package kvctl.node.resp.command;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Operations on Redis string values, viewed as bytes, bits or decimal numbers. The value of a missing key (null) is
 * treated as empty.
 */
final class StringOps {
    /** The number of decimal places in a formatted number, as in Redis. */
    private static final int MAX_DECIMAL_PLACES = 17;

    /**
     * Limit on the length and scale of a decimal number, because a short text with an exponent can denote a number with
     * a million digits.
     */
    private static final int MAX_DIGITS = 400;

    private static final byte[] EMPTY = {};

    private StringOps() {}

    static byte[] nullToEmpty(byte @Nullable [] value) {
        return value == null ? EMPTY : value;
    }

    /**
     * Returns the bytes from offset {@code first} to {@code last}, inclusive. Negative offsets count from the end, and
     * an offset before the start is clamped to the first byte.
     */
    static byte[] getRange(byte[] value, long first, long last) {
        int length = nullToEmpty(value).length;
        long from = Math.max(0, first < 0 ? length + first : first);
        long to = Math.min(length - 1L, Math.max(0, last < 0 ? length + last : last));
        return from > to || first < 0 && last < first ? EMPTY : Arrays.copyOfRange(value, (int) from, (int) to + 1);
    }

    /**
     * Returns a copy of the value with {@code part} written at {@code offset}.
     *
     * @param offset may be past the end of the value, in which case the gap is filled with zeros
     */
    static byte[] withRangeOverwritten(byte[] value, int offset, byte[] part) {
        byte[] result = Arrays.copyOf(nullToEmpty(value), Math.max(nullToEmpty(value).length, offset + part.length));
        System.arraycopy(part, 0, result, offset, part.length);
        return result;
    }

    /**
     * Returns one bit of the value, or 0 if the offset is past its end.
     *
     * @param offset the bit offset, counted from the most significant bit of the first byte
     */
    static int getBit(byte[] value, long offset) {
        long index = offset >> 3;
        return index < nullToEmpty(value).length ? value[(int) index] >> (7 - (offset & 7)) & 1 : 0;
    }

    static byte[] withBit(byte[] value, int offset, boolean isOne) {
        int index = offset >> 3;
        int mask = 1 << (7 - (offset & 7));
        byte[] result = Arrays.copyOf(nullToEmpty(value), Math.max(nullToEmpty(value).length, index + 1));
        result[index] = (byte) (isOne ? result[index] | mask : result[index] & ~mask);
        return result;
    }

    /** Parses a decimal number. Returns null if the text is not a number or has too many digits. */
    static @Nullable BigDecimal parseDecimal(String text) {
        if (text.length() > MAX_DIGITS) {
            return null;
        }
        try {
            BigDecimal number = new BigDecimal(text);
            return Math.abs((long) number.scale()) > MAX_DIGITS ? null : number;
        } catch (NumberFormatException e) {
            return null;
        }
    }

    static String formatDecimal(BigDecimal number) {
        BigDecimal rounded = number.scale() > MAX_DECIMAL_PLACES
                ? number.setScale(MAX_DECIMAL_PLACES, RoundingMode.HALF_EVEN)
                : number;
        return rounded.stripTrailingZeros().toPlainString();
    }
}
