package kvctl.storage;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.zip.CRC32C;
import kvctl.storage.common.StorageException;

/**
 * The wire format of a snapshot chunk. A chunk starts with a u32 CRC32C of the chunk number and the remaining bytes,
 * followed by records:
 * <ul>
 * <li>table: type 1, u16 name length, name
 * <li>row: type 2, u32 key length, u32 value length, key, value
 * <li>end: type 3, u64 row count, u64 lastIncludedIndex, u64 lastIncludedTerm
 * </ul>
 *
 * <p>A chunk contains only complete records and names the table of its first row, so the receiver can store it without
 * waiting for the next chunk (HAZARDS S10).
 */
final class SnapshotChunk {
    private static final byte RECORD_TABLE = 1;
    private static final byte RECORD_ROW = 2;
    private static final byte RECORD_END = 3;

    private SnapshotChunk() {}

    /** Receives the decoded records of a snapshot chunk. */
    interface SnapshotRecordListener {
        void onTableStart(String name);

        void onRow(byte[] key, byte[] value);

        void onSnapshotEnd(long rowCount, long lastIncludedIndex, long lastIncludedTerm);
    }

    /**
     * Verifies the checksum of a snapshot chunk.
     *
     * @throws StorageException if the chunk is corrupt or does not have the expected number
     */
    static void verify(long chunkNumber, byte[] chunk) {
        if (chunk.length < 4 || ByteBuffer.wrap(chunk).getInt() != computeCrc(chunkNumber, chunk, chunk.length)) {
            throw new StorageException("chunk " + chunkNumber + " of a received snapshot is corrupt");
        }
    }

    /** Decodes a verified chunk and passes its records to the listener. */
    static void decode(long chunkNumber, byte[] chunk, SnapshotRecordListener listener) {
        ByteBuffer in = ByteBuffer.wrap(chunk, 4, chunk.length - 4);
        try {
            while (in.hasRemaining()) {
                switch (in.get()) {
                    case RECORD_TABLE ->
                        listener.onTableStart(new String(readBytes(in, in.getShort()), StandardCharsets.UTF_8));
                    case RECORD_ROW -> decodeRow(in, listener);
                    case RECORD_END -> listener.onSnapshotEnd(in.getLong(), in.getLong(), in.getLong());
                    default ->
                        throw new StorageException("chunk " + chunkNumber + " of a snapshot has an unknown record");
                }
            }
        } catch (BufferUnderflowException e) {
            throw new StorageException("chunk " + chunkNumber + " of a received snapshot is truncated", e);
        }
    }

    private static void decodeRow(ByteBuffer in, SnapshotRecordListener listener) {
        int keyLength = in.getInt();
        int valueLength = in.getInt();
        listener.onRow(readBytes(in, keyLength), readBytes(in, valueLength));
    }

    private static byte[] readBytes(ByteBuffer in, int length) {
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] result = new byte[length];
        in.get(result);
        return result;
    }

    private static int computeCrc(long chunkNumber, byte[] chunk, int length) {
        CRC32C crc = new CRC32C();
        crc.update(ByteBuffer.allocate(8).putLong(0, chunkNumber));
        crc.update(chunk, 4, length - 4);
        return (int) crc.getValue();
    }

    /** Encodes the chunks of one snapshot in sequence. */
    static final class ChunkWriter {
        private static final int INITIAL_BUFFER_BYTES = 64 << 10;

        /** A buffer that a large row has grown beyond this size is not kept for the next chunk. */
        private static final int MAX_RETAINED_BUFFER_BYTES = 512 << 10;

        private ByteBuffer out = ByteBuffer.allocate(INITIAL_BUFFER_BYTES);
        private long chunkNumber;

        void startChunk() {
            out.clear().position(4);
        }

        int size() {
            return out.position();
        }

        void writeTableName(String name) {
            byte[] bytes = name.getBytes(StandardCharsets.UTF_8);
            ensureCapacity(3 + bytes.length);
            out.put(RECORD_TABLE).putShort((short) bytes.length).put(bytes);
        }

        void writeRow(byte[] key, byte[] value) {
            ensureCapacity(9 + key.length + value.length);
            out.put(RECORD_ROW).putInt(key.length).putInt(value.length).put(key).put(value);
        }

        void writeEndRecord(long rowCount, long index, long term) {
            ensureCapacity(25);
            out.put(RECORD_END).putLong(rowCount).putLong(index).putLong(term);
        }

        byte[] finishChunk() {
            byte[] chunk = Arrays.copyOf(out.array(), out.position());
            ByteBuffer.wrap(chunk).putInt(0, computeCrc(chunkNumber, chunk, chunk.length));
            chunkNumber++;
            if (out.capacity() > MAX_RETAINED_BUFFER_BYTES) {
                out = ByteBuffer.allocate(INITIAL_BUFFER_BYTES);
            }
            return chunk;
        }

        private void ensureCapacity(int bytes) {
            if (out.remaining() < bytes) {
                int capacity = Math.max(out.capacity() * 2, out.position() + bytes);
                out = ByteBuffer.allocate(capacity).put(out.flip());
            }
        }
    }
}
