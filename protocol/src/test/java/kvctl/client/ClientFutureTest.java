package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.protocol.KeyEvent;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests that a callback which waits for a future of the client fails instead of deadlocking the I/O thread. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ClientFutureTest {
    private static final byte[] KEY = {'k'};

    private final VirtualTransport net = new VirtualTransport(new FakeCluster(4, 1, 2, 3), 1);
    private final KvClient client =
            KvClient.builder().endpoints("127.0.0.1:1001").build(net);

    @Test
    void waitingInCallbackIsRejectedForEveryKindOfFuture() {
        List<Throwable> thrown = net.awaitResult(client.getAsync(KEY)
                .thenApply(ignored -> startRequests().stream()
                        .flatMap(future -> List.<ThrowingCallable>of(
                                () -> future.get(1, TimeUnit.MILLISECONDS),
                                future::get,
                                future::join,
                                future.thenApply(result -> 1).exceptionally(failure -> 2)::join)
                                .stream())
                        .map(wait -> catchThrowable(wait))
                        .toList()));
        assertThat(thrown)
                .isNotEmpty()
                .allSatisfy(each -> assertThat(each)
                        .isInstanceOf(IllegalStateException.class)
                        .hasMessageContaining("cannot wait on the client's I/O thread"));
    }

    private List<CompletableFuture<?>> startRequests() {
        Watch watch = client.watch(KeyEvent.Scope.KEY, KEY, null);
        KvLock lock = client.requestLock(KEY, Duration.ofSeconds(5), Duration.ZERO);
        return List.of(
                client.putAsync(KEY, KEY),
                client.getAsync("k"),
                client.putAsync("", "invalid key").exceptionallyCompose(failure -> client.getAsync(KEY)),
                client.admin().shardMapAsync(),
                client.scan("").rest(),
                watch.begun(),
                watch.nextAsync(),
                lock.acquired(),
                lock.lost());
    }

    @Test
    void completedFutureCanBeJoinedInCallback() {
        net.awaitResult(client.putAsync("k", "1"));
        CompletableFuture<String> first = client.getAsync("k");
        CompletableFuture<String> second = client.getAsync("k");
        String both =
                net.awaitResult(CompletableFuture.allOf(first, second).thenApply(all -> first.join() + second.join()));
        assertThat(both).isEqualTo("11");
    }

    @Test
    void copiesStayIndependentAndOnlyUnusedOnesAreCollected() {
        CompletableFuture<String> source = new CompletableFuture<>();
        FutureCopies<String> copies = new FutureCopies<>(net, source);
        WeakReference<?> polled = new WeakReference<>(copies.get());
        CompletableFuture<?> either = CompletableFuture.anyOf(copies.get(), new CompletableFuture<>());
        List<CompletableFuture<String>> older =
                Stream.generate(copies::get).limit(100).collect(Collectors.toList());
        CompletableFuture<String> callback = older.remove(0).thenApply(value -> value + "!");
        copies.get().cancel(false);

        System.gc();
        assertThat(polled.get()).isNull();
        source.complete("lost");
        assertThat(callback).isCompletedWithValue("lost!");
        assertThat(either).isCompleted();
        assertThat(older).allMatch(each -> "lost".equals(each.getNow(null)));
    }
}
