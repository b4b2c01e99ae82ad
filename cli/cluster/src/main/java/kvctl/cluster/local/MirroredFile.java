package kvctl.cluster.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;
import kvctl.platform.PlatformFiles;

/**
 * Stores a small file together with a backup copy in the same directory, so that the content survives if one of the two
 * is corrupted or lost. The primary file is written first and deleted last, so the copy is never newer than the
 * primary.
 */
final class MirroredFile {
    private static final int CHECKSUM_BYTES = 4;

    private MirroredFile() {}

    /** Parses the content of a file. */
    interface Parser<T> {
        /**
         * Parses the content.
         *
         * @throws RuntimeException if the content is corrupt
         */
        T parse(byte[] content) throws IOException;
    }

    static Path backupPath(Path file) {
        return file.resolveSibling("." + file.getFileName() + ".copy");
    }

    /** Replaces the file and then its backup copy, each atomically. */
    static void write(Path file, byte[] content) throws IOException {
        ClusterDir.writeAtomically(file, content);
        ClusterDir.writeAtomically(backupPath(file), content);
    }

    static void delete(Path file) throws IOException {
        PlatformFiles.delete(backupPath(file));
        PlatformFiles.delete(file);
    }

    static boolean exists(Path file) {
        return Files.isRegularFile(file) || Files.isRegularFile(backupPath(file));
    }

    /** Reads and parses a properties file. If that fails, parses the backup copy instead and restores the file from it. */
    static <T> T read(Path file, Parser<T> parser) throws IOException {
        try {
            byte[] content = Files.readAllBytes(file);
            // A file that is truncated at a line boundary has no checksum, and would pass as that of an older release.
            if (!PropertyFiles.hasChecksum(content)
                    && Arrays.mismatch(content, readOrEmpty(backupPath(file))) == content.length) {
                throw new IllegalArgumentException("it is truncated");
            }
            return parser.parse(content);
        } catch (IOException | RuntimeException e) {
            T backup;
            try {
                backup = parser.parse(Files.readAllBytes(backupPath(file)));
            } catch (IOException | RuntimeException backupError) {
                throw e;
            }
            restoreFromBackup(file);
            return backup;
        }
    }

    /**
     * Replaces the file with its backup copy.
     *
     * @return false if there is no copy or it is identical to the file
     */
    static boolean restoreFromBackup(Path file) throws IOException {
        byte[] backup = readOrEmpty(backupPath(file));
        if (backup.length == 0 || Arrays.equals(backup, readOrEmpty(file))) {
            return false;
        }
        ClusterDir.writeAtomically(file, backup);
        return true;
    }

    /**
     * Repairs a file whose corruption cannot be detected by parsing it, such as a token. The backup copy of such a file
     * starts with a checksum. If the file is truncated or differs from the copy in a single byte, it is restored. Any
     * other difference is treated as a deliberate edit, and the copy is updated instead.
     */
    static void repairUsingChecksum(Path file) throws IOException {
        byte[] current = readOrEmpty(file);
        byte[] storedCopy = readOrEmpty(backupPath(file));
        byte[] backup = storedCopy.length < CHECKSUM_BYTES
                ? new byte[0]
                : Arrays.copyOfRange(storedCopy, CHECKSUM_BYTES, storedCopy.length);
        int mismatchIndex = Arrays.mismatch(current, backup);
        boolean isBackupValid = Arrays.equals(prependChecksum(backup), storedCopy);
        if (isBackupValid && mismatchIndex < 0) {
            return;
        }
        if (!isBackupValid) {
            if (current.length > 0) {
                ClusterDir.writeAtomically(backupPath(file), prependChecksum(current));
            }
            return;
        }
        // A file that is cut off at a line boundary counts as deliberately edited, not as truncated by corruption.
        boolean isTruncated =
                mismatchIndex == current.length && (mismatchIndex == 0 || current[mismatchIndex - 1] != '\n');
        boolean isOneByteChanged = current.length == backup.length
                && Arrays.equals(current, mismatchIndex + 1, current.length, backup, mismatchIndex + 1, backup.length);
        if (isTruncated || isOneByteChanged) {
            ClusterDir.writeAtomically(file, backup);
        } else {
            ClusterDir.writeAtomically(backupPath(file), prependChecksum(current));
        }
    }

    private static byte[] prependChecksum(byte[] content) {
        CRC32C crc = new CRC32C();
        crc.update(content);
        return ByteBuffer.allocate(CHECKSUM_BYTES + content.length)
                .putInt((int) crc.getValue())
                .put(content)
                .array();
    }

    private static byte[] readOrEmpty(Path file) throws IOException {
        return Files.exists(file) ? Files.readAllBytes(file) : new byte[0];
    }
}
