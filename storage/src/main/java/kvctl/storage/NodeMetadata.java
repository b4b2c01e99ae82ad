package kvctl.storage;

import java.util.Arrays;

/**
 * What a node remembers of itself beside its groups: a few small values by name, each durable when it is put. They are not in
 * the engine, so that a node that has lost its tables still has them. Each is kept twice: a node that forgot one could begin
 * anew a replica that has voted (HAZARDS D11).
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
     * Null if nothing was put under the name.
     *
     * @throws StorageException if both copies are damaged; that stops the storage
     */
    public byte[] get(String name) {
        storage.check();
        byte[] first = witness.fact(name);
        byte[] second = witness.fact(name + COPY);
        if (first == null && second == null) {
            return null;
        }
        byte[] value = value(name, first); // It was written first, so it is never the older one.
        value = value == null ? value(name, second) : value;
        if (value == null) {
            throw storage.fail(storage.forgot(name));
        }
        if (!Arrays.equals(first, second)) {
            put(name, value);
        }
        return value;
    }

    /** Null if the row is missing or damaged. */
    private byte[] value(String name, byte[] row) {
        if (row == null || row.length < CRC_BYTES) {
            return null;
        }
        byte[] value = Arrays.copyOfRange(row, CRC_BYTES, row.length);
        return Arrays.equals(row, row(name, value)) ? value : null;
    }

    /** Durable on return. @param name also that of a file */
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
