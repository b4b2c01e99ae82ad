package kvctl.client;

import kvctl.protocol.LatencyEstimate;
import kvctl.protocol.Request;
import org.jspecify.annotations.Nullable;

/**
 * The client's connection state for one node address: the node's identity and its health. Instances are owned by
 * {@link ConnectionManager} and confined to the transport's event loop.
 */
final class NodeLink {
    /** The state of the connection to a node. */
    enum State {
        /** There is no connection to the node. */
        IDLE,
        /** The client is connecting, or waiting for the response to its handshake. */
        CONNECTING,
        /** The handshake is complete, so requests can be sent. */
        OPEN
    }

    final String address;

    /** A loopback address that may be a tunnel to the node and is tried first, or null if there is none. */
    @Nullable
    String tunnelAddress;

    /** The address of the latest connection attempt: either {@link #tunnelAddress} or {@link #address}. */
    String dialedAddress;

    int nodeId;
    String name;

    /** The protocol version that the node reported in the handshake. */
    int protocolVersion;

    /** The lifetime id of the cluster that the node reported in the handshake, or 0 if it reported none. */
    long lifetimeId;

    State state = State.IDLE;

    @Nullable
    ForwardableLink link;

    /** A counter that distinguishes the events of the current connection from late events of earlier connections. */
    long generation;

    long nextCorrelationId = 1;

    /** The time that the node has recently taken to answer a large write. */
    final LatencyEstimate largeWriteLatency = new LatencyEstimate();

    /** Null until a read has been timed, which keeps a short-lived CLI command from loading the class. */
    private @Nullable ReadLatency readLatency;

    /** The time before which the node gets no read probe, or the maximum value while one is in flight. */
    long nextReadProbeMs = Long.MIN_VALUE;

    long connectStartedMs;

    /** The time that the current connection took to open. */
    long handshakeMs;

    /** The time at which any node last accepted a connection to this link's own address. */
    long lastAcceptedMs = Long.MIN_VALUE;

    long lastResponseMs = Long.MIN_VALUE;

    /** The time since which the node has refused every request because its queue is full, or the maximum value. */
    long queueFullSinceMs = Long.MAX_VALUE;

    long lastFailureMs = Long.MIN_VALUE;

    /** The time at which an attempt to connect last failed, unless a later one has succeeded. */
    long lastConnectFailureMs = Long.MIN_VALUE;

    /** The time until which the client prefers other nodes, because this node was unresponsive. */
    long suspectUntilMs = Long.MIN_VALUE;

    /** The time before which no other node is asked to forward a connection to this one. */
    long nextForwardMs = Long.MIN_VALUE;

    /** The probe of the current connection, or null if none is running. */
    @Nullable
    ConnectionProbe probe;

    /** The time before which no probe starts, because the last one found that the node was only slow. */
    long nextProbeMs = Long.MIN_VALUE;

    /**
     * The latest connection problem as a phrase that follows the node's name, such as "refused the connection"; null if
     * there is none.
     */
    @Nullable
    String problem;

    Transport.@Nullable Closed problemKind;
    boolean wasClosedAsForeign;

    NodeLink(String address) {
        this.address = address;
        this.dialedAddress = address;
        this.name = address;
    }

    /** Returns the phrase for a host name lookup that is still running, or else {@code otherwise}. */
    String describeSilence(String otherwise) {
        return state == State.CONNECTING && link.isResolving()
                ? "has a host name that was not resolved in time"
                : otherwise;
    }

    /** Forgets the connection, which has been closed, so that its late events are ignored. */
    void markDisconnected() {
        stopProbe();
        generation++;
        state = State.IDLE;
        link = null;
    }

    void stopProbe() {
        if (probe != null) {
            probe.close();
            probe = null;
        }
    }

    /** Returns whether the last connection was closed because the node reported another cluster's lifetime id. */
    boolean isForeign() {
        return problem != null && wasClosedAsForeign;
    }

    boolean hasFailedRecently(long nowMs) {
        return state == State.IDLE && problem != null && nowMs < lastFailureMs + ClientConfig.RECONNECT_DELAY_MS;
    }

    boolean wasRecentlyUnresponsive(long nowMs) {
        return nowMs < suspectUntilMs;
    }

    ReadLatency readLatency() {
        if (readLatency == null) {
            readLatency = new ReadLatency();
        }
        return readLatency;
    }

    boolean hasHighReadLatency() {
        return readLatency != null && readLatency.isHigh();
    }

    /** Returns the node's name for error messages, followed by its address unless the two are the same. */
    String nameAndAddress() {
        return name.equals(address) ? address : name + " at " + address;
    }

    /** Returns whether the node is connected and would not understand a request. */
    boolean isTooOldFor(Request request) {
        return state == State.OPEN && request.leastVersion() > protocolVersion;
    }
}
