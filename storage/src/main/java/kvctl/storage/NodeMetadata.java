package kvctl.storage;

import java.util.Arrays;
import kvctl.storage.wal.MetadataStore;
import kvctl.storage.wal.RecordCodec;
import org.jspecify.annotations.Nullable;

/**
 * A store for a few small named values that belong to the node rather than to one of its groups. Each put is durable on
 * return. The values are outside the storage engine, so they survive the loss of the tables. Each value is stored
 * twice, because a node that lost one could recreate from scratch a replica that has already voted (HAZARDS D11).
 */
public final class NodeMetadata {
    private static final int CRC_BYTES = 4;
    private static final String COPY_SUFFIX = ".copy";

    private final Storage storage;
    private final MetadataStore metadataStore;
    private final RecordCodec codec = new RecordCodec();

    NodeMetadata(Storage storage, MetadataStore metadataStore) {
        this.storage = storage;
        this.metadataStore = metadataStore;
    }

    /**
     * Returns the value stored under the name, or null if there is none. Repairs a copy that is corrupt, missing or
     * stale.
     *
     * @throws StorageException if both copies are corrupt, which is fatal for the storage
     */
    public byte @Nullable [] get(String name) {
        storage.checkNotFailed();
        byte[] first = metadataStore.readValue(name);
        byte[] second = metadataStore.readValue(name + COPY_SUFFIX);
        if (first == null && second == null) {
            return null;
        }
        // Prefer the first copy of the value: writes update it before the second, so it is never the older one.
        byte[] value = decode(name, first);
        value = value == null ? decode(name, second) : value;
        if (value == null) {
            throw storage.recordFatalFailure(storage.newLostFileException(name));
        }
        if (!Arrays.equals(first, second)) {
            put(name, value);
        }
        return value;
    }

    /** Verifies the checksum of a stored copy and returns its value, or null if the copy is missing or corrupt. */
    private byte @Nullable [] decode(String name, byte @Nullable [] row) {
        if (row == null || row.length < CRC_BYTES) {
            return null;
        }
        byte[] value = Arrays.copyOfRange(row, CRC_BYTES, row.length);
        return Arrays.equals(row, prependChecksum(name, value)) ? value : null;
    }

    /**
     * Stores a value, which is durable on return.
     *
     * @param name the name of the value, which is also used as a file name
     */
    public void put(String name, byte[] value) {
        storage.checkNotFailed();
        try {
            metadataStore.writeValue(name, prependChecksum(name, value));
            metadataStore.writeValue(name + COPY_SUFFIX, prependChecksum(name, value));
        } catch (RuntimeException e) {
            throw storage.recordFatalFailure(e);
        }
    }

    private byte[] prependChecksum(String name, byte[] value) {
        byte[] row = new byte[CRC_BYTES + value.length];
        System.arraycopy(value, 0, row, CRC_BYTES, value.length);
        int crc = codec.computeCrc(name.hashCode(), row, CRC_BYTES);
        for (int i = 0; i < CRC_BYTES; i++) {
            row[i] = (byte) (crc >>> (24 - 8 * i));
        }
        return row;
    }
}
