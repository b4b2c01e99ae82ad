package kvctl.platform;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.OptionalLong;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads the two slots of the file {@code promises}. Both the storage and the clients of a local cluster read
 * this file.
 */
public final class HardStateSlots {
    public static final String FILE_NAME = "promises";
    public static final int SLOT_BYTES = 128 << 10;

    private HardStateSlots() {}

    /** Returns the content of a slot, or null if its length or checksum is wrong. */
    public static byte @Nullable [] read(RandomAccessFile file, int slot) throws IOException {
        byte[] header = new byte[8];
        file.seek((long) slot * SLOT_BYTES);
        file.readFully(header);
        int length = ByteBuffer.wrap(header).getInt(0);
        if (length <= 0 || length > SLOT_BYTES - header.length) {
            return null;
        }
        byte[] content = new byte[length];
        file.readFully(content);
        CRC32C crc = new CRC32C();
        crc.update(content);
        return (int) crc.getValue() == ByteBuffer.wrap(header).getInt(4) ? content : null;
    }

    /**
     * Returns the incarnation of a data directory, or an empty result if it has no readable hard state. This changes
     * nothing, so it may be called while a node uses the directory.
     */
    public static OptionalLong readIncarnation(Path dir) {
        try (RandomAccessFile file = new RandomAccessFile(dir.resolve(FILE_NAME).toFile(), "r")) {
            byte[] content = read(file, 0);
            content = content == null ? read(file, 1) : content;
            if (content == null) {
                return OptionalLong.empty();
            }
            // Every format of HardStateFile begins with its number, a sequence number and the node's identity.
            DataInputStream in = new DataInputStream(new ByteArrayInputStream(content));
            in.skipNBytes(Integer.BYTES + Long.BYTES);
            in.readUTF();
            in.readUTF();
            in.readInt();
            return OptionalLong.of(in.readLong());
        } catch (IOException e) {
            return OptionalLong.empty();
        }
    }
}
