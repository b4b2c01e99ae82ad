package kvctl.cluster.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Stores a small file together with a backup copy in the same directory, so that either can be corrupted or lost. The
 * primary file is written first and deleted last, so the copy is never newer than the primary.
 */
final class MirroredFile {
    private static final int SUM_BYTES = 4;

    private MirroredFile() {}

    /** Parses the content of a file. */
    interface Reader<T> {
        /**
         * Parses the content.
         *
         * @throws RuntimeException if the content is corrupt
         */
        T read(byte[] content) throws IOException;
    }

    static Path copy(Path file) {
        return file.resolveSibling("." + file.getFileName() + ".copy");
    }

    /** Replaces the file and then its backup copy, each atomically. */
    static void write(Path file, byte[] content) throws IOException {
        ClusterDir.writeAtomically(file, content);
        ClusterDir.writeAtomically(copy(file), content);
    }

    static void delete(Path file) throws IOException {
        Files.deleteIfExists(copy(file));
        Files.deleteIfExists(file);
    }

    static boolean exists(Path file) {
        return Files.isRegularFile(file) || Files.isRegularFile(copy(file));
    }

    /** Reads and parses the file. If that fails, parses the backup copy instead and restores the file from it. */
    static <T> T read(Path file, Reader<T> reader) throws IOException {
        try {
            return reader.read(Files.readAllBytes(file));
        } catch (IOException | RuntimeException e) {
            T kept;
            try {
                kept = reader.read(Files.readAllBytes(copy(file)));
            } catch (IOException | RuntimeException worse) {
                throw e;
            }
            restore(file);
            return kept;
        }
    }

    /**
     * Replaces the file with its backup copy.
     *
     * @return false if there is no copy or it is identical to the file
     */
    static boolean restore(Path file) throws IOException {
        byte[] kept = content(copy(file));
        if (kept.length == 0 || Arrays.equals(kept, content(file))) {
            return false;
        }
        ClusterDir.writeAtomically(file, kept);
        return true;
    }

    /**
     * Repairs a file whose corruption cannot be detected by parsing it, such as a token. The backup copy of such a file
     * starts with a checksum. If the file is truncated or differs from the copy in a single byte, it is restored. Any
     * other difference is treated as a deliberate edit, and the copy is updated instead.
     */
    static void mend(Path file) throws IOException {
        byte[] found = content(file);
        byte[] copied = content(copy(file));
        byte[] kept = copied.length < SUM_BYTES ? new byte[0] : Arrays.copyOfRange(copied, SUM_BYTES, copied.length);
        int same = Arrays.mismatch(found, kept);
        boolean isSound = Arrays.equals(summed(kept), copied);
        if (isSound && same < 0) {
            return;
        }
        if (!isSound) {
            if (found.length > 0) {
                ClusterDir.writeAtomically(copy(file), summed(found));
            }
            return;
        }
        // Removing whole lines counts as an edit.
        boolean isCut = same == found.length && (same == 0 || found[same - 1] != '\n');
        boolean isFlipped = found.length == kept.length
                && Arrays.equals(found, same + 1, found.length, kept, same + 1, kept.length);
        if (isCut || isFlipped) {
            ClusterDir.writeAtomically(file, kept);
        } else {
            ClusterDir.writeAtomically(copy(file), summed(found));
        }
    }

    private static byte[] summed(byte[] content) {
        CRC32C crc = new CRC32C();
        crc.update(content);
        return ByteBuffer.allocate(SUM_BYTES + content.length)
                .putInt((int) crc.getValue())
                .put(content)
                .array();
    }

    private static byte[] content(Path file) throws IOException {
        return Files.exists(file) ? Files.readAllBytes(file) : new byte[0];
    }
}
