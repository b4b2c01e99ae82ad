package kvctl.protocol;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Reads whole files up to a size limit, so that naming the wrong file causes an error instead of exhausting the heap. */
public final class SmallFiles {
    private SmallFiles() {}

    /**
     * Returns the content of a file. The limit also applies to pipes and devices, which do not report a size.
     *
     * @param maxBytes a multiple of 1 KiB
     * @throws FileSystemException if the file is larger than {@code maxBytes}
     */
    public static byte[] read(Path file, int maxBytes) throws IOException {
        return read(Files.newInputStream(file), file, maxBytes);
    }

    /** Reads a file that is already open, like {@link #read(Path, int)}, and closes the stream. */
    public static byte[] read(InputStream in, Path file, int maxBytes) throws IOException {
        try (in) {
            byte[] bytes = in.readNBytes(maxBytes);
            if (bytes.length == maxBytes && in.read() >= 0) {
                String limit = maxBytes % (1 << 20) == 0 ? (maxBytes >> 20) + " MiB" : (maxBytes >> 10) + " KiB";
                throw new FileSystemException(
                        file.toString(), null, "it is larger than " + limit + ", so check that it is the right file");
            }
            return bytes;
        }
    }
}
