package kvctl.cluster.local;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * A small file and a copy beside it, for when one of them is damaged or lost. The file is written first and deleted last, so its
 * copy is never newer.
 */
final class MirroredFile {
    private static final int SUM_BYTES = 4;

    private MirroredFile() {}

    /** Makes sense of a file's content. */
    interface Reader<T> {
        /** @throws RuntimeException if it is damaged */
        T read(byte[] content) throws IOException;
    }

    static Path copy(Path file) {
        return file.resolveSibling("." + file.getFileName() + ".copy");
    }

    /** Replaces both. */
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

    /** What the file says; if that makes no sense, what its copy says, which then takes its place. */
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

    /** Puts the copy in the place of the file. @return false if there is none, or it says the same */
    static boolean restore(Path file) throws IOException {
        byte[] kept = content(copy(file));
        if (kept.length == 0 || Arrays.equals(kept, content(file))) {
            return false;
        }
        ClusterDir.writeAtomically(file, kept);
        return true;
    }

    /**
     * For content that makes as much sense when it is damaged; so its copy begins with a checksum. A file that was cut short, or
     * has one other byte than its copy, is restored; any other was replaced on purpose, and is copied.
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
        boolean isCut = same == found.length && (same == 0 || found[same - 1] != '\n'); // Not if whole lines went.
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
