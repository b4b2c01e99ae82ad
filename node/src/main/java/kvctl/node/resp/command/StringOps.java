package kvctl.node.resp.command;

import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.Arrays;

/** What commands read and write of a value: bytes, bits, and the number that it may be. A key that is not there has an empty one. */
final class StringOps {
    /** As many as Redis tells. */
    private static final int DECIMALS = 17;

    /** Digits before and behind the point, together: a few letters can mean a number of a million digits. */
    private static final int DIGITS_MAX = 400;

    private static final byte[] EMPTY = {};

    private StringOps() {}

    static byte[] bytes(byte[] value) {
        return value == null ? EMPTY : value;
    }

    /** From one place to another; negative ones count from the end, and what is before the beginning means the first byte. */
    static byte[] range(byte[] value, long first, long last) {
        int length = bytes(value).length;
        long from = Math.max(0, first < 0 ? length + first : first);
        long to = Math.min(length - 1L, Math.max(0, last < 0 ? length + last : last));
        return from > to || first < 0 && last < first ? EMPTY : Arrays.copyOfRange(value, (int) from, (int) to + 1);
    }

    /** @param at may be behind the end: zeros are put in between */
    static byte[] overwritten(byte[] value, int at, byte[] part) {
        byte[] after = Arrays.copyOf(bytes(value), Math.max(bytes(value).length, at + part.length));
        System.arraycopy(part, 0, after, at, part.length);
        return after;
    }

    /** @param at counts from the highest bit of the first byte */
    static int bit(byte[] value, long at) {
        long index = at >> 3;
        return index < bytes(value).length ? value[(int) index] >> (7 - (at & 7)) & 1 : 0;
    }

    static byte[] withBit(byte[] value, int at, boolean isOne) {
        int index = at >> 3;
        int mask = 1 << (7 - (at & 7));
        byte[] after = Arrays.copyOf(bytes(value), Math.max(bytes(value).length, index + 1));
        after[index] = (byte) (isOne ? after[index] | mask : after[index] & ~mask);
        return after;
    }

    /** Null if it is no number, or one of too many digits. */
    static BigDecimal decimal(String text) {
        if (text.length() > DIGITS_MAX) {
            return null;
        }
        try {
            BigDecimal number = new BigDecimal(text);
            return Math.abs((long) number.scale()) > DIGITS_MAX ? null : number;
        } catch (NumberFormatException e) {
            return null;
        }
    }

    static String text(BigDecimal number) {
        BigDecimal rounded = number.scale() > DECIMALS ? number.setScale(DECIMALS, RoundingMode.HALF_EVEN) : number;
        return rounded.stripTrailingZeros().toPlainString();
    }
}
