package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class DirectoryLockRangeTest {
    /** Locks are mandatory on Windows, where error messages and checkpoints could not read a locked pid. */
    @Test
    void lockLeavesTheContentReadableButExcludesOlderReleases(@TempDir Path dir) throws IOException {
        DirectoryLock lock = DirectoryLock.acquire(dir, 0);
        try (lock;
                FileChannel other = FileChannel.open(dir.resolve("lock"), StandardOpenOption.WRITE)) {
            assertThatThrownBy(other::tryLock).isInstanceOf(OverlappingFileLockException.class);
            assertThat(other.tryLock(0, 1 << 20, false)).isNotNull();
        }
    }
}
