package kvctl.storage;

import static kvctl.storage.StorageContract.DELHI;
import static kvctl.storage.StorageContract.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Tests that the space of deleted rows is reclaimed when disk space is low (HAZARDS D12, D16). */
class CleaningTest extends DiskFixture {
    private static final int ROWS = 12_000;
    private static final int ROW_BYTES = 4_000;
    private static final long DISK_BYTES = 100 << 20;

    private Storage storage;

    private long usedBytes() {
        return XodusFiles.addresses(dir.resolve("env")).size() * (long) XodusFiles.FILE_BYTES;
    }

    private void start() {
        storage = Storage.open(dir, DELHI, CONFIG, new DiskFaults() {
            @Override
            public void before(String call) {}

            @Override
            public long freeBytes(long bytes) {
                return DISK_BYTES - usedBytes();
            }
        });
        opened.add(storage);
    }

    private void write(int from, int to, boolean delete) {
        for (int first = from; first < to; first += 100) {
            int batch = first;
            storage.applyAtomically(() -> {
                Tables.Table rows = storage.tables(1).table("rows");
                for (int i = batch; i < batch + 100; i++) {
                    if (delete) {
                        rows.delete(bytes("key" + i));
                    } else {
                        rows.put(bytes("key" + i), new byte[ROW_BYTES]);
                    }
                }
            });
        }
        flush(storage);
    }

    private void awaitLessThan(long bytes) {
        await().atMost(Duration.ofSeconds(120))
                .pollInterval(Duration.ofMillis(200))
                .until(() -> {
                    storage.maintain(0);
                    return usedBytes() < bytes;
                });
    }

    @Test
    void D12_aThirdOfTheDataDeletedGivesItsRoomBackWhileNothingElseIsWritten() {
        start();
        write(0, ROWS, false);
        long full = usedBytes();
        assertThat(full).isGreaterThan((long) ROWS * ROW_BYTES);
        write(0, ROWS / 3, true);
        assertThat(storage.tables(1).table("rows").get(bytes("key" + (ROWS - 1))))
                .isNotNull(); // Leaves a read transaction open, as on an idle node.
        awaitLessThan(full * 3 / 4);
    }

    @Test
    void D16_roomComesBackWhenTheSnapshotThatHeldItIsClosed() {
        start();
        write(0, ROWS, false);
        storage.maintain(0);
        var snapshot = storage.tables(1).openSnapshot();
        write(0, ROWS / 2, true);
        long full = usedBytes();
        storage.maintain(0);
        assertThat(snapshot.read(1)).isNotEmpty();
        snapshot.close();
        awaitLessThan(full * 3 / 4);
    }

    @Test
    void D12_aNodeThatIsFullWhenItStartsGetsOutAsWell() {
        start();
        write(0, ROWS, false);
        long full = usedBytes();
        write(0, ROWS / 3, true);
        storage.close();
        start();
        awaitLessThan(full * 3 / 4);
        assertThat(storage.tables(1).table("rows").get(bytes("key" + (ROWS - 1))))
                .hasSize(ROW_BYTES);
    }
}
