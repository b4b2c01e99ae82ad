package org.teavm.classlib.java.lang.invoke;

import java.nio.ByteOrder;
import org.teavm.interop.Rename;

/**
 * A {@link java.lang.invoke.VarHandle} for the browser build, which supports only views of byte arrays. A call to a
 * {@code VarHandle} has the signature of its arguments and its cast, so this class has one method for each signature in
 * use.
 */
public final class TVarHandle {
    private final int elementBytes;
    private final boolean isBigEndian;

    public TVarHandle(Class<?> arrayType, ByteOrder order) {
        elementBytes =
                arrayType == long[].class ? Long.BYTES : arrayType == int[].class ? Integer.BYTES : Character.BYTES;
        isBigEndian = order.equals(ByteOrder.BIG_ENDIAN);
    }

    @Rename("get")
    public char getChar(byte[] bytes, int offset) {
        return (char) read(bytes, offset, Character.BYTES);
    }

    @Rename("get")
    public int getInt(byte[] bytes, int offset) {
        return read(bytes, offset, Integer.BYTES);
    }

    @Rename("get")
    public long getLong(byte[] bytes, int offset) {
        int high = read(bytes, offset + (isBigEndian ? 0 : Integer.BYTES), Integer.BYTES);
        int low = read(bytes, offset + (isBigEndian ? Integer.BYTES : 0), Integer.BYTES);
        return (long) high << Integer.SIZE | low & 0xffffffffL;
    }

    public void set(byte[] bytes, int offset, char value) {
        set(bytes, offset, (int) value);
    }

    public void set(byte[] bytes, int offset, int value) {
        if (elementBytes == Long.BYTES) {
            set(bytes, offset, (long) value);
        } else {
            write(bytes, offset, elementBytes, value);
        }
    }

    public void set(byte[] bytes, int offset, long value) {
        write(bytes, offset + (isBigEndian ? 0 : Integer.BYTES), Integer.BYTES, (int) (value >> Integer.SIZE));
        write(bytes, offset + (isBigEndian ? Integer.BYTES : 0), Integer.BYTES, (int) value);
    }

    private int read(byte[] bytes, int offset, int count) {
        int value = 0;
        for (int i = 0; i < count; i++) {
            value = value << Byte.SIZE | bytes[offset + (isBigEndian ? i : count - 1 - i)] & 0xff;
        }
        return value;
    }

    private void write(byte[] bytes, int offset, int count, int value) {
        for (int i = 0; i < count; i++) {
            bytes[offset + (isBigEndian ? count - 1 - i : i)] = (byte) (value >> i * Byte.SIZE);
        }
    }
}
