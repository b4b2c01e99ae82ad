package kvctl.storage.memtable;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.IntConsumer;
import kvctl.storage.MemoryDisk;
import kvctl.storage.common.StorageConfig;
import org.junit.jupiter.api.Test;

/** Checks in which maintenance intervals a {@link StateStore} flushes a memtable that is not full. */
final class FlushScheduleTest {
    private static final String TABLE = "table/1/1/kv";
    private static final byte[] KEY = {1};

    private final MemoryDisk disk = new MemoryDisk();
    private final StateStore store = new StateStore(disk.openEngine(), Runnable::run, StorageConfig.DEFAULT);

    @Test
    void counterIsFlushedTwiceAMinute() {
        assertThat(intervalsWithFlush(interval -> put(interval % 3 == 0 ? -1 : 8)))
                .containsExactly(30, 60);
    }

    @Test
    void steadyLoadIsFlushedTwiceAMinute() {
        assertThat(intervalsWithFlush(interval -> put(100_000))).containsExactly(30, 60);
    }

    @Test
    void singleWriteIsFlushedEventually() {
        assertThat(intervalsWithFlush(interval -> put(interval == 11 ? 8 : -1))).containsExactly(40);
    }

    @Test
    void burstIsFlushedOnceItHasEnded() {
        assertThat(intervalsWithFlush(interval -> put(interval <= 3 ? 100_000 : -1)))
                .containsExactly(4);
    }

    @Test
    void D12_deletionOfALargeValueIsFlushedPromptly() {
        put(1_000_000);
        store.flushAndWait();
        assertThat(intervalsWithFlush(interval -> store.delete(TABLE, KEY))).containsExactly(2);
    }

    @Test
    void D12_droppedTableIsFlushedAtOnce() {
        put(8);
        store.flushAndWait();
        store.dropTable(TABLE);
        assertThat(intervalsWithFlush(interval -> {})).containsExactly(1);
    }

    @Test
    void D12_everyIntervalIsFlushedWhenSpaceIsLow() {
        disk.setFreeBytes(StorageConfig.LOW_SPACE_THRESHOLD_BYTES - 1);
        assertThat(intervalsWithFlush(interval -> put(8))).hasSize(60);
    }

    /** Writes a value of the given length, or nothing if that is negative. */
    private void put(int bytes) {
        if (bytes >= 0) {
            store.put(TABLE, KEY, new byte[bytes]);
        }
    }

    /** Runs 60 intervals, numbered from 1, and returns those after which changes were flushed. */
    private List<Integer> intervalsWithFlush(IntConsumer load) {
        List<Integer> flushed = new ArrayList<>();
        int[] interval = {0};
        store.setCheckpointHook(() -> () -> flushed.add(interval[0]));
        while (++interval[0] <= 60) {
            load.accept(interval[0]);
            store.commit();
            store.runMaintenance();
        }
        return flushed;
    }
}
