package kvctl.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.memtable.StateStore;
import org.junit.jupiter.api.Test;

/** Tests that a flush is throttled only while nothing depends on its completion. */
class FlushThrottlingTest {
    private static final StorageConfig CONFIG = StorageConfig.DEFAULT;

    private final Deque<Runnable> tasks = new ArrayDeque<>();
    private final List<Boolean> throttledByFlush = new ArrayList<>();
    private final StateStore store = new StateStore(recordingEngine(), tasks::add, CONFIG);
    private boolean isThrottled;
    private byte nextKey;

    @Test
    void flushIsThrottledUntilTheNextMemtableIsAlmostFull() {
        commitPercentOfMemtable(store, 101);
        commitPercentOfMemtable(store, 50);
        assertThat(isThrottled).isTrue();
        commitPercentOfMemtable(store, 30);
        assertThat(isThrottled).isFalse();
    }

    @Test
    void flushThatStartsLateIsNotThrottled() {
        commitPercentOfMemtable(store, 101);
        store.startFlush();
        tasks.remove().run();
        for (int i = 0; i < 2; i++) {
            commitPercentOfMemtable(store, 101);
            tasks.remove().run();
        }
        assertThat(throttledByFlush).containsExactly(false, false, true);
    }

    @Test
    void flushAfterAnIdlePeriodIsNotLate() {
        commitPercentOfMemtable(store, 101);
        store.startFlush();
        store.flushAndWait();
        commitPercentOfMemtable(store, 101);
        assertThat(isThrottled).isTrue();
    }

    @Test
    void awaitedFlushIsNotThrottled() {
        commitPercentOfMemtable(store, 1);
        store.flushAndWait();
        assertThat(throttledByFlush).containsExactly(false);
    }

    @Test
    void flushWithoutBackgroundThreadIsNotThrottled() {
        commitPercentOfMemtable(new StateStore(recordingEngine(), null, CONFIG), 1);
        assertThat(throttledByFlush).containsExactly(false);
    }

    private void commitPercentOfMemtable(StateStore target, int percent) {
        target.put("table", new byte[] {nextKey++}, new byte[(int) (CONFIG.flushThresholdBytes() * percent / 100)]);
        target.commit();
    }

    private StorageEngine recordingEngine() {
        return (StorageEngine) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {StorageEngine.class}, (proxy, method, args) -> {
                    if (method.getName().equals("setWritesThrottled")) {
                        isThrottled = (Boolean) args[0];
                    } else if (method.getName().equals("write")) {
                        throttledByFlush.add(isThrottled);
                    }
                    return switch (method.getName()) {
                        case "readWaitNs" -> 0L;
                        case "isSpaceExhausted" -> false;
                        default -> null;
                    };
                });
    }
}
