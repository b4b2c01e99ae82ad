package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI_IDENTITY;
import static kvctl.storage.StorageContract.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.xodus.XodusLogFiles;
import org.junit.jupiter.api.Test;

/** Tests that the space of deleted rows is reclaimed in the background (HAZARDS D12, D16, D22). */
class SpaceReclamationTest extends DiskFixture {
    private static final int ROWS = 12_000;
    private static final int ROW_BYTES = 4_000;
    private static final long DISK_BYTES = 100 << 20;

    private Storage storage;

    private long usedBytes() {
        return XodusLogFiles.listFileStartAddresses(dir.resolve("env")).size() * (long) XodusLogFiles.FILE_BYTES;
    }

    private void openStorage() {
        storage = Storage.open(dir, DELHI_IDENTITY, CONFIG, new DiskFaultHook() {
            @Override
            public void beforeIo(String call) {}

            @Override
            public long reportedFreeBytes(long bytes) {
                return DISK_BYTES - usedBytes();
            }
        });
        opened.add(storage);
    }

    private void putOrDeleteRows(int from, int to, boolean delete) {
        for (int first = from; first < to; first += 100) {
            int batch = first;
            storage.applyAtomically(() -> {
                GroupTables.Table rows = storage.groupTables(1).table("rows");
                for (int i = batch; i < batch + 100; i++) {
                    if (delete) {
                        rows.delete(bytes("key" + i));
                    } else {
                        rows.put(bytes("key" + i), new byte[ROW_BYTES]);
                    }
                }
            });
        }
        flushTables(storage);
    }

    private void awaitUsedBytesBelow(long bytes) {
        await().atMost(Duration.ofSeconds(120))
                .pollInterval(Duration.ofMillis(200))
                .until(() -> {
                    storage.runMaintenance(0);
                    return usedBytes() < bytes;
                });
    }

    @Test
    void D12_spaceOfDeletedRowsIsReclaimedWithoutFurtherWrites() {
        openStorage();
        putOrDeleteRows(0, ROWS, false);
        long peakBytes = usedBytes();
        assertThat(peakBytes).isGreaterThan((long) ROWS * ROW_BYTES);
        putOrDeleteRows(0, ROWS / 3, true);
        assertThat(storage.groupTables(1).table("rows").get(bytes("key" + (ROWS - 1))))
                .isNotNull(); // Leaves a read transaction open, as on an idle node.
        awaitUsedBytesBelow(peakBytes * 3 / 4);
    }

    /**
     * Shards with TTLs write their clocks periodically, so a node without clients may never have a second of silence.
     */
    @Test
    void D22_spaceIsReclaimedAlthoughClockTicksContinue() {
        storage = openStorage(dir);
        putOrDeleteRows(0, ROWS, false);
        putOrDeleteRows(0, ROWS, true);
        await().atMost(Duration.ofSeconds(30)).until(() -> {
            applyUpTo(storage, 1, storage.groupTables(1).lastApplied() + 1, 1);
            storage.runMaintenance(0);
            return usedBytes() < 32_000_000;
        });
    }

    @Test
    void D16_spacePinnedBySnapshotIsReclaimedAfterClose() {
        openStorage();
        putOrDeleteRows(0, ROWS, false);
        storage.runMaintenance(0);
        var snapshot = storage.groupTables(1).openSnapshot();
        putOrDeleteRows(0, ROWS / 2, true);
        long peakBytes = usedBytes();
        storage.runMaintenance(0);
        assertThat(snapshot.read(1)).isNotEmpty();
        snapshot.close();
        awaitUsedBytesBelow(peakBytes * 3 / 4);
    }

    @Test
    void D12_spaceIsReclaimedWhenNodeStartsWithFullDisk() {
        openStorage();
        putOrDeleteRows(0, ROWS, false);
        long peakBytes = usedBytes();
        putOrDeleteRows(0, ROWS / 3, true);
        storage.close();
        openStorage();
        awaitUsedBytesBelow(peakBytes * 3 / 4);
        assertThat(storage.groupTables(1).table("rows").get(bytes("key" + (ROWS - 1))))
                .hasSize(ROW_BYTES);
    }
}
