package kvctl.storage.xodus;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import kvctl.platform.PlatformFiles;

/**
 * The file system operations with which {@link XodusLogFiles} changes the log. The crash simulation overrides them to
 * fail single system calls, and to track which changes are durable.
 */
class LogFileSystem {
    /** Opens a file for reading and writing, and creates it if necessary. */
    RandomAccessFile open(Path file) throws IOException {
        return PlatformFiles.open(file, "rw");
    }

    void sync(RandomAccessFile file, Path path) throws IOException {
        PlatformFiles.sync(file, path);
    }

    void syncDirectory(Path dir) throws IOException {
        PlatformFiles.sync(dir);
    }

    void deleteIfExists(Path file) throws IOException {
        PlatformFiles.delete(file);
    }

    /** Deletes a file if it exists, or returns false if another program has it open. */
    boolean tryDelete(Path file) throws IOException {
        return PlatformFiles.tryDelete(file);
    }
}
