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
        return new RandomAccessFile(file.toFile(), "rw");
    }

    void sync(RandomAccessFile file) throws IOException {
        file.getFD().sync();
    }

    void syncDirectory(Path dir) throws IOException {
        PlatformFiles.sync(dir);
    }

    void deleteIfExists(Path file) throws IOException {
        PlatformFiles.delete(file);
    }
}
