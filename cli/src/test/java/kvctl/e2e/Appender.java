package kvctl.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.client.Result;

/**
 * A background writer that appends "1;", "2;", "3;", ... to one key, so that a test can detect lost, duplicated or
 * reordered writes. Each append is sent after the previous one has been acknowledged and a pause has elapsed, until the
 * writer is stopped or a request fails. Callbacks run on the client's thread. This class is thread-safe.
 */
final class Appender {
    private final KvClient client;
    private final String key;
    private final Executor afterAPause;
    private final CompletableFuture<Integer> end = new CompletableFuture<>();
    private volatile boolean stopped;
    private int acknowledged;
    private long lastNanos;
    private long longestNanos;

    private Appender(KvClient client, String key, long pauseMs) {
        this.client = client;
        this.key = key;
        this.afterAPause = CompletableFuture.delayedExecutor(pauseMs, TimeUnit.MILLISECONDS);
    }

    /** Starts appending to {@code key}, which must not exist yet. */
    static Appender start(KvClient client, String key, long pauseMs) {
        Appender appender = new Appender(client, key, pauseMs);
        appender.lastNanos = System.nanoTime();
        appender.append(1);
        return appender;
    }

    private void append(int number) {
        client.appendAsync(key.getBytes(UTF_8), (number + ";").getBytes(UTF_8)).whenComplete((result, thrown) -> {
            if (thrown != null) {
                end.completeExceptionally(thrown);
                return;
            }
            acknowledged(number);
            if (stopped) {
                end.complete(number);
            } else {
                afterAPause.execute(() -> append(number + 1));
            }
        });
    }

    private synchronized void acknowledged(int number) {
        long now = System.nanoTime();
        longestNanos = Math.max(longestNanos, now - lastNanos);
        lastNanos = now;
        acknowledged = number;
    }

    String key() {
        return key;
    }

    synchronized int acknowledged() {
        return acknowledged;
    }

    /** Returns the longest time between two acknowledgements, including the pause between appends. */
    synchronized long longestGapMs() {
        return TimeUnit.NANOSECONDS.toMillis(longestNanos);
    }

    /** Returns whether an append has failed. */
    boolean failed() {
        return end.isCompletedExceptionally();
    }

    /**
     * Stops the writer, waits for the last append and asserts that the key contains every number exactly once and in
     * order. Throws if any append failed.
     */
    void stopAndVerify() {
        stopped = true;
        int last = client.await(end);
        StringBuilder expected = new StringBuilder();
        for (int number = 1; number <= last; number++) {
            expected.append(number).append(';');
        }
        Result result = client.get(key.getBytes(UTF_8));
        String stored = result.value() == null ? "" : new String(result.value(), UTF_8);
        assertThat(stored).as("%s, each append once and in order", key).isEqualTo(expected.toString());
    }
}
