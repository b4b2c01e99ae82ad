package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import kvctl.raft.StateMachine;
import kvctl.storage.common.StorageConfig;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the {@link StorageContract} tests against on-disk storage, which uses Xodus. */
class DiskStorageTest extends StorageContract {
    @TempDir
    Path dir;

    @Override
    Storage open() {
        return Storage.open(dir.resolve("data"), DELHI_IDENTITY, StorageConfig.DEFAULT);
    }

    @Test
    void snapshotForAFollowerIsClosedBeforeTheWritesFillTheDisk() {
        storage = open();
        applyUpTo(1, 10, 2, "key", "value");
        StateMachine.SnapshotSource source = storage.groupTables(1).openSnapshot();
        storage.closeSnapshotsThatFillDisk(0);
        assertThat(source.read(1)).isNotNull();

        for (int i = 0; i < 20; i++) {
            applyUpTo(1, 11 + i, 2, "large" + i, "x".repeat(1 << 20));
            storage.flushTables();
        }
        storage.closeSnapshotsThatFillDisk(1 << 30);
        assertThat(source.read(1)).isNotNull();
        storage.closeSnapshotsThatFillDisk(1 << 20);
        assertThat(source.read(1)).isNull();
    }
}
