package kvctl.storage;

import kvctl.storage.common.StorageConfig;

/** Runs the {@link StorageContract} tests against a simulated in-memory disk. */
class MemoryStorageTest extends StorageContract {
    private final MemoryDisk disk = new MemoryDisk();

    @Override
    Storage open() {
        return Storage.openSimulated(disk, DELHI_IDENTITY, 1, StorageConfig.DEFAULT);
    }
}
