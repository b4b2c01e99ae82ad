package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Scan;
import kvctl.client.Watch;
import kvctl.node.topology.Topology;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Checks that watches and scans lose nothing when the caller stops waiting for a result. */
class AbandonedFutureTest {
    private static final long TIMEOUT_MS = 60_000;
    private static final byte[] KEY = bytes("key");

    /** Enough keys to fill more than two pages of a scan. */
    private static final List<String> ROWS =
            IntStream.range(1000, 1600).mapToObj(i -> "{a}" + i).toList();

    private SimKvCluster cluster;
    private KvClient client;

    /**
     * The ways in which a caller can stop waiting for a future. Virtual time does not advance meanwhile, so the future
     * cannot complete first.
     */
    enum FutureAbandonMode {
        GET_TIMES_OUT,
        OR_TIMEOUT,
        COMPLETE_ON_TIMEOUT,
        CANCEL,
        INTERRUPT,
        INTERRUPT_BEFORE_TIMEOUT;

        void abandon(CompletableFuture<?> future) {
            switch (this) {
                case GET_TIMES_OUT ->
                    assertThatThrownBy(() -> future.get(0, MILLISECONDS)).isInstanceOf(TimeoutException.class);
                case OR_TIMEOUT ->
                    assertThatThrownBy(future.orTimeout(0, MILLISECONDS)::join)
                            .hasCauseInstanceOf(TimeoutException.class);
                case COMPLETE_ON_TIMEOUT ->
                    future.completeOnTimeout(null, 0, MILLISECONDS).join();
                case CANCEL -> future.cancel(true);
                case INTERRUPT -> interrupt(future);
                case INTERRUPT_BEFORE_TIMEOUT -> interrupt(future.orTimeout(1, DAYS));
            }
        }

        private static void interrupt(CompletableFuture<?> future) {
            Thread.currentThread().interrupt();
            assertThatThrownBy(future::get).isInstanceOf(InterruptedException.class);
        }
    }

    @BeforeEach
    void startCluster() {
        List<Topology.Group> groups = List.of(new Topology.Group(1, "g1", List.of(1, 2, 3)));
        cluster = new SimKvCluster(new Simulation(1), ClusterRunParameters.topology(2, 3, 40, 16 << 20, groups), true);
        client = cluster.startAllNodes().withClientTimeout(10_000).newClient().kv();
    }

    @ParameterizedTest
    @EnumSource
    void watchDeliversEveryEventOnceAfterAbandonedWaits(FutureAbandonMode mode) {
        Watch watch = startWatch();
        String start = watch.position();
        mode.abandon(watch.nextAsync());
        mode.abandon(watch.nextAsync());
        putAndAwaitDelivery("1");
        putAndAwaitDelivery("2");

        assertThat(watch.position()).isEqualTo(start);
        assertThat(eventValues(await(watch.nextAsync()))).containsExactly("1");
        assertThat(watch.position()).isEqualTo("1");
        assertThat(eventValues(await(watch.nextAsync()))).containsExactly("2");
    }

    @Test
    void interruptedWatchNextLosesNoEvent() {
        Watch watch = startWatch();
        Thread.currentThread().interrupt();
        assertThatThrownBy(watch::next).isInstanceOf(KvException.class);
        assertThat(Thread.interrupted()).isTrue();
        putAndAwaitDelivery("1");
        assertThat(eventValues(await(watch.nextAsync()))).containsExactly("1");
    }

    @Test
    void cancelAfterCompletionLosesNoEvent() {
        Watch watch = startWatch();
        CompletableFuture<?> next = watch.nextAsync();
        putAndAwaitDelivery("1");
        putAndAwaitDelivery("2");
        assertThat(next.cancel(true)).isFalse();
        assertThat(eventValues(await(watch.nextAsync()))).containsExactly("1");
    }

    @Test
    void eventThatIsReadAfterATimeoutIsNotRepeated() {
        Watch watch = startWatch();
        CompletableFuture<List<KeyEvent>> polled = watch.nextAsync();
        FutureAbandonMode.GET_TIMES_OUT.abandon(polled);
        putAndAwaitDelivery("1");
        List<String> received = new ArrayList<>(eventValues(polled.join()));
        polled.cancel(true);

        CompletableFuture<List<KeyEvent>> withCallback = watch.nextAsync();
        CompletableFuture<?> unused = withCallback.thenAccept(events -> received.addAll(eventValues(events)));
        FutureAbandonMode.GET_TIMES_OUT.abandon(withCallback);
        assertThatThrownBy(watch::nextAsync).isInstanceOf(IllegalStateException.class);
        putAndAwaitDelivery("2");
        putAndAwaitDelivery("3");
        received.addAll(eventValues(await(watch.nextAsync())));
        assertThat(received).containsExactly("1", "2", "3");
    }

    @ParameterizedTest
    @EnumSource
    void watchStillStartsAfterCallerStopsWaiting(FutureAbandonMode mode) {
        Watch watch = client.watch(KeyEvent.Scope.KEY, KEY, null);
        mode.abandon(watch.begun());
        await(watch.begun());
        assertThat(watch.position()).isEqualTo("0");
    }

    @ParameterizedTest
    @EnumSource
    void scanReturnsEveryRowOnceAfterAbandonedWaits(FutureAbandonMode mode) {
        Scan scan = writeRowsAndStartScan();
        mode.abandon(scan.next());
        mode.abandon(scan.next());
        cluster.runFor(1000);
        List<Response.Row> rows = new ArrayList<>(await(scan.next()));
        mode.abandon(scan.count());
        cluster.runFor(1000);
        mode.abandon(scan.rest());
        cluster.runFor(1000);
        rows.addAll(await(scan.rest()));
        assertThat(rows).extracting(row -> text(row.key())).isEqualTo(ROWS);
        assertThat(await(scan.next())).isEmpty();
    }

    private Watch startWatch() {
        Watch watch = client.watch(KeyEvent.Scope.KEY, KEY, null);
        await(watch.begun());
        return watch;
    }

    private Scan writeRowsAndStartScan() {
        for (int i = 0; i < ROWS.size(); i += 100) {
            Txn.Write[] puts = ROWS.subList(i, i + 100).stream()
                    .map(key -> Txn.Write.put(bytes(key), KEY))
                    .toArray(Txn.Write[]::new);
            await(client.txnAsync(Txn.of(puts), null));
        }
        return client.scan(bytes("{a}"), new byte[0], Long.MAX_VALUE);
    }

    /** Writes the value and waits until watches have received it. */
    private void putAndAwaitDelivery(String value) {
        await(client.putAsync(KEY, bytes(value)));
        cluster.runFor(1000);
    }

    private <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, TIMEOUT_MS);
    }

    private static List<String> eventValues(List<KeyEvent> events) {
        return events.stream().map(event -> text(event.value())).toList();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, UTF_8);
    }
}
