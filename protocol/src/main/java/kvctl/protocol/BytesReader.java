package kvctl.protocol;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Decodes the values that {@link BytesWriter} encodes, from a range of a byte array. For any input, a method either
 * returns a value or throws {@link ProtocolException}, and it never allocates more memory than the remaining input
 * justifies. Each value has exactly one valid encoding, so an overlong varint is rejected. Not thread-safe.
 */
public final class BytesReader {
    private final byte[] bytes;
    private final int limit;
    private int position;

    public BytesReader(byte[] bytes) {
        this(bytes, 0, bytes.length);
    }

    /**
     * Creates a reader of {@code bytes[from..limit)}. The array is not copied and must not be modified while it is
     * being read.
     */
    public BytesReader(byte[] bytes, int from, int limit) {
        if (from < 0 || limit < from || limit > bytes.length) {
            throw new IllegalArgumentException("invalid range: " + from + ".." + limit + " of " + bytes.length);
        }
        this.bytes = bytes;
        this.position = from;
        this.limit = limit;
    }

    public int remaining() {
        return limit - position;
    }

    /** Checks that all input has been consumed, and throws if there are trailing bytes after the last field. */
    public void end() throws ProtocolException {
        if (position != limit) {
            throw new ProtocolException((limit - position) + " trailing bytes at the end of a message");
        }
    }

    public int u8() throws ProtocolException {
        requireBytes(1);
        return bytes[position++] & 0xff;
    }

    public boolean bool() throws ProtocolException {
        int value = u8();
        if (value > 1) {
            throw new ProtocolException("invalid boolean value: " + value);
        }
        return value == 1;
    }

    public int u32() throws ProtocolException {
        requireBytes(4);
        int value = ByteBuffer.wrap(bytes, position, 4).getInt();
        position += 4;
        return value;
    }

    public long u64() throws ProtocolException {
        requireBytes(8);
        long value = ByteBuffer.wrap(bytes, position, 8).getLong();
        position += 8;
        return value;
    }

    public long varint() throws ProtocolException {
        long value = 0;
        for (int shift = 0; ; shift += 7) {
            int next = u8();
            value |= (long) (next & 0x7f) << shift;
            if (next < 0x80) {
                if (next == 0 && shift > 0 || shift == 63 && next > 1) {
                    throw new ProtocolException("a varint has an overlong encoding");
                }
                return value;
            }
            if (shift == 63) {
                throw new ProtocolException("a varint has more than 64 bits");
            }
        }
    }

    /** Reads a varint and checks that it is between 0 and {@code max}, inclusive. */
    public int varint(int max) throws ProtocolException {
        long value = varint();
        if (value < 0 || value > max) {
            throw new ProtocolException("number " + value + " is not between 0 and " + max);
        }
        return (int) value;
    }

    /**
     * Reads the length of a list as a varint, and checks that the remaining input can hold that many items of at least
     * {@code itemMinBytes} bytes each.
     */
    public int count(int itemMinBytes) throws ProtocolException {
        long value = varint();
        if (value < 0 || value > remaining() / itemMinBytes) {
            throw new ProtocolException(
                    Long.toUnsignedString(value) + " items announced, " + remaining() + " bytes left");
        }
        return (int) value;
    }

    /** Decodes one item of a list. */
    interface ItemReader<T> {
        T read(BytesReader in) throws ProtocolException;
    }

    /**
     * Reads a list, encoded as a varint count followed by the items. Each item occupies at least {@code itemMinBytes}
     * bytes.
     */
    <T> List<T> readList(int itemMinBytes, ItemReader<T> itemReader) throws ProtocolException {
        return readList(itemMinBytes, Integer.MAX_VALUE, itemReader);
    }

    /**
     * Reads a list, encoded as a varint count followed by the items, and rejects it if it has more than
     * {@code maxCount} items.
     */
    <T> List<T> readList(int itemMinBytes, int maxCount, ItemReader<T> itemReader) throws ProtocolException {
        int count = count(itemMinBytes);
        if (count > maxCount) {
            throw new ProtocolException(count + " items announced; " + maxCount + " is the limit");
        }
        List<T> items = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            items.add(itemReader.read(this));
        }
        return items;
    }

    /** Reads a varint that must fit into a non-negative {@code int}. */
    int varintAsInt() throws ProtocolException {
        return varint(Integer.MAX_VALUE);
    }

    /** Reads a byte string that is prefixed with its length as a varint, and returns a copy of it. */
    public byte[] bytes() throws ProtocolException {
        int length = count(1);
        position += length;
        return Arrays.copyOfRange(bytes, position - length, position);
    }

    /** Skips a byte string like {@link #bytes}, and returns a reader of it that shares this reader's array. */
    public BytesReader slice() throws ProtocolException {
        int length = count(1);
        position += length;
        return new BytesReader(bytes, position - length, position);
    }

    /** Reads exactly {@code length} bytes, with no length prefix, and returns a copy of them. */
    public byte[] raw(int length) throws ProtocolException {
        requireBytes(length);
        position += length;
        return Arrays.copyOfRange(bytes, position - length, position);
    }

    /** Reads a UTF-8 string that is prefixed with its length in bytes as a varint. */
    public String string() throws ProtocolException {
        int length = count(1);
        position += length;
        try {
            return StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes, position - length, length))
                    .toString();
        } catch (CharacterCodingException e) {
            throw new ProtocolException("a string is not valid UTF-8");
        }
    }

    /** Appends the unread bytes to {@code out} without advancing this reader. */
    void copyRemainingTo(BytesWriter out) {
        out.raw(bytes, position, limit - position);
    }

    private void requireBytes(int length) throws ProtocolException {
        if (length < 0 || limit - position < length) {
            throw new ProtocolException("a message ends " + (length - (limit - position)) + " bytes too early");
        }
    }
}
