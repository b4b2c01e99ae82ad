package kvctl.storage;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * A file that reserves disk space and is deleted when the disk is almost full, so that the node can still persist votes
 * and terms while it rejects all other writes (HAZARDS D12). The file is recreated once there is enough free space
 * again. Thread-safe.
 */
final class BallastFile {
    static final int BYTES = 4 << 20;

    /**
     * The ballast file is deleted when free space drops below this value, and recreated when it exceeds sixteen times
     * this value.
     */
    private static final long NEEDED_BYTES = 2L * BYTES;

    private static final long PLENTY_BYTES = 16 * NEEDED_BYTES;

    private final Path file;
    private boolean there;

    BallastFile(Path file) {
        this.file = file;
        there = Files.exists(file);
    }

    /**
     * Deletes the ballast file if free space is low, or creates it if free space is ample.
     *
     * @param freeBytes the free disk space, excluding the space that the ballast file occupies
     */
    synchronized void look(long freeBytes) {
        if (there ? freeBytes < NEEDED_BYTES : freeBytes > PLENTY_BYTES) {
            try {
                change();
            } catch (IOException e) {
                // The ballast is best effort: without it, a full disk merely stops the node sooner.
                there = Files.exists(file);
            }
        }
    }

    private void change() throws IOException {
        if (there) {
            Files.deleteIfExists(file);
        } else {
            Files.write(file, new byte[BYTES], StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING);
        }
        there = !there;
    }
}
