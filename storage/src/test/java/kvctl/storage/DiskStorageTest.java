package kvctl.storage;

import java.nio.file.Path;
import kvctl.storage.common.StorageConfig;
import org.junit.jupiter.api.io.TempDir;

/** Runs the {@link StorageContract} tests against on-disk storage, which uses Xodus. */
class DiskStorageTest extends StorageContract {
    @TempDir
    Path dir;

    @Override
    Storage open() {
        return Storage.open(dir.resolve("data"), DELHI_IDENTITY, StorageConfig.DEFAULT);
    }
}
