package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Tag;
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

    @Test
    void D15_lockReturnsAfterOwnerClosesAnotherDescriptor(@TempDir Path dir) throws Exception {
        Process owner = startProcess(Owner.class, dir);
        try {
            assertThat(owner.inputReader().readLine()).isEqualTo(Long.toString(owner.pid()));
            await().untilAsserted(() -> assertThatThrownBy(
                            () -> DirectoryLock.acquire(dir, 0).close())
                    .hasMessageContaining("is in use by process"));
        } finally {
            owner.destroyForcibly().waitFor();
        }
        DirectoryLock.acquire(dir, 10_000).close();
    }

    @Tag("ci")
    @Test
    void D15_deletedLockFileAdmitsNoSecondProcessAndIsRestored(@TempDir Path dir) throws Exception {
        Process owner = startProcess(StorageOwner.class, dir);
        try {
            assertThat(owner.inputReader().lines().anyMatch("open"::equals)).isTrue();
            Files.delete(dir.resolve("lock"));
            assertThatThrownBy(() -> openStorage(dir).close()).hasMessageContaining("is in use by process");
            // Older releases and the cluster commands check only the file "lock".
            await().untilAsserted(() -> assertThatThrownBy(
                            () -> DirectoryLock.acquire(dir, 0).close())
                    .hasMessageEndingWith("is in use by process " + owner.pid()));
        } finally {
            owner.destroyForcibly().waitFor();
        }
        openStorage(dir).close();
    }

    private static Storage openStorage(Path dir) {
        return Storage.open(dir, StorageContract.DELHI_IDENTITY, DiskFixture.CONFIG);
    }

    private static Process startProcess(Class<?> main, Path dir) throws IOException {
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        return new ProcessBuilder(java, "-cp", System.getProperty("java.class.path"), main.getName(), dir.toString())
                .start();
    }

    /** A process that keeps a storage open. */
    static final class StorageOwner {
        private StorageOwner() {}

        public static void main(String[] args) throws IOException {
            Storage storage = openStorage(Path.of(args[0]));
            try (storage) {
                System.out.println("open");
                System.in.readAllBytes();
            }
        }
    }

    /** A process that locks a directory and then reads the lock file, which releases its POSIX locks. */
    static final class Owner {
        private Owner() {}

        public static void main(String[] args) throws IOException {
            DirectoryLock lock = DirectoryLock.acquire(Path.of(args[0]), 0);
            try (lock) {
                System.out.println(Files.readString(Path.of(args[0], "lock")));
                System.in.readAllBytes();
            }
        }
    }
}
