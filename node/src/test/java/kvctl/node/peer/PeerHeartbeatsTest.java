package kvctl.node.peer;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.node.fault.FaultRegistry;
import kvctl.protocol.Feature;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests {@link PeerLinkMonitor} and {@link HeartbeatResponder}, the two ends of a peer connection, in virtual time. */
class PeerHeartbeatsTest {
    private static final int OLD_VERSION = Feature.PEER_HEARTBEATS.version() - 1;

    private final PeerLinkMonitor monitor = new PeerLinkMonitor(FaultRegistry.createDisabled(), 2, 500);
    private final List<Long> timeoutsMs = new ArrayList<>();
    private EmbeddedChannel channel;
    private boolean isCut;

    @BeforeEach
    void openChannel() {
        channel = new EmbeddedChannel();
        channel.freezeTime();
    }

    private void connect(int protocolVersion) {
        openChannel();
        monitor.start(channel, protocolVersion, timeoutMs -> {
            timeoutsMs.add(timeoutMs);
            channel.pipeline().close();
        });
        if (protocolVersion > OLD_VERSION) {
            monitor.onHeartbeat(channel);
        }
    }

    private HeartbeatResponder startResponder() {
        HeartbeatResponder responder = new HeartbeatResponder(channel, () -> isCut);
        responder.start();
        runFor(PeerHeartbeats.INTERVAL_MS, () -> {});
        return responder;
    }

    /** Runs the action before each interval, and returns the number of heartbeats that were sent. */
    private int runFor(long durationMs, Runnable action) {
        channel.outboundMessages().clear();
        for (long ms = 0; ms < durationMs && channel.isOpen(); ms += PeerHeartbeats.INTERVAL_MS) {
            action.run();
            channel.advanceTimeBy(PeerHeartbeats.INTERVAL_MS, TimeUnit.MILLISECONDS);
            channel.runScheduledPendingTasks();
        }
        return channel.outboundMessages().size();
    }

    @Test
    void A12_onlyHeartbeatsKeepTheConnectionOpen() {
        connect(Feature.PEER_HEARTBEATS.version());
        assertThat(runFor(60_000, () -> monitor.onHeartbeat(channel))).isEqualTo(120);
        assertThat(monitor.isOverdue()).isFalse();

        runFor(1000, monitor::onReplyReceived);
        assertThat(monitor.isOverdue()).isTrue();
        assertThat(timeoutsMs).isEmpty();

        runFor(1000, monitor::onReplyReceived);
        assertThat(timeoutsMs).containsExactly(2000L);
    }

    @Test
    void linkStaysOverdueUntilTheNewConnectionEchoesAHeartbeat() {
        connect(Feature.PEER_HEARTBEATS.version());
        runFor(3000, () -> {});

        connect(Feature.PEER_HEARTBEATS.version());
        assertThat(monitor.isOverdue()).isTrue();
        monitor.onHeartbeat(channel);
        assertThat(monitor.isOverdue()).isFalse();
    }

    @Test
    void pauseOfTheLocalProcessDoesNotCountAsSilence() {
        connect(Feature.PEER_HEARTBEATS.version());

        channel.advanceTimeBy(1, TimeUnit.HOURS);
        channel.runScheduledPendingTasks();

        assertThat(timeoutsMs).isEmpty();
        assertThat(monitor.isOverdue()).isFalse();
    }

    /** An older peer would take heartbeats as proof that its own connection to this node works. */
    @Test
    void olderPeerGetsNoHeartbeatsAndKeepsItsConnectionWhileIdleOrReplying() {
        connect(OLD_VERSION);

        assertThat(runFor(60_000, () -> {})).isZero();
        runFor(60_000, () -> {
            monitor.onReplyReceived();
            monitor.onRequestSent();
        });

        assertThat(timeoutsMs).isEmpty();
    }

    @Test
    void A12_replyTimeoutOfAnOlderPeerDoublesUntilItReplies() {
        for (int i = 0; i < 4; i++) {
            connect(OLD_VERSION);
            if (i == 3) {
                monitor.onReplyReceived();
            }
            runFor(60_000, monitor::onRequestSent);
        }

        assertThat(timeoutsMs).containsExactly(5000L, 10_000L, 20_000L, 5000L);
    }

    @Test
    void responderSendsHeartbeatsOnlyWhileBytesArriveOrItDoesNotRead() {
        HeartbeatResponder responder = startResponder();

        assertThat(runFor(5000, () -> {})).as("nothing arrives").isZero();
        assertThat(runFor(5000, responder::onBytesReceived)).as("a large frame").isEqualTo(10);
        channel.config().setAutoRead(false);
        assertThat(runFor(5000, () -> {})).as("backpressure").isEqualTo(10);
    }

    @Test
    void A10_responderSendsNothingUntilTheCutIsHealed() {
        isCut = true;
        HeartbeatResponder responder = startResponder();

        assertThat(runFor(5000, responder::sendHeartbeat)).isZero();
        isCut = false;
        assertThat(runFor(5000, () -> {})).isEqualTo(1);
    }
}
