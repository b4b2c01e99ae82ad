package kvctl.node.net;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.channel.Channel;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.local.LocalChannel;
import io.netty.channel.local.LocalIoHandler;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests that TLS handshakes wait, in their order of arrival, while the handshake thread is busy. */
class TlsHandshakeQueueTest {
    private final EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(1, LocalIoHandler.newFactory());
    private final TlsHandshakeQueue queue = new TlsHandshakeQueue("test");
    private final CompletableFuture<Void> unblock = new CompletableFuture<>();

    @AfterEach
    void stopThreads() {
        unblock.complete(null);
        queue.close();
        eventLoop.shutdownGracefully(0, 0, TimeUnit.SECONDS);
    }

    @Test
    void waitingHandshakesStartWhenTheThreadHasCaughtUp() {
        Channel running = new LocalChannel();
        eventLoop.register(running).syncUninterruptibly();
        List<String> started = new CopyOnWriteArrayList<>();
        eventLoop
                .submit(() -> {
                    while (!queue.isBusy()) {
                        queue.executorFor(running).execute(unblock::join);
                    }
                    Channel closed = new LocalChannel();
                    queue.enqueue(new LocalChannel(), () -> started.add("first"));
                    queue.enqueue(closed, () -> started.add("closed"));
                    queue.enqueue(new LocalChannel(), () -> started.add("last"));
                    queue.remove(closed);
                })
                .syncUninterruptibly();
        assertThat(started).isEmpty();

        unblock.complete(null);
        await().untilAsserted(() -> assertThat(started).containsExactly("first", "last"));
    }
}
