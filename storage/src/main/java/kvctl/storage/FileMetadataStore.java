package kvctl.storage;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.zip.CRC32C;

/**
 * A file-based {@link MetadataStore}. It uses these files:
 * <ul>
 * <li>{@code promises} has the two hard state slots, each consisting of a u32 length, a u32 CRC32C and the content.
 * <li>{@code mark} is a memory-mapped record: a u64 position, a u32 that only format 2 uses, and the CRC32C of both.
 * <li>Each named value has its own file, which is replaced atomically.
 * </ul>
 */
final class FileMetadataStore implements MetadataStore {
    static final int SLOT_BYTES = 128 << 10;
    private static final int MARK_BYTES = 16;

    private final DiskFaults faults;
    private final Path dir;
    private final Path promises;
    private final RandomAccessFile file;
    private final MappedByteBuffer mark;
    private final byte[] markBytes = new byte[MARK_BYTES];
    private final ByteBuffer markBuffer = ByteBuffer.wrap(markBytes);
    private final CRC32C crc = new CRC32C();

    FileMetadataStore(Path dir, DiskFaults faults) throws IOException {
        this.faults = faults;
        this.dir = dir;
        promises = dir.resolve("promises");
        file = new RandomAccessFile(promises.toFile(), "rw");
        if (file.length() < 2L * SLOT_BYTES) {
            file.setLength(2L * SLOT_BYTES);
            DataDirectory.sync(dir);
        }
        file.getFD().sync(); // The node acts on what a killed process wrote, so that must be durable first.
        try (RandomAccessFile markFile =
                new RandomAccessFile(dir.resolve("mark").toFile(), "rw")) {
            mark = markFile.getChannel().map(FileChannel.MapMode.READ_WRITE, 0, MARK_BYTES);
        }
    }

    @Override
    public byte[] slot(int slot) {
        try {
            byte[] all = new byte[SLOT_BYTES];
            file.seek((long) slot * SLOT_BYTES);
            file.readFully(all);
            ByteBuffer buffer = ByteBuffer.wrap(all);
            int length = buffer.getInt();
            int expected = buffer.getInt();
            if (length <= 0 || length > SLOT_BYTES - 8 || crc(all, 8, length) != expected) {
                return null;
            }
            byte[] content = new byte[length];
            buffer.get(content);
            return content;
        } catch (IOException e) {
            throw new StorageException("can't read " + promises + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void slot(int slot, byte[] content) {
        if (content.length > SLOT_BYTES - 8) {
            throw new StorageException(promises + " has no space for this many groups");
        }
        byte[] all = ByteBuffer.allocate(8 + content.length)
                .putInt(content.length)
                .putInt(crc(content, 0, content.length))
                .put(content)
                .array();
        try {
            faults.around("writePromises", () -> {
                file.seek((long) slot * SLOT_BYTES);
                file.write(all);
            });
            faults.around("syncPromises", () -> file.getFD().sync());
        } catch (IOException e) {
            throw new StorageException("can't write " + promises + ": " + e.getMessage(), e);
        }
    }

    @Override
    public byte[] fact(String name) {
        try {
            return Files.readAllBytes(dir.resolve(name));
        } catch (NoSuchFileException e) {
            return null;
        } catch (IOException e) {
            throw new StorageException("can't read " + dir.resolve(name) + ": " + e.getMessage(), e);
        }
    }

    @Override
    public void fact(String name, byte[] content) {
        Path next = dir.resolve(name + ".new");
        try {
            faults.before("writePromises");
            try (RandomAccessFile each = new RandomAccessFile(next.toFile(), "rw")) {
                each.setLength(0);
                each.write(content);
                faults.before("syncPromises");
                each.getFD().sync();
            }
            Files.move(next, dir.resolve(name), StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
            DataDirectory.sync(dir);
        } catch (IOException e) {
            throw new StorageException("can't write " + next + ": " + e.getMessage(), e);
        }
    }

    @Override
    public long mark() {
        mark.get(0, markBytes);
        return markBuffer.getInt(12) == crc(markBytes, 0, 12) ? markBuffer.getLong(0) : 0;
    }

    @Override
    public void mark(long durable) {
        markBuffer.putLong(0, durable);
        markBuffer.putInt(8, 0);
        markBuffer.putInt(12, crc(markBytes, 0, 12));
        mark.put(0, markBytes);
    }

    @Override
    public void close() {
        try {
            file.close();
        } catch (IOException e) {
            // Every write has already been synced.
        }
    }

    private int crc(byte[] bytes, int from, int length) {
        crc.reset();
        crc.update(bytes, from, length);
        return (int) crc.getValue();
    }
}
