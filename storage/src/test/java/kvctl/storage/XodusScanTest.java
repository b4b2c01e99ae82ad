package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import kvctl.storage.common.RowVisitor;
import org.junit.jupiter.api.Test;

/** Tests scans of rows that have been flushed to Xodus's Patricia trees. */
class XodusScanTest extends DiskFixture {
    private static final byte[] KEY_BYTES = {0, 1, 127, -128, -1};

    private final NavigableMap<byte[], byte[]> model = new TreeMap<>(Arrays::compareUnsigned);

    @Test
    void scanFromAnyKeyMatchesASortedMap() {
        Random random = new Random(1);
        for (int i = 0; i < 400; i++) {
            byte[] value = new byte[i % 50 == 0 ? random.nextInt(600_000) : random.nextInt(20)];
            random.nextBytes(value);
            model.put(randomKey(random, 1), value);
        }
        GroupTables.Table table = storeModel();

        for (int i = 0; i < 2000; i++) {
            byte[] from = randomKey(random, 0);
            List<byte[]> keys = new ArrayList<>();
            table.scan(from, 3, (key, value) -> keys.add(key) && Arrays.equals(value, model.get(key)));
            assertThat(keys)
                    .as("from %s", Arrays.toString(from))
                    .containsExactlyElementsOf(
                            model.tailMap(from, true).keySet().stream().limit(3).toList());
        }
    }

    @Test
    void A1_scanDoesNotReadTheLargeValuesOfThePrefixesOfItsKeys() {
        for (int length = 1; length <= 9; length++) {
            model.put(new byte[length], new byte[length < 9 ? 1 << 20 : 1]);
        }
        GroupTables.Table table = storeModel();
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        List<byte[]> keys = new ArrayList<>();
        RowVisitor collector = (key, value) -> keys.add(key);
        table.scan(new byte[9], collector);

        long allocatedBefore = threads.getCurrentThreadAllocatedBytes();
        table.scan(new byte[9], collector);

        assertThat(threads.getCurrentThreadAllocatedBytes() - allocatedBefore)
                .as("bytes allocated for pages")
                .isLessThan(1 << 20);
        assertThat(keys).containsExactly(new byte[9], new byte[9]);
    }

    @Test
    void D3_interruptsDoNotFailReadsAndStayVisibleToTheCaller() {
        for (int i = 0; i < 100; i++) {
            model.put(new byte[] {(byte) i}, new byte[100_000]);
        }
        GroupTables.Table table = storeModel();
        Thread reader = Thread.currentThread();
        AtomicBoolean isReading = new AtomicBoolean(true);
        Thread interrupter = new Thread(() -> {
            while (isReading.get()) {
                reader.interrupt();
                LockSupport.parkNanos(100_000);
            }
        });
        List<byte[]> keys = new ArrayList<>();

        reader.interrupt();
        interrupter.start();
        try {
            table.scan(new byte[0], (key, value) -> keys.add(key) && Arrays.equals(value, model.get(key)));
        } finally {
            isReading.set(false);
            while (interrupter.isAlive()) {
                Thread.onSpinWait();
            }
        }

        assertThat(Thread.interrupted()).isTrue();
        assertThat(keys).containsExactlyElementsOf(model.keySet());
    }

    private static byte[] randomKey(Random random, int minLength) {
        byte[] key = new byte[random.nextInt(minLength, 8)];
        for (int i = 0; i < key.length; i++) {
            key[i] = KEY_BYTES[random.nextInt(KEY_BYTES.length)];
        }
        return key;
    }

    private GroupTables.Table storeModel() {
        Storage storage = openStorage(dir);
        GroupTables.Table table = storage.groupTables(1).table("rows");
        storage.applyAtomically(() -> model.forEach(table::put));
        storage.flushTables();
        return table;
    }
}
