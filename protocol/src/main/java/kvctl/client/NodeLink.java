package kvctl.client;

import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.Map;
import kvctl.protocol.LatencyEstimate;
import org.jspecify.annotations.Nullable;

/**
 * The client's connection state for one node address: the node's identity, its health, and its pending requests.
 * Instances are owned by {@link ConnectionManager} and confined to the transport's event loop.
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

    /** Large writes wait in the client while this many bytes of them are unanswered. */
    private static final int LARGE_WRITE_WINDOW_BYTES = 6 << 20;

    final String address;

    /** A loopback address that may be forwarded to the node and is tried first, or null if there is none. */
    @Nullable
    String forwardedAddress;

    /** The address of the latest connection attempt: either {@link #forwardedAddress} or {@link #address}. */
    String dialedAddress;

    /** The IP address to which the transport resolved {@link #dialedAddress}; null if it has made no lookup. */
    @Nullable
    String resolvedIp;

    int nodeId;
    String name;

    /** The protocol version that the node reported in the handshake. */
    int protocolVersion;

    State state = State.IDLE;
    Transport.@Nullable Link link;

    /** A counter that distinguishes the events of the current connection from late events of earlier connections. */
    long generation;

    long nextCorrelationId = 1;
    final Map<Long, Call.Attempt> pendingAttempts = new LinkedHashMap<>();

    /** The calls to send once the connection is open. */
    final ArrayDeque<Call> unsentCalls = new ArrayDeque<>();

    /** The large writes to send once earlier ones have been answered, oldest first. */
    final ArrayDeque<Call> waitingLargeWrites = new ArrayDeque<>();

    private long pendingLargeBytes;

    /** The time that the node has recently taken to answer a large write. */
    final LatencyEstimate largeWriteLatency = new LatencyEstimate();

    long connectStartedMs;
    long lastResponseMs = Long.MIN_VALUE;
    long lastFailureMs = Long.MIN_VALUE;

    /** The time until which the client prefers other nodes, because this node was unresponsive. */
    long suspectUntilMs = Long.MIN_VALUE;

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

    NodeLink(String address) {
        this.address = address;
        this.name = address;
    }

    /** Returns the phrase for a host name lookup that is still running, or else {@code otherwise}. */
    String describeSilence(String otherwise) {
        return state == State.CONNECTING && link.isResolving()
                ? "has a host name that was not resolved in time"
                : otherwise;
    }

    void addAttempt(Call.Attempt attempt) {
        pendingAttempts.put(attempt.correlationId, attempt);
        pendingLargeBytes += attempt.call.largeBytes;
    }

    /** Removes and returns the pending attempt with this id, or returns null if there is none. */
    Call.@Nullable Attempt removeAttempt(long correlationId) {
        Call.Attempt attempt = pendingAttempts.remove(correlationId);
        pendingLargeBytes -= attempt == null ? 0 : attempt.call.largeBytes;
        return attempt;
    }

    void clearAttempts() {
        pendingAttempts.clear();
        pendingLargeBytes = 0;
    }

    /**
     * Returns whether another large write may be sent. A write that waits in the client instead of in the socket does
     * not delay small requests, and has certainly had no effect if its time runs out.
     */
    boolean hasCapacityForLargeWrite() {
        return pendingLargeBytes < LARGE_WRITE_WINDOW_BYTES;
    }

    boolean hasPendingLargeWrites() {
        return pendingLargeBytes > 0;
    }

    void stopProbe() {
        if (probe != null) {
            probe.close();
            probe = null;
        }
    }

    boolean hasFailedRecently(long nowMs) {
        return state == State.IDLE && problem != null && nowMs < lastFailureMs + ClientConfig.RECONNECT_DELAY_MS;
    }

    boolean wasRecentlyUnresponsive(long nowMs) {
        return nowMs < suspectUntilMs;
    }

    /** Returns the node's name for error messages, followed by its address unless the two are the same. */
    String nameAndAddress() {
        return name.equals(address) ? address : name + " at " + address;
    }
}
