package kvctl.storage.memtable;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.platform.SystemRandom;
import kvctl.storage.common.DeferredValue;
import kvctl.storage.engine.Tombstone;
import org.jspecify.annotations.Nullable;

/**
 * A hash map from a table and a key to a value or a {@link Tombstone#VALUE}. It copies the rows into a few large arrays, so
 * the garbage collector's work does not depend on their number. A row is identified by its address in these arrays,
 * which stays valid until {@link #clear}. Rows are never removed individually.
 *
 * <p>Several threads may read a map that is no longer modified.
 */
final class RowMap {

    static final int NO_ROW = -1;

    /** Longer values are not copied: the map keeps a reference to the caller's array. */
    private static final int MAX_COPIED_VALUE_BYTES = 4 << 10;

    // The offsets of the fields in a row's header. The key follows the header.
    private static final int TABLE_ID = 0;
    private static final int KEY_LENGTH = 4;
    private static final int VALUE_LENGTH = 8;
    private static final int VALUE_ADDRESS = 12;
    private static final int VALUE_CAPACITY = 16;
    private static final int HEADER_BYTES = 20;

    /** The capacity of a row whose value address is an index into {@link #largeValues}. */
    private static final int BY_REFERENCE = -1;

    /** The memory of a row's hash slots and of the owner's references to it. */
    private static final int INDEX_BYTES_PER_ROW = 24;

    /** The first chunk is small, because an open snapshot may retain a map with only a few rows. */
    private static final int FIRST_CHUNK_BYTES = 1 << 10;

    private static final int OFFSET_BITS = Integer.numberOfTrailingZeros(ChunkPool.CHUNK_BYTES);
    private static final int INITIAL_SLOTS = 16;
    private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.nativeOrder());

    /** The hash has a random seed, so that clients cannot choose colliding keys. It affects no result. */
    private static final Hasher64 HASHER = Hashing.komihash5_0(SystemRandom.nextLong());

    private final ChunkPool pool;
    private final List<byte[]> chunks = new ArrayList<>(List.of(new byte[FIRST_CHUNK_BYTES]));
    private final List<DeferredValue> largeValues = new ArrayList<>();
    private final List<String> tableNames = new ArrayList<>();
    private final Map<String, Integer> tableIds = new HashMap<>();

    /** The hash table, with linear probing. A slot holds a row's hash and its address plus one, or 0 if it is free. */
    private long[] slots = new long[INITIAL_SLOTS];

    private int rowCount;
    private int lastChunkUsedBytes;
    private long sizeBytes;

    private record BuiltValue(byte[] bytes) implements DeferredValue {
        @Override
        public int length() {
            return bytes.length;
        }
    }

    RowMap(ChunkPool pool) {
        this.pool = pool;
    }

    /** Returns the hash of a row, which is the same for all maps. */
    static int hash(String table, byte[] key) {
        return (int) HASHER.hashBytesToLong(key) ^ table.hashCode();
    }

    /** Returns the address of a row, or {@link #NO_ROW}. */
    int find(String table, byte[] key, int hash) {
        int mask = slots.length - 1;
        for (int i = hash & mask; slots[i] != 0; i = (i + 1) & mask) {
            int row = (int) slots[i] - 1;
            if ((int) (slots[i] >> Integer.SIZE) == hash
                    && compareKeyTo(row, key) == 0
                    && tableNames.get(readField(row, TABLE_ID)).equals(table)) {
                return row;
            }
        }
        return NO_ROW;
    }

    /** Adds a row that the map does not contain yet, and returns its address. */
    int add(String table, byte[] key, int hash, byte[] value) {
        int keyEnd = HEADER_BYTES + key.length;
        int capacity = value.length <= MAX_COPIED_VALUE_BYTES && keyEnd + value.length <= ChunkPool.CHUNK_BYTES
                ? value.length
                : 0;
        int row = allocate(keyEnd + capacity);
        writeField(row, TABLE_ID, tableIdOf(table));
        writeField(row, KEY_LENGTH, key.length);
        writeField(row, VALUE_ADDRESS, capacity == 0 ? row : row + keyEnd);
        writeField(row, VALUE_CAPACITY, capacity);
        System.arraycopy(key, 0, chunkOf(row), offsetOf(row) + HEADER_BYTES, key.length);
        setValue(row, value);
        if (++rowCount > slots.length / 2) {
            growHashTable();
        }
        insertSlot(((long) hash << Integer.SIZE) | (row + 1));
        sizeBytes += INDEX_BYTES_PER_ROW;
        return row;
    }

    /** Replaces the value of a row, in place if it fits. */
    void setValue(int row, byte[] value) {
        int capacity = readField(row, VALUE_CAPACITY);
        if (capacity == BY_REFERENCE || value.length > MAX_COPIED_VALUE_BYTES) {
            setReference(row, new BuiltValue(value));
        } else {
            if (value.length > capacity) {
                writeField(row, VALUE_ADDRESS, allocate(value.length));
                writeField(row, VALUE_CAPACITY, value.length);
            }
            int address = readField(row, VALUE_ADDRESS);
            System.arraycopy(value, 0, chunkOf(address), offsetOf(address), value.length);
        }
        writeField(row, VALUE_LENGTH, value == Tombstone.VALUE ? -1 : value.length);
    }

    /** Replaces the value of a row if the map contains it, without building the value. */
    void replaceIfPresent(String table, byte[] key, int hash, DeferredValue value) {
        int row = find(table, key, hash);
        if (row != NO_ROW) {
            setReference(row, value);
            writeField(row, VALUE_LENGTH, value.length());
        }
    }

    private void setReference(int row, DeferredValue value) {
        if (readField(row, VALUE_CAPACITY) == BY_REFERENCE) {
            sizeBytes -= largeValues.set(readField(row, VALUE_ADDRESS), value).length();
        } else {
            writeField(row, VALUE_ADDRESS, largeValues.size());
            writeField(row, VALUE_CAPACITY, BY_REFERENCE);
            largeValues.add(value);
        }
        sizeBytes += value.length();
    }

    /** Returns the value of a row without building it, or null if the row is missing or its value was copied. */
    @Nullable
    DeferredValue findReference(String table, byte[] key) {
        int row = find(table, key, hash(table, key));
        return row != NO_ROW && readField(row, VALUE_CAPACITY) == BY_REFERENCE
                ? largeValues.get(readField(row, VALUE_ADDRESS))
                : null;
    }

    byte[] key(int row) {
        int start = offsetOf(row) + HEADER_BYTES;
        return Arrays.copyOfRange(chunkOf(row), start, start + readField(row, KEY_LENGTH));
    }

    /** Returns the value of a row, which may be a tombstone. The array is not affected by later changes. */
    byte[] value(int row) {
        int length = valueLength(row);
        int address = readField(row, VALUE_ADDRESS);
        if (length < 0) {
            return Tombstone.VALUE;
        }
        return readField(row, VALUE_CAPACITY) == BY_REFERENCE
                ? largeValues.get(address).bytes()
                : Arrays.copyOfRange(chunkOf(address), offsetOf(address), offsetOf(address) + length);
    }

    /** Returns the length of a row's value, or -1 for a tombstone. */
    int valueLength(int row) {
        return readField(row, VALUE_LENGTH);
    }

    /** Compares the key of a row with {@code key} in unsigned byte order. */
    int compareKeyTo(int row, byte[] key) {
        int start = offsetOf(row) + HEADER_BYTES;
        return Arrays.compareUnsigned(chunkOf(row), start, start + readField(row, KEY_LENGTH), key, 0, key.length);
    }

    boolean isEmpty() {
        return rowCount == 0;
    }

    /** Returns the approximate memory usage in bytes. */
    long sizeBytes() {
        return sizeBytes;
    }

    /** Removes all rows and returns their memory to the pool. The hash table keeps its size. */
    void clear() {
        while (chunks.size() > 1) {
            byte[] chunk = chunks.removeLast();
            if (chunk.length == ChunkPool.CHUNK_BYTES) {
                pool.release(chunk);
            }
        }
        largeValues.clear();
        tableNames.clear();
        tableIds.clear();
        Arrays.fill(slots, 0);
        rowCount = 0;
        lastChunkUsedBytes = 0;
        sizeBytes = 0;
    }

    private int tableIdOf(String table) {
        Integer id = tableIds.get(table);
        if (id == null) {
            id = tableNames.size();
            tableIds.put(table, id);
            tableNames.add(table);
        }
        return id;
    }

    /** Returns the address of {@code bytes} unused bytes within one chunk. */
    private int allocate(int bytes) {
        int remainingBytes = chunks.getLast().length - lastChunkUsedBytes;
        if (bytes > remainingBytes) {
            chunks.add(bytes > ChunkPool.CHUNK_BYTES ? new byte[bytes] : pool.take());
            lastChunkUsedBytes = 0;
            sizeBytes += remainingBytes;
        }
        int address = ((chunks.size() - 1) << OFFSET_BITS) | lastChunkUsedBytes;
        lastChunkUsedBytes += bytes;
        sizeBytes += bytes;
        return address;
    }

    private void insertSlot(long slot) {
        int mask = slots.length - 1;
        int i = (int) (slot >> Integer.SIZE) & mask;
        while (slots[i] != 0) {
            i = (i + 1) & mask;
        }
        slots[i] = slot;
    }

    private void growHashTable() {
        long[] old = slots;
        slots = new long[2 * old.length];
        for (long slot : old) {
            if (slot != 0) {
                insertSlot(slot);
            }
        }
    }

    private byte[] chunkOf(int address) {
        return chunks.get(address >>> OFFSET_BITS);
    }

    private static int offsetOf(int address) {
        return address & (ChunkPool.CHUNK_BYTES - 1);
    }

    private int readField(int row, int field) {
        return (int) INT.get(chunkOf(row), offsetOf(row) + field);
    }

    private void writeField(int row, int field, int value) {
        INT.set(chunkOf(row), offsetOf(row) + field, value);
    }
}
