package org.teavm.classlib.java.util.zip;

import java.nio.ByteBuffer;

/**
 * An implementation of {@link java.util.zip.CRC32C} for the browser build. TeaVM's class library does not include that
 * class, and the TeaVM compiler looks for a substitute under this package and class name.
 */
public final class TCRC32C {
    /** The CRC-32C (Castagnoli) polynomial in bit-reversed form. */
    private static final int POLYNOMIAL = 0x82f63b78;

    private static final int[] TABLE = new int[256];

    static {
        for (int i = 0; i < TABLE.length; i++) {
            int crc = i;
            for (int bit = 0; bit < Byte.SIZE; bit++) {
                crc = (crc & 1) == 0 ? crc >>> 1 : crc >>> 1 ^ POLYNOMIAL;
            }
            TABLE[i] = crc;
        }
    }

    private int crc = -1;

    public void reset() {
        crc = -1;
    }

    public void update(byte[] bytes) {
        update(bytes, 0, bytes.length);
    }

    public void update(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        update(bytes);
    }

    public void update(byte[] bytes, int offset, int length) {
        for (int i = offset; i < offset + length; i++) {
            crc = crc >>> Byte.SIZE ^ TABLE[(crc ^ bytes[i]) & 0xff];
        }
    }

    public long getValue() {
        return ~crc & 0xffffffffL;
    }
}
