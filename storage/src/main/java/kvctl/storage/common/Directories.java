package kvctl.storage.common;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Makes changes to directories durable. */
public final class Directories {
    private Directories() {}

    /**
     * Fsyncs a directory. Without this, files created in the directory may be missing after a power failure (HAZARDS
     * D9).
     */
    public static void sync(Path dir) throws IOException {
        try (FileChannel channel = FileChannel.open(dir, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }
}
