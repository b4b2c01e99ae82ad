package kvctl.storage.memtable;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.raft.RaftStore.WritePressure;
import kvctl.storage.MemoryDisk;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.engine.StorageEngine;
import org.junit.jupiter.api.Test;

/** Tests that the memtables stay within their limit, with a background thread that runs only when the test lets it. */
class MemtableLimitTest {
    private static final StorageConfig CONFIG = new StorageConfig(1 << 20, 0, 1_000, 6 << 20);
    private static final byte[] KEY = {1};
    private static final int VALUE_BYTES = 1 << 20;

    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private final StateStore store = new StateStore(new MemoryDisk().openEngine(), tasks::add, CONFIG);

    @Test
    void A1_openViewsKeepTheirContentButNoMemtables() {
        List<StorageEngine.ReadView> views = new ArrayList<>();
        for (int i = 0; i < 40; i++) {
            overwrite(i);
            views.add(store.openView("table"));
            if (i % 4 == 3) {
                runFlushes();
            }
            assertThat(store.memtableBytes()).isLessThan(CONFIG.fullMemtableBytes());
        }
        store.flushAndWait();

        for (int i = 0; i < views.size(); i++) {
            List<Byte> seen = new ArrayList<>();
            views.get(i).scan("table", new byte[0], (key, value) -> seen.add(value[0]));
            assertThat(seen).containsExactly((byte) i);
            assertThat(((StateStoreView) views.get(i)).memtableCount()).isZero();
        }
    }

    @Test
    void memtablesThatViewsHaveFrozenAreFlushedInOneWrite() {
        StorageEngine engine = new MemoryDisk().openEngine();
        List<String> calls = new ArrayList<>();
        StorageEngine recording = (StorageEngine) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {StorageEngine.class}, (proxy, method, arguments) -> {
                    calls.add(method.getName());
                    return method.invoke(engine, arguments);
                });
        StateStore frequentlyViewed = new StateStore(recording, tasks::add, CONFIG);
        for (byte i = 0; i < 10; i++) {
            frequentlyViewed.put("table", KEY, new byte[] {i});
            frequentlyViewed.commit();
            frequentlyViewed.openView("table").close();
        }
        frequentlyViewed.flushAndWait();

        assertThat(calls).containsOnlyOnce("write");
        assertThat(engine.get("table", KEY)).containsExactly(9);
    }

    @Test
    void A1_fullMemtablesAreReportedInsteadOfBlocking() {
        List<WritePressure> pressures = new ArrayList<>();
        for (byte key = 0; !pressures.contains(WritePressure.FULL); key++) {
            store.put("table", new byte[] {key}, new byte[VALUE_BYTES]);
            store.commit();
            pressures.add(store.writePressure());
        }

        assertThat(pressures).isSorted().contains(WritePressure.LOW, WritePressure.HIGH);
        assertThat(store.memtableBytes()).isBetween(CONFIG.fullMemtableBytes(), CONFIG.memtableBytes());
        runFlushes();
        assertThat(store.writePressure()).isEqualTo(WritePressure.LOW);
    }

    @Test
    void A1_memtablesAndRowCacheShrinkWhileTheirMemoryIsLent() {
        StorageConfig config = CONFIG.withMemory(24 << 20, 38 << 20);
        StateStore lender = new StateStore(new MemoryDisk().openEngine(), tasks::add, config);
        AtomicLong borrowedBytes = new AtomicLong();
        lender.lendMemory(borrowedBytes::get);
        for (byte key = 0; key < 120; key++) {
            lender.put("table", new byte[] {key}, new byte[100_000]);
        }
        lender.commit();
        lender.flushAndWait();
        for (byte key = 0; key < 120; key++) {
            lender.get("table", new byte[] {key});
        }
        lender.beginTransaction();
        for (byte key = 0; key < 10; key++) {
            lender.put("other", new byte[] {key}, new byte[VALUE_BYTES]);
        }
        lender.commit();
        assertThat(lender.cacheBytes()).isGreaterThan(10 << 20);
        assertThat(lender.writePressure()).isEqualTo(WritePressure.LOW);

        borrowedBytes.set(config.lendableBytes());
        lender.beginTransaction();
        assertThat(lender.cacheBytes()).isLessThanOrEqualTo(1 << 20);
        assertThat(lender.writePressure()).isEqualTo(WritePressure.FULL);
        assertThat(lender.isFlushing()).isTrue();

        borrowedBytes.set(0);
        lender.beginTransaction();
        assertThat(lender.writePressure()).isEqualTo(WritePressure.LOW);
    }

    @Test
    void A1_lookupsOfSmallOrMissingRowsFillATransaction() {
        store.beginTransaction();
        for (int i = 0; i < 2500; i++) {
            store.get("table", new byte[] {0, (byte) (i >> 8), (byte) i});
            store.valueLength("table", new byte[] {1, (byte) (i >> 8), (byte) i});
        }

        assertThat(store.isTransactionFull()).isTrue();
    }

    private void overwrite(int marker) {
        byte[] value = new byte[VALUE_BYTES];
        value[0] = (byte) marker;
        store.put("table", KEY, value);
        store.commit();
    }

    private void runFlushes() {
        while (!tasks.isEmpty()) {
            tasks.remove().run();
            store.commit();
        }
    }
}
