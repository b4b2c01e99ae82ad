package kvctl.storage;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.zip.CRC32C;

/**
 * The checksum trailer at the end of a Xodus log file. It records how much of the file was synced, and the CRC32C of
 * each page up to that point. Xodus has no checksums of its own and cannot distinguish a write torn by a power failure
 * from corruption of synced data (HAZARDS D5, D10).
 *
 * <p>A trailer is written before each sync, alternating between two slots, and that sync makes it durable together with
 * the data that it describes. After a power failure, the newest trailer that matches the data therefore belongs either
 * to the last successful sync or to a later sync that was never acknowledged. Thread-safe for one writer and many
 * readers.
 */
final class Trailer {
    static final int PAGE_BYTES = 64 << 10;

    /**
     * Each trailer slot occupies its own disk block. Its content fits in one sector, which the disk writes atomically.
     */
    private static final int SLOT_BYTES = 4 << 10;

    static final int BYTES = 2 * SLOT_BYTES;

    private static final int PAGES = XodusFiles.FILE_BYTES / PAGE_BYTES;
    private static final int CONTENT_BYTES = 4 + 8 + 8 + 4 + 4 + 4 * PAGES;

    private final long address;
    private final AtomicIntegerArray pages = new AtomicIntegerArray(PAGES);
    private long number;
    private int length;
    private int tail;

    /** Creates the trailer of a file that has never been synced. */
    Trailer(long address) {
        this.address = address;
    }

    /** Returns the readable trailers of a file, newest first. The list is empty if the file has never been synced. */
    static List<Trailer> read(Path path, long address) throws IOException {
        List<Trailer> trailers = new ArrayList<>();
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "r")) {
            for (int slot = 0; slot < 2; slot++) {
                byte[] content = new byte[CONTENT_BYTES];
                file.seek(XodusFiles.FILE_BYTES + (long) slot * SLOT_BYTES);
                if (file.read(content) == CONTENT_BYTES) {
                    Trailer trailer = decode(content);
                    if (trailer != null && trailer.address == address) {
                        trailers.add(trailer);
                    }
                }
            }
        }
        trailers.sort(
                Comparator.comparingLong((Trailer trailer) -> trailer.number).reversed());
        return trailers;
    }

    private static Trailer decode(byte[] bytes) {
        ByteBuffer content = ByteBuffer.wrap(bytes);
        if (content.getInt() != sum(bytes, 4, CONTENT_BYTES - 4)) {
            return null;
        }
        Trailer trailer = new Trailer(content.getLong());
        trailer.number = content.getLong();
        trailer.length = content.getInt();
        trailer.tail = content.getInt();
        for (int page = 0; page < PAGES; page++) {
            trailer.pages.set(page, content.getInt());
        }
        return trailer;
    }

    /** Writes the next version of the trailer to the file. It becomes durable with the file's next sync. */
    void write(RandomAccessFile file, int syncedLength, int tailSum) throws IOException {
        number++;
        length = syncedLength;
        tail = tailSum;
        writeAgain(file);
    }

    void writeAgain(RandomAccessFile file) throws IOException {
        ByteBuffer content = ByteBuffer.allocate(CONTENT_BYTES)
                .putInt(0)
                .putLong(address)
                .putLong(number)
                .putInt(length)
                .putInt(tail);
        for (int page = 0; page < PAGES; page++) {
            content.putInt(pages.get(page));
        }
        content.putInt(0, sum(content.array(), 4, CONTENT_BYTES - 4));
        file.seek(XodusFiles.FILE_BYTES + (number & 1) * SLOT_BYTES);
        file.write(content.array());
    }

    /**
     * Returns true if this is the file's first trailer, in which case no sync of the file is known to have succeeded.
     */
    boolean isFirst() {
        return number == 1;
    }

    /** Returns the number of log bytes in the file as of its last sync. */
    int length() {
        return length;
    }

    /** Reduces the synced length in memory. The file is updated when the next trailer is written. */
    void cutAt(int soundLength) {
        length = soundLength;
    }

    /**
     * Returns the length up to the end of the last page whose checksum matches. All synced pages beyond that length are
     * corrupt.
     */
    int soundLength(Path path) throws IOException {
        return Math.min(length, soundPages(path).length() * PAGE_BYTES);
    }

    boolean isSound(Path path) throws IOException {
        return soundPages(path).cardinality() == (length + PAGE_BYTES - 1) / PAGE_BYTES;
    }

    private BitSet soundPages(Path path) throws IOException {
        BitSet sound = new BitSet(PAGES);
        byte[] page = new byte[PAGE_BYTES];
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "r")) {
            for (int start = 0; start < Math.min(length, file.length()); start += PAGE_BYTES) {
                int count = Math.min(PAGE_BYTES, length - start);
                int expected = count == PAGE_BYTES ? pages.get(start / PAGE_BYTES) : tail;
                file.seek(start);
                sound.set(start / PAGE_BYTES, file.read(page, 0, count) == count && sum(page, 0, count) == expected);
            }
        }
        return sound;
    }

    /** Returns true if a full page matches its recorded checksum. */
    boolean matches(int page, byte[] bytes, int offset) {
        return pages.get(page) == sum(bytes, offset, PAGE_BYTES);
    }

    /** Records the checksum of a page that has just been filled. */
    void page(int page, int sum) {
        pages.set(page, sum);
    }

    static int sum(byte[] bytes, int offset, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, offset, length);
        return (int) crc.getValue();
    }
}
