package kvctl.node.controller;

import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.storage.RowChecksum;

/** Encodes and verifies the checksummed rows of the controller's tables. */
final class ControllerRowCodec {
    private ControllerRowCodec() {}

    /** Returns a row writer with space reserved for the checksum, which {@link #toBytesWithChecksum} fills in. */
    static BytesWriter newRowWriter() {
        BytesWriter row = new BytesWriter();
        row.u32(0);
        return row;
    }

    static byte[] toBytesWithChecksum(byte[] key, BytesWriter row) {
        return new RowChecksum().writeChecksum(key, row.toBytes());
    }

    /**
     * Verifies a row's checksum and returns a reader for its contents.
     *
     * @throws IllegalStateException if the row is missing or corrupt, which stops the node
     */
    static BytesReader verifyChecksumAndCreateReader(byte[] key, byte[] row, String description) {
        if (row == null) {
            throw new IllegalStateException(description + " is missing from the controller's tables");
        }
        if (!new RowChecksum().isValid(key, row)) {
            throw new IllegalStateException(description + " is corrupt in the controller's tables");
        }
        return new BytesReader(row, RowChecksum.BYTES, row.length);
    }

    /** Encodes numbers as an unsigned big-endian key, so that rows sort in numeric order. */
    static byte[] encodeKey(long... numbers) {
        BytesWriter key = new BytesWriter(Long.BYTES * numbers.length);
        for (long number : numbers) {
            key.u64(number);
        }
        return key.toBytes();
    }
}
