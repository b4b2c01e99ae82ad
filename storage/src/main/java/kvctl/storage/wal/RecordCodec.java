package kvctl.storage.wal;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.zip.CRC32C;
import kvctl.raft.Entry;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the storage's internal rows. Numbers are big-endian, so that keys sort in numeric order. Every
 * record starts with a CRC32C that also covers its key, so a record found under the wrong key is detected as corrupt
 * (HAZARDS D5). Not thread-safe.
 */
public final class RecordCodec {
    /** The key of the node's identity in {@code StorageEngine.META_TABLE}. */
    public static final byte[] IDENTITY_KEY = {0};

    /** The types of a group's two rows in that table, for {@link #encodeGroupKey}. */
    public static final byte GROUP_ROW = 1;

    public static final byte APPLIED_ROW = 2;

    /** The size of the header that precedes the command in an encoded log entry: CRC32C, kind and term. */
    static final int ENTRY_HEADER_BYTES = 13;

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

    private final CRC32C crc = new CRC32C();
    private final byte[] scratch = new byte[8];

    public static byte[] encodeLogIndexKey(long index) {
        byte[] key = new byte[8];
        LONG.set(key, 0, index);
        return key;
    }

    public static long decodeLogIndexKey(byte[] indexKey) {
        return (long) LONG.get(indexKey, 0);
    }

    /** Encodes a log entry as the value of a table row. */
    public byte[] encodeEntry(Entry entry) {
        byte[] value = new byte[ENTRY_HEADER_BYTES + entry.command().length];
        value[4] = (byte) entry.kind().code();
        LONG.set(value, 5, entry.term());
        System.arraycopy(entry.command(), 0, value, ENTRY_HEADER_BYTES, entry.command().length);
        INT.set(value, 0, computeCrc(entry.index(), value, 4));
        return value;
    }

    /**
     * Decodes a log entry from the value of a table row. Format 3 stored its logs in the same encoding.
     *
     * @return the entry, or null if the record is corrupt
     */
    @Nullable
    public Entry decodeEntry(long index, byte[] value) {
        if (value.length < ENTRY_HEADER_BYTES || (int) INT.get(value, 0) != computeCrc(index, value, 4)) {
            return null;
        }
        Entry.EntryKind kind = Entry.EntryKind.fromCode(value[4]);
        return new Entry(
                index, (long) LONG.get(value, 5), kind, Arrays.copyOfRange(value, ENTRY_HEADER_BYTES, value.length));
    }

    /** Returns the key of a group's metadata row of the given type. */
    public static byte[] encodeGroupKey(byte rowType, int groupId) {
        byte[] key = new byte[5];
        key[0] = rowType;
        INT.set(key, 1, groupId);
        return key;
    }

    public static int decodeGroupId(byte[] groupKey) {
        return (int) INT.get(groupKey, 1);
    }

    /**
     * Encodes numbers as a record. The CRC32C also covers {@code ownerId}, the id of the group that the numbers
     * describe.
     */
    public byte[] encodeLongs(long ownerId, long... numbers) {
        byte[] value = new byte[4 + 8 * numbers.length];
        for (int i = 0; i < numbers.length; i++) {
            LONG.set(value, 4 + 8 * i, numbers[i]);
        }
        INT.set(value, 0, computeCrc(ownerId, value, 4));
        return value;
    }

    /** Decodes a record of {@code count} numbers. Returns null if the record is corrupt. */
    public long @Nullable [] decodeLongs(long ownerId, int count, byte[] value) {
        if (value.length != 4 + 8 * count || (int) INT.get(value, 0) != computeCrc(ownerId, value, 4)) {
            return null;
        }
        long[] numbers = new long[count];
        for (int i = 0; i < count; i++) {
            numbers[i] = (long) LONG.get(value, 4 + 8 * i);
        }
        return numbers;
    }

    /** Encodes a byte array as a record by prepending a CRC32C. */
    public byte[] encodeBytes(byte[] bytes) {
        byte[] value = new byte[4 + bytes.length];
        System.arraycopy(bytes, 0, value, 4, bytes.length);
        INT.set(value, 0, computeCrc(0, value, 4));
        return value;
    }

    /** Returns the payload of a record created by {@link #encodeBytes}, or null if the record is corrupt. */
    public byte @Nullable [] decodeBytes(byte[] value) {
        boolean isValid = value.length >= 4 && (int) INT.get(value, 0) == computeCrc(0, value, 4);
        return isValid ? Arrays.copyOfRange(value, 4, value.length) : null;
    }

    public byte[] encodeIdentity(StorageIdentity identity, long incarnation) {
        byte[] cluster = identity.clusterId().getBytes(StandardCharsets.UTF_8);
        byte[] name = identity.nodeName().getBytes(StandardCharsets.UTF_8);
        byte[] value = new byte[4 + 4 + 4 + 8 + 4 + cluster.length + name.length];
        INT.set(value, 4, HardStateFile.FORMAT);
        INT.set(value, 8, identity.nodeId());
        LONG.set(value, 12, incarnation);
        INT.set(value, 20, cluster.length);
        System.arraycopy(cluster, 0, value, 24, cluster.length);
        System.arraycopy(name, 0, value, 24 + cluster.length, name.length);
        INT.set(value, 0, computeCrc(0, value, 4));
        return value;
    }

    /**
     * Checks that an identity record is intact and has a supported format.
     *
     * @throws StorageException if the record is corrupt, or its format is too new or too old
     */
    public void checkIdentityRecordFormat(byte[] value, String location, String remedy) {
        int format =
                value.length < 8 || (int) INT.get(value, 0) != computeCrc(0, value, 4) ? 0 : (int) INT.get(value, 4);
        if (format == 0) {
            throw new StorageException("the identity in " + location + " is corrupt" + remedy);
        }
        HardStateFile.checkFormat(format, location);
    }

    public int decodeFormatVersion(byte[] identityRecord) {
        return (int) INT.get(identityRecord, 4);
    }

    public StorageIdentity decodeIdentity(byte[] value) {
        int length = (int) INT.get(value, 20);
        return new StorageIdentity(
                new String(value, 24, length, StandardCharsets.UTF_8),
                new String(value, 24 + length, value.length - 24 - length, StandardCharsets.UTF_8),
                (int) INT.get(value, 8));
    }

    public long decodeIncarnation(byte[] identityRecord) {
        return (long) LONG.get(identityRecord, 12);
    }

    /** Computes the CRC32C of {@code ownerId} followed by the bytes from offset {@code from} to the end. */
    public int computeCrc(long ownerId, byte[] bytes, int from) {
        LONG.set(scratch, 0, ownerId);
        crc.reset();
        crc.update(scratch, 0, 8);
        crc.update(bytes, from, bytes.length - from);
        return (int) crc.getValue();
    }
}
