package kvctl.storage.xodus;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import kvctl.storage.common.DiskFaultHook;
import kvctl.storage.common.Prefetch;
import kvctl.storage.common.RowCursor;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.engine.StorageEngine;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests prefetching on real files and threads, against a map of the expected rows. */
class PrefetchTest {
    private static final String TABLE = StorageEngine.STATE_TABLE_PREFIX + "kv";
    private static final byte[] EMPTY = new byte[0];
    private static final int KEYS = 6_000;

    private final SplittableRandom random = new SplittableRandom(1);
    private final NavigableMap<byte[], byte[]> rows = new TreeMap<>(Arrays::compareUnsigned);
    private final Queue<Runnable> cleanerTasks = new ConcurrentLinkedQueue<>();
    private XodusLogFiles files;
    private XodusEngine engine;

    @BeforeEach
    void openEngine(@TempDir Path dir) throws IOException {
        files = new XodusLogFiles(dir);
        files.recoverLogEnd();
        engine = new XodusEngine(dir, StorageConfig.DEFAULT, files, cleanerTasks::add);
        for (int i = 0; i < 4; i++) {
            writeRandomRows(KEYS / 2, 4_000);
        }
    }

    @AfterEach
    void closeEngine() {
        engine.close();
    }

    /** Returns a number as a key, so that many keys are prefixes of others. */
    private byte[] randomKey() {
        return Integer.toString(random.nextInt(KEYS)).getBytes(UTF_8);
    }

    private void writeRandomRows(int count, int maxValueBytes) {
        Map<byte[], byte[]> changes = new TreeMap<>(Arrays::compareUnsigned);
        for (int i = 0; i < count; i++) {
            byte[] value = new byte[random.nextInt(maxValueBytes)];
            random.nextBytes(value);
            changes.put(randomKey(), value);
        }
        engine.write(batch -> changes.forEach(batch.openTable(TABLE)::write));
        engine.refreshReadView();
        rows.putAll(changes);
    }

    private static void awaitDone(Prefetch prefetch) {
        await().pollInSameThread().pollInterval(Duration.ofMillis(1)).until(prefetch::isDone);
    }

    private void readRandomRows(boolean needsValues) {
        byte[] key = randomKey();
        awaitDone(engine.prefetch(TABLE, key));
        assertThat(engine.get(TABLE, key)).isEqualTo(rows.get(key));

        byte[] from = randomKey();
        awaitDone(engine.prefetch(
                TABLE, from, new Prefetch.Range(EMPTY, 50, Long.MAX_VALUE, needsValues, Long.MAX_VALUE)));
        RowCursor cursor = engine.openCursor(TABLE, from);
        rows.tailMap(from).entrySet().stream().limit(50).forEach(row -> {
            assertThat(cursor.advance()).isTrue();
            assertThat(cursor.key()).isEqualTo(row.getKey());
            assertThat(cursor.valueLength()).isEqualTo(row.getValue().length);
            assertThat(cursor.value()).isEqualTo(row.getValue());
        });
    }

    @Test
    void A16_prefetchedReadsDoNotTouchTheDisk() {
        for (int i = 0; i < 100; i++) {
            readRandomRows(true);
        }

        assertThat(engine.readWaitNs()).isZero();
        assertThat(engine.prefetchedBytes()).isBetween(1L, StorageConfig.DEFAULT.prefetchCacheBytes());
        await().until(() -> {
            engine.runMaintenance(false);
            return engine.prefetchedBytes() == 0;
        });
    }

    @Test
    void prefetchEndsAtItsTimeLimitAndAtTheEndOfItsPrefix() {
        byte[] prefix = "123".getBytes(UTF_8);
        awaitDone(engine.prefetch(TABLE, EMPTY, new Prefetch.Range(EMPTY, KEYS, Long.MAX_VALUE, true, 0)));
        awaitDone(engine.prefetch(TABLE, prefix, Prefetch.Range.ofRows(prefix, Long.MAX_VALUE)));

        assertThat(engine.prefetchedBytes()).isBetween(1L, 100_000L);
    }

    @Test
    void partlyCachedAndOverwrittenRowsAreReadCorrectly() {
        for (int i = 0; i < 100; i++) {
            writeRandomRows(i % 10 == 0 ? 5 : 30, i % 10 == 0 ? 1 << 20 : 4_000);
            readRandomRows(random.nextBoolean());
        }
    }

    @Test
    void cleanerKeepsTheFilesOfAQueuedPrefetch() {
        CompletableFuture<Void> gate = new CompletableFuture<>();
        engine.setPrefetchListener(gate::join);
        List<Prefetch> prefetches = new ArrayList<>();
        try {
            for (int i = 0; i < Prefetcher.MAX_QUEUED + 100; i++) {
                prefetches.add(engine.prefetch(TABLE, randomKey(), Prefetch.Range.ofRows(EMPTY, 1)));
            }
            assertThat(engine.prefetch(TABLE, EMPTY, Prefetch.Range.ofRows(EMPTY, 1)))
                    .as("beyond the limit")
                    .isSameAs(Prefetch.NONE);
            writeRandomRows(2 * KEYS, 4_000);
            writeRandomRows(2 * KEYS, 4_000);
            assertThat(cleanAndCountDeletedBytes()).isZero();
        } finally {
            gate.complete(null);
        }

        await().until(() -> cleanAndCountDeletedBytes() > 0);
        assertThat(prefetches).allMatch(Prefetch::isDone);
        readRandomRows(true);
    }

    @Test
    void M17_stalledPrefetchAndProbeAreMeasuredBeforeTheyFinish() {
        assertStallIsMeasured(() -> engine.prefetch(TABLE, EMPTY, Prefetch.Range.ofRows(EMPTY, 1 << 20)));
        assertStallIsMeasured(engine::startProbeRead);
    }

    private void assertStallIsMeasured(Runnable startRead) {
        CompletableFuture<Void> gate = new CompletableFuture<>();
        Thread loop = Thread.currentThread();
        files.setFaultHook(new DiskFaultHook() {
            @Override
            public void beforeIo(String operation) {}

            @Override
            public void beforeRead() {
                if (!Thread.currentThread().equals(loop)) {
                    gate.join();
                }
            }
        });
        try {
            startRead.run();
            await().until(() -> engine.readTimer().takeSampleMs().orElse(0) >= 50);
        } finally {
            gate.complete(null);
        }
        await().until(() -> engine.readTimer().takeSampleMs().isEmpty());
    }

    private long cleanAndCountDeletedBytes() {
        engine.runMaintenance(true);
        engine.runMaintenance(true);
        while (!cleanerTasks.isEmpty()) {
            cleanerTasks.remove().run();
        }
        return engine.diskUsage().cleanedBytes();
    }

    @Test
    void diskIsSlowOnlyWhileManyReadsWait() {
        ReadLatency latency = new ReadLatency();
        for (int i = 0; i < 20; i++) {
            latency.record(1_000_000, 4096);
        }
        assertThat(latency.isSlow()).isTrue();

        for (int i = 1; i <= 200; i++) {
            latency.record(i % 20 == 0 ? 50_000_000 : 40_000, 64 << 10);
        }
        assertThat(latency.isSlow())
                .as("with a thread that is often descheduled")
                .isFalse();
    }
}
