package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import kvctl.raft.Entry;
import kvctl.raft.RaftStore.LogStart;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Benchmarks on-disk storage and prints the throughput on this machine. It has no performance assertions.
 */
class ThroughputTool {
    private static final long RUN_DURATION_NS = 1_500_000_000L;

    @TempDir
    Path dir;

    @Test
    void measuresEntriesPerSecond() {
        for (int batch : new int[] {1, 64, 256}) {
            measureAndPrintThroughput(batch, false);
            measureAndPrintThroughput(batch, true);
        }
    }

    /**
     * Measures and prints the throughput for one batch size. Each iteration durably saves a batch of 150-byte entries
     * and, if {@code withApply} is set, applies them as rows with 112-byte values.
     */
    private void measureAndPrintThroughput(int batch, boolean withApply) {
        Path data = dir.resolve("data-" + batch + withApply);
        try (Storage storage = Storage.open(data, new StorageIdentity("c", "n", 1), StorageConfig.DEFAULT)) {
            SplittableRandom random = new SplittableRandom(1);
            GroupTables tables = storage.groupTables(1);
            GroupTables.Table rows = tables.table("rows");
            byte[] command = new byte[150];
            long index = 0;
            long compactedIndex = 0;
            long iterations = 0;
            long start = System.nanoTime();
            while (System.nanoTime() - start < RUN_DURATION_NS) {
                List<Entry> entries = new ArrayList<>(batch);
                for (int i = 0; i < batch; i++) {
                    entries.add(Entry.ofCommand(++index, 1, command));
                }
                LogStart newStart = null;
                if (withApply && index - compactedIndex > 20_000) {
                    compactedIndex = index - 10_000;
                    newStart = new LogStart(compactedIndex, 1);
                }
                storage.save(List.of(new RaftStateUpdate(1, null, newStart, entries, null)));
                if (withApply) {
                    long last = index;
                    storage.applyAtomically(() -> {
                        for (int i = 0; i < batch; i++) {
                            byte[] key = ByteBuffer.allocate(16)
                                    .putInt(random.nextInt(100_000))
                                    .array();
                            rows.put(key, new byte[112]);
                        }
                        tables.setLastApplied(last, 1);
                    });
                }
                iterations++;
            }
            double seconds = (System.nanoTime() - start) / 1e9;
            assertThat(index).isPositive();
            System.out.printf(
                    "batch %d%s: %.0f entries/s, %.0f iterations/s, %d MiB on disk%n",
                    batch,
                    withApply ? " with apply" : "",
                    index / seconds,
                    iterations / seconds,
                    storage.diskUsage().bytes() >> 20);
        }
    }
}
