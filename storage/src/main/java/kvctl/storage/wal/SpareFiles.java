package kvctl.storage.wal;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.platform.PlatformFiles;

/**
 * Preallocated files that become metadata files when the disk is full (HAZARDS D12). They are renamed and overwritten,
 * because another program could take the space of a deleted file.
 */
final class SpareFiles {
    /** Enough to create both copies of the shard map and of the data version, and to enlarge the map once. */
    private static final int COUNT = 6;

    private static final int SIZE_BYTES = 32 << 10;

    private final List<Path> files;

    SpareFiles(Path dir) {
        files = IntStream.range(0, COUNT)
                .mapToObj(number -> dir.resolve("reserve-" + number))
                .toList();
    }

    /** Creates the files that are missing or incomplete. Their contents do not matter, so they are not synced. */
    void replenish() {
        try {
            for (Path file : files) {
                if (!isComplete(file)) {
                    try (RandomAccessFile out = PlatformFiles.open(file, "rw")) {
                        out.write(new byte[SIZE_BYTES]);
                    }
                }
            }
        } catch (IOException e) {
            // Reserving space is best effort, and the next write of metadata tries again.
        }
    }

    /** Renames one of the files to {@code target}, if there is one left. */
    void moveOneTo(Path target) throws IOException {
        for (Path file : files) {
            if (isComplete(file)) {
                PlatformFiles.rename(file, target);
                return;
            }
        }
    }

    private static boolean isComplete(Path file) {
        return file.toFile().length() >= SIZE_BYTES;
    }
}
