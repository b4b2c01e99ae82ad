package kvctl.node.gateway;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.net.UnauthenticatedConnections;

/**
 * Tracks the open HTTP and RESP connections. It limits the number of status streams, and drains the connections when the
 * node stops.
 *
 * <p>All state is confined to the gateway's event loop. {@link #drain} and {@link #close} block, so they must be called
 * from another thread.
 */
public final class ConnectionRegistry {
    /**
     * The Netty user event that tells an HTTP or RESP connection to finish its in-flight requests and start no new
     * ones.
     */
    public static final Object DRAIN_EVENT = new Object();

    /** How long a stopping node waits for HTTP and RESP clients to read their final responses. */
    private static final long FINAL_DRAIN_TIMEOUT_MS = 500;

    /** Status streams have a fixed limit, because each one queries the node's main loop ten times per second. */
    public static final int MAX_STATUS_STREAMS = 32;

    private static final int MIN_UNRESERVED_REQUEST_BYTES = 1 << 10;

    private final EventLoop eventLoop;
    private final UnauthenticatedConnections unauthenticated;
    private final long totalUnreservedBytes;
    private final Set<GatewayConnection> connections = ConcurrentHashMap.newKeySet();
    private int statusStreamCount;
    private boolean draining;

    /**
     * Creates an empty registry.
     *
     * @param totalUnreservedBytes the memory that the requests of all connections may use without a reservation
     */
    ConnectionRegistry(EventLoop eventLoop, UnauthenticatedConnections unauthenticated, long totalUnreservedBytes) {
        this.eventLoop = eventLoop;
        this.unauthenticated = unauthenticated;
        this.totalUnreservedBytes = totalUnreservedBytes;
    }

    /** Returns the open connections, each of which adds and removes itself. */
    Set<GatewayConnection> connections() {
        return connections;
    }

    /** Returns the number of open HTTP and RESP connections. */
    public int count() {
        return connections.size();
    }

    /**
     * Returns the size up to which a request needs no reservation of memory. It falls when there are many connections,
     * because all of them may send a request at the same time (HAZARDS A1).
     */
    public int maxUnreservedRequestBytes() {
        long bytes = Math.min(MemoryBudget.MAX_SMALL_BYTES, totalUnreservedBytes / Math.max(1, count()));
        return (int) Math.max(MIN_UNRESERVED_REQUEST_BYTES, bytes);
    }

    /** Counts the connection as a status stream until it closes, or returns false if there are too many. */
    public boolean tryAddStatusStream(Channel channel) {
        if (statusStreamCount == MAX_STATUS_STREAMS) {
            return false;
        }
        statusStreamCount++;
        channel.closeFuture().addListener(closed -> statusStreamCount--);
        return true;
    }

    /** Marks the connection as authenticated after its client has sent an authorized request. */
    public void markAuthenticated(Channel channel) {
        unauthenticated.markAuthenticated(channel);
    }

    /**
     * Stops starting new requests and blocks until the in-flight ones have been answered, or for at most
     * {@code timeoutMs}.
     */
    void drain(long timeoutMs) {
        CompletableFuture.supplyAsync(this::drainAllConnections, eventLoop)
                .thenCompose(CompletableFuture::allOf)
                .completeOnTimeout(null, timeoutMs, TimeUnit.MILLISECONDS)
                .join();
    }

    private CompletableFuture<?>[] drainAllConnections() {
        draining = true;
        return connections.stream().map(GatewayConnection::drain).toArray(CompletableFuture<?>[]::new);
    }

    boolean isDraining() {
        return draining;
    }

    /** Closes all connections, after giving their clients a short time to read the final responses. */
    void close() {
        drain(FINAL_DRAIN_TIMEOUT_MS);
        connections.forEach(each -> each.channel().close());
    }
}
