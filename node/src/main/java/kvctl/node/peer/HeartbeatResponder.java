package kvctl.node.peer;

import io.netty.channel.Channel;
import java.util.function.BooleanSupplier;

/**
 * Sends heartbeats on a connection that a peer has opened to this node, so that the peer's {@link PeerLinkMonitor}
 * knows that the connection works (HAZARDS A12). It is confined to the channel's event loop.
 *
 * <p>Each of the peer's heartbeats is echoed. They can wait behind large messages, so a heartbeat is also sent after
 * each interval in which other bytes arrived, or in which this node did not read because of backpressure. If nothing
 * arrives, nothing is sent, so the peer also detects a connection that fails only towards this node.
 */
public final class HeartbeatResponder {
    private final Channel channel;
    private final BooleanSupplier isLinkCut;
    private boolean isHeartbeatDue;
    private boolean hasSentSinceLastTick;

    /**
     * Creates a responder that sends nothing until {@link #start} is called.
     *
     * @param isLinkCut tests whether an injected fault blocks all bytes to the peer
     */
    public HeartbeatResponder(Channel channel, BooleanSupplier isLinkCut) {
        this.channel = channel;
        this.isLinkCut = isLinkCut;
    }

    /** Sends the first heartbeat, which makes the peer start its own, and starts the timer. */
    public void start() {
        sendHeartbeat();
        PeerHeartbeats.scheduleTicks(channel, this::onTick);
    }

    public void onBytesReceived() {
        isHeartbeatDue = true;
    }

    /** Sends a heartbeat now, or once an injected cut has been healed. */
    public void sendHeartbeat() {
        isHeartbeatDue = isLinkCut.getAsBoolean();
        if (!isHeartbeatDue) {
            hasSentSinceLastTick = true;
            PeerHeartbeats.send(channel);
        }
    }

    private void onTick() {
        if (!hasSentSinceLastTick && (isHeartbeatDue || !channel.config().isAutoRead())) {
            sendHeartbeat();
        }
        hasSentSinceLastTick = false;
    }
}
