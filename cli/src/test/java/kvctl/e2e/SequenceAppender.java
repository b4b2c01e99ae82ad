package kvctl.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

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
public final class SequenceAppender {
    private final KvClient client;
    private final String key;
    private final Executor delayedExecutor;
    private final CompletableFuture<Integer> completion = new CompletableFuture<>();
    private volatile boolean stopped;
    private int acknowledgedCount;
    private long lastAckNanos;
    private long longestGapNanos;

    private SequenceAppender(KvClient client, String key, long pauseMs) {
        this.client = client;
        this.key = key;
        this.delayedExecutor = CompletableFuture.delayedExecutor(pauseMs, TimeUnit.MILLISECONDS);
    }

    /** Starts appending to {@code key}, which must not exist yet. */
    public static SequenceAppender start(KvClient client, String key, long pauseMs) {
        SequenceAppender appender = new SequenceAppender(client, key, pauseMs);
        appender.lastAckNanos = System.nanoTime();
        appender.append(1);
        return appender;
    }

    private void append(int number) {
        client.appendAsync(key.getBytes(UTF_8), (number + ";").getBytes(UTF_8)).whenComplete((result, error) -> {
            if (error != null) {
                completion.completeExceptionally(error);
                return;
            }
            recordAck(number);
            if (stopped) {
                completion.complete(number);
            } else {
                delayedExecutor.execute(() -> append(number + 1));
            }
        });
    }

    private synchronized void recordAck(int number) {
        long now = System.nanoTime();
        longestGapNanos = Math.max(longestGapNanos, now - lastAckNanos);
        lastAckNanos = now;
        acknowledgedCount = number;
    }

    public String key() {
        return key;
    }

    public synchronized int acknowledgedCount() {
        return acknowledgedCount;
    }

    /** Returns the longest time between two acknowledgements, including the pause between appends. */
    public synchronized long longestGapMs() {
        return TimeUnit.NANOSECONDS.toMillis(longestGapNanos);
    }

    /** Waits until one more append has been acknowledged or has failed. */
    public void awaitNextAppend() {
        int before = acknowledgedCount();
        await().until(() -> acknowledgedCount() > before || hasFailed());
    }

    /** Returns whether an append has failed. */
    public boolean hasFailed() {
        return completion.isCompletedExceptionally();
    }

    /**
     * Stops the writer, waits for the last append and asserts that the key contains every number exactly once and in
     * order. Throws if any append failed.
     */
    public void stopAndVerify() {
        stopped = true;
        int last = client.await(completion);
        StringBuilder expected = new StringBuilder();
        for (int number = 1; number <= last; number++) {
            expected.append(number).append(';');
        }
        Result result = client.get(key.getBytes(UTF_8));
        String stored = result.value() == null ? "" : new String(result.value(), UTF_8);
        assertThat(stored).as("%s, each append once and in order", key).isEqualTo(expected.toString());
    }
}
