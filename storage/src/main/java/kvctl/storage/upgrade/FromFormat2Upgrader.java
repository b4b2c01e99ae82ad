package kvctl.storage.upgrade;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.platform.PlatformFiles;
import kvctl.storage.xodus.ChecksumTrailer;
import kvctl.storage.xodus.XodusLogFiles;

/**
 * Upgrades the Xodus log files of a format 2 data directory, which have no {@link ChecksumTrailer}. In format 2, the
 * checksums of a file's full pages are in a separate file {@code NAME.sum}, and the synced length of the log is in
 * {@code mark}, which can be very stale after a power failure.
 */
public final class FromFormat2Upgrader {
    public static final int FORMAT = 2;

    private static final int PAGE_BYTES = ChecksumTrailer.PAGE_BYTES;

    private final Path env;
    private final long markedEnd;
    private final int markedTailCrc;

    private FromFormat2Upgrader(Path env, byte[] markBytes) {
        ByteBuffer mark = ByteBuffer.wrap(markBytes);
        boolean readable =
                markBytes.length == 16 && mark.getInt(12) == ChecksumTrailer.computeChecksum(markBytes, 0, 12);
        this.env = env;
        this.markedEnd = readable ? mark.getLong(0) : 0;
        this.markedTailCrc = readable ? mark.getInt(8) : 0;
    }

    /**
     * Adds a trailer to every Xodus log file that does not have one. Can safely be repeated after a crash.
     *
     * @param allFiles true if the whole directory is in format 2; false to convert only files that were restored from a
     *     format 2 directory, which are recognized by their shorter length
     */
    public static void addChecksumTrailers(Path env, Path mark, boolean allFiles) throws IOException {
        FromFormat2Upgrader upgrader =
                new FromFormat2Upgrader(env, Files.exists(mark) ? Files.readAllBytes(mark) : new byte[0]);
        List<Long> addresses = XodusLogFiles.listFileStartAddresses(env);
        for (long address : addresses) {
            long length = Files.size(upgrader.xodusFilePath(address));
            boolean isOld = allFiles || length > 0 && length <= XodusLogFiles.FILE_BYTES;
            if (isOld
                    && ChecksumTrailer.read(upgrader.xodusFilePath(address), address)
                            .isEmpty()) {
                upgrader.addChecksumTrailer(address, address == addresses.getLast());
            }
        }
    }

    private Path xodusFilePath(long address) {
        return XodusLogFiles.pathOf(env, address);
    }

    private void addChecksumTrailer(long address, boolean isLastFile) throws IOException {
        Path checksumPath = env.resolve(xodusFilePath(address).getFileName() + ".sum");
        ByteBuffer storedChecksums =
                ByteBuffer.wrap(Files.exists(checksumPath) ? Files.readAllBytes(checksumPath) : new byte[0]);
        ChecksumTrailer trailer = new ChecksumTrailer(address);
        try (RandomAccessFile file = new RandomAccessFile(xodusFilePath(address).toFile(), "rw")) {
            int length = (int) Math.min(file.length(), XodusLogFiles.FILE_BYTES);
            byte[] bytes = new byte[length];
            file.readFully(bytes);
            if (isLastFile) {
                length = findLogEnd(address, bytes);
            }
            for (int start = 0; start + PAGE_BYTES <= length; start += PAGE_BYTES) {
                int page = start / PAGE_BYTES;
                boolean isSynced = address + start + PAGE_BYTES <= markedEnd;
                int checksum =
                        isSynced && storedChecksums.limit() >= 4 * page + 4 ? storedChecksums.getInt(4 * page) : 0;
                trailer.setPageChecksum(
                        page, checksum == 0 ? ChecksumTrailer.computeChecksum(bytes, start, PAGE_BYTES) : checksum);
            }
            int tail = length - length % PAGE_BYTES;
            file.setLength(XodusLogFiles.FILE_BYTES + ChecksumTrailer.BYTES);
            int tailCrc = ChecksumTrailer.computeChecksum(bytes, tail, length - tail);
            trailer.writeNextVersion(file, length, tailCrc);
            // Write the checksum trailer twice: if a file has only its first trailer and a checksum does not match,
            // recovery drops the file as never synced instead of reporting corruption.
            trailer.writeNextVersion(file, length, tailCrc);
            PlatformFiles.sync(file, xodusFilePath(address));
        }
        PlatformFiles.delete(checksumPath);
    }

    /**
     * Returns the offset at which the log ends in its last file. Trailing zeros are unsynced bytes that a power failure
     * left behind.
     */
    private int findLogEnd(long address, byte[] bytes) {
        int marked = (int) Math.max(0, Math.min(bytes.length, markedEnd - address));
        int tail = marked - marked % PAGE_BYTES;
        if (address + marked == markedEnd
                && marked > tail
                && ChecksumTrailer.computeChecksum(bytes, tail, marked - tail) != markedTailCrc) {
            // Synced data is corrupt, so end the log at the preceding page. Xodus continues from there, and the data
            // loss is detected later.
            return tail;
        }
        int end = bytes.length;
        while (end > 0 && bytes[end - 1] == 0) {
            end--; // Trailing zeros are not log data, because a Xodus commit never ends with a zero byte.
        }
        return end;
    }
}
