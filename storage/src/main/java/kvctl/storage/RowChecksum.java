package kvctl.storage;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/**
 * Writes and verifies row checksums. The first {@value #BYTES} bytes of a row hold a CRC32C of its key and its
 * remaining bytes, which detects both a corrupt row and a row found under the wrong key (HAZARDS D5). Not thread-safe.
 */
public final class RowChecksum {
    public static final int BYTES = 4;

    private static final VarHandle INT = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);

    private final CRC32C crc = new CRC32C();

    /** Writes the checksum into the first bytes of the row, which must be reserved for it, and returns the row. */
    public byte[] writeChecksum(byte[] key, byte[] row) {
        INT.set(row, 0, computeCrc(key, row));
        return row;
    }

    /** Returns true if the row's checksum matches its key and content. */
    public boolean isValid(byte[] key, byte[] row) {
        return row.length >= BYTES && (int) INT.get(row, 0) == computeCrc(key, row);
    }

    private int computeCrc(byte[] key, byte[] row) {
        crc.reset();
        crc.update(key);
        crc.update(row, BYTES, row.length - BYTES);
        return (int) crc.getValue();
    }
}
