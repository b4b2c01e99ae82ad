package kvctl.storage;

import java.util.Arrays;

/**
 * A store for a few small named values that belong to the node rather than to one of its groups. Each put is durable on
 * return. The values are outside the storage engine, so they survive the loss of the tables. Each value is stored
 * twice, because a node that lost one could recreate from scratch a replica that has already voted (HAZARDS D11).
 */
public final class NodeMetadata {
    private static final int CRC_BYTES = 4;
    private static final String COPY = ".copy";

    private final Storage storage;
    private final MetadataStore witness;
    private final Records records = new Records();

    NodeMetadata(Storage storage, MetadataStore witness) {
        this.storage = storage;
        this.witness = witness;
    }

    /**
     * Returns the value stored under the name, or null if there is none. Repairs a copy that is corrupt, missing or
     * stale.
     *
     * @throws StorageException if both copies are corrupt, which is fatal for the storage
     */
    public byte[] get(String name) {
        storage.check();
        byte[] first = witness.fact(name);
        byte[] second = witness.fact(name + COPY);
        if (first == null && second == null) {
            return null;
        }
        byte[] value = value(name, first); // The first copy is written first, so it is never the older one.
        value = value == null ? value(name, second) : value;
        if (value == null) {
            throw storage.fail(storage.forgot(name));
        }
        if (!Arrays.equals(first, second)) {
            put(name, value);
        }
        return value;
    }

    /** Verifies the checksum of a stored copy and returns its value, or null if the copy is missing or corrupt. */
    private byte[] value(String name, byte[] row) {
        if (row == null || row.length < CRC_BYTES) {
            return null;
        }
        byte[] value = Arrays.copyOfRange(row, CRC_BYTES, row.length);
        return Arrays.equals(row, row(name, value)) ? value : null;
    }

    /**
     * Stores a value, which is durable on return.
     *
     * @param name the name of the value, which is also used as a file name
     */
    public void put(String name, byte[] value) {
        storage.check();
        try {
            witness.fact(name, row(name, value));
            witness.fact(name + COPY, row(name, value));
        } catch (RuntimeException e) {
            throw storage.fail(e);
        }
    }

    private byte[] row(String name, byte[] value) {
        byte[] row = new byte[CRC_BYTES + value.length];
        System.arraycopy(value, 0, row, CRC_BYTES, value.length);
        int crc = records.crc(name.hashCode(), row, CRC_BYTES);
        for (int i = 0; i < CRC_BYTES; i++) {
            row[i] = (byte) (crc >>> (24 - 8 * i));
        }
        return row;
    }
}
