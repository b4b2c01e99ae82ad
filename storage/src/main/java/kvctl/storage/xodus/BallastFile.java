package kvctl.storage.xodus;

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
    static final int SIZE_BYTES = 4 << 20;

    /**
     * The ballast file is deleted when free space drops below this value, and recreated when it exceeds sixteen times
     * this value.
     */
    private static final long DELETE_THRESHOLD_BYTES = 2L * SIZE_BYTES;

    private static final long CREATE_THRESHOLD_BYTES = 16 * DELETE_THRESHOLD_BYTES;

    private final Path file;
    private boolean exists;

    BallastFile(Path file) {
        this.file = file;
        exists = Files.exists(file);
    }

    /**
     * Deletes the ballast file, which reserves disk space for emergencies, if free space is low, or creates it if free
     * space is ample.
     *
     * @param freeBytes the free disk space, excluding the space that the ballast file occupies
     */
    synchronized void createOrDeleteForFreeSpace(long freeBytes) {
        if (exists ? freeBytes < DELETE_THRESHOLD_BYTES : freeBytes > CREATE_THRESHOLD_BYTES) {
            try {
                createOrDeleteFile();
            } catch (IOException e) {
                // Reserving disk space is best effort: without the ballast file, a full disk merely stops the node
                // sooner.
                exists = Files.exists(file);
            }
        }
    }

    private void createOrDeleteFile() throws IOException {
        if (exists) {
            Files.deleteIfExists(file);
        } else {
            Files.write(file, new byte[SIZE_BYTES], StandardOpenOption.CREATE, StandardOpenOption.TRUNCATE_EXISTING);
        }
        exists = !exists;
    }
}
