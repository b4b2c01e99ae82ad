package kvctl.node.http;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import kvctl.node.TestCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests HTTP watches of a real node, while the test decides when the tasks of their fan-outs run. */
class WatchFanoutTest {
    /** Holds the tasks. Writes are scheduled tasks, whereas the encoding of new events is an ordinary task. */
    private final EmbeddedChannel tasks = new EmbeddedChannel();

    private TestCluster cluster;
    private WatchStreams watches;

    /** Collects the text of one stream. */
    private static final class Receiver extends ChannelOutboundHandlerAdapter {
        final StringBuffer text = new StringBuffer();

        @Override
        public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
            if (message instanceof HttpContent chunk) {
                text.append(chunk.content().toString(UTF_8));
                chunk.release();
            }
            promise.setSuccess();
        }

        boolean hasReceived(String part) {
            return text.indexOf(part) >= 0;
        }
    }

    @BeforeEach
    void startNode(@TempDir Path directory) throws IOException {
        cluster = new TestCluster(directory, 1, "{ g1: [n1] }", "{}").startAll();
        cluster.awaitLeader(1);
        watches = cluster.callOnGateway(1, gateway -> new WatchStreams(gateway, tasks.eventLoop()));
    }

    @AfterEach
    void stopNode() {
        cluster.close();
    }

    @Test
    void T5_newStreamDoesNotReceiveAnEarlierEventThatTheSharedFanoutHasYetToEncode() {
        Receiver first = openStream();
        put("key-before");
        Receiver second = openStream();
        assertThat(first.text).doesNotContain("key-before");

        put("key-after");
        runUntil(tasks::runPendingTasks, () -> first.hasReceived("key-after") && second.hasReceived("key-after"));
        assertThat(first.text).containsOnlyOnce("key-before");
        assertThat(second.text).doesNotContain("key-before");
    }

    /** Opens a stream and waits for its first event, without letting any fan-out encode events that arrive. */
    private Receiver openStream() {
        Receiver receiver = new Receiver();
        cluster.callOnGateway(1, gateway -> {
            ChannelHandlerContext ctx = new EmbeddedChannel(receiver, new ChannelOutboundHandlerAdapter())
                    .pipeline()
                    .lastContext();
            try {
                new WatchStream(
                                ctx,
                                watches,
                                new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, "/v1/watch?prefix=key"))
                        .start(rejection -> {});
            } catch (HttpException e) {
                throw new AssertionError(e);
            }
            return null;
        });
        runUntil(tasks::runScheduledPendingTasks, () -> receiver.hasReceived("begun"));
        return receiver;
    }

    private void put(String key) {
        cluster.callOnGateway(1, gateway -> gateway.clients().sharedClient().putAsync(key, "value"))
                .join();
    }

    private void runUntil(Runnable step, BooleanSupplier condition) {
        await().atMost(Duration.ofSeconds(60))
                .pollInterval(Duration.ofMillis(5))
                .until(() -> cluster.callOnGateway(1, gateway -> {
                    step.run();
                    return condition.getAsBoolean();
                }));
    }
}
