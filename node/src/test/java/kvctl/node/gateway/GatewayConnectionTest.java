package kvctl.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.timeout.IdleStateEvent;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.KnownPeers;
import kvctl.node.auth.NodeIdentity;
import kvctl.node.loop.Inbox;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.server.Server;
import kvctl.node.topology.JvmMemory;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests how the node detects that the client of an HTTP or RESP connection has stalled or given up. */
class GatewayConnectionTest {
    private final EmbeddedChannel channel = new EmbeddedChannel();
    private GatewayConnection connection;

    @BeforeEach
    void addHandler() {
        Topology topology = Topology.defaults("test", 1, 1, 7101);
        NodeIdentity self =
                new NodeIdentity("test", topology, topology.node(1), 1, new KnownPeers(), AccessPolicy.OPEN, null);
        Inbox inbox = new Inbox(10, 1000, 10_000, 100 << 20);
        Server server = new Server(
                self, inbox, topology::shardMap, new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES), 1000, failure -> {});
        Gateway gateway = Gateway.create(self, server, null, nodeId -> true, channel.eventLoop());
        connection = new GatewayConnection(gateway.connections(), gateway.memory());
        channel.pipeline().addLast(connection);
    }

    @AfterEach
    void releaseBuffers() {
        channel.finishAndReleaseAll();
    }

    @Test
    void partialWriteOfALargeReplyCountsAsProgress() {
        channel.write(Unpooled.wrappedBuffer(new byte[4 << 20]));
        ChannelOutboundBuffer socket = channel.unsafe().outboundBuffer();
        socket.addFlush();
        long startMs = MonotonicClock.nowMs();
        connection.writeStallMs(startMs);

        socket.progress(1 << 20);
        assertThat(connection.writeStallMs(startMs + 2_000)).isZero();
        assertThat(connection.writeStallMs(startMs + 5_000)).isEqualTo(3_000);
    }

    @Test
    void halfCloseThatAStalledEventLoopSeesLateIsNotTakenForGivingUp() {
        channel.writeInbound(Unpooled.wrappedBuffer(new byte[10]));
        stallEventLoop(400);
        channel.pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
        assertThat(connection.isAbandonedByClient()).isFalse();
    }

    @Test
    void closeLongAfterTheLastRequestMeansThatTheClientHasGivenUp() {
        channel.writeInbound(Unpooled.wrappedBuffer(new byte[10]));
        for (int i = 0; i < 10; i++) {
            stallEventLoop(50);
        }
        channel.pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
        assertThat(connection.isAbandonedByClient()).isTrue();
    }

    @Test
    void idleConnectionHasNoTimerAndIsNotifiedByThePeriodicCheck() {
        List<Object> events = new ArrayList<>();
        channel.pipeline().addLast(new ChannelInboundHandlerAdapter() {
            @Override
            public void userEventTriggered(ChannelHandlerContext ctx, Object event) {
                events.add(event);
            }
        });
        assertThat(channel.runScheduledPendingTasks())
                .as("delay of the next timer")
                .isNegative();

        long nowMs = MonotonicClock.nowMs();
        connection.checkTimeouts(nowMs, 600_000, 1_000);
        assertThat(events).isEmpty();
        connection.checkTimeouts(nowMs + 600_000, 600_000, 1_000);
        assertThat(events).containsExactly(IdleStateEvent.READER_IDLE_STATE_EVENT);
        assertThat(channel.isOpen()).isTrue();
    }

    /** Lets time pass in which the event loop does nothing, and then runs the timers that are due. */
    private void stallEventLoop(long durationMs) {
        long endMs = MonotonicClock.nowMs() + durationMs;
        await().pollInterval(Duration.ofMillis(10)).until(() -> MonotonicClock.nowMs() >= endMs);
        channel.runScheduledPendingTasks();
    }
}
