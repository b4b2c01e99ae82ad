package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Tracks the open HTTP and RESP connections. It limits the number of connections and watchers, and drains the
 * connections when the node stops.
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

    private static final int MAX_CONNECTIONS = 1024;

    private static final int MAX_WATCHERS = 32;

    private final EventLoop eventLoop;
    private final UnauthenticatedConnections unauthenticated;
    private final ChannelGroup channels;
    private int watcherCount;
    private boolean draining;

    ConnectionRegistry(EventLoop eventLoop, UnauthenticatedConnections unauthenticated) {
        this.eventLoop = eventLoop;
        this.unauthenticated = unauthenticated;
        this.channels = new DefaultChannelGroup(eventLoop, true);
    }

    ChannelGroup channels() {
        return channels;
    }

    /** Returns the number of open HTTP and RESP connections. */
    public int count() {
        return channels.size();
    }

    /** Returns whether the number of HTTP and RESP connections exceeds the limit. */
    public boolean isOverConnectionLimit() {
        return channels.size() > MAX_CONNECTIONS;
    }

    /**
     * Reserves a watcher slot for the connection until it closes, or returns false if none is free. Watchers are
     * limited because each one puts a constant load on the node's main loop.
     */
    public boolean tryAcquireWatcherSlot(Channel channel) {
        if (watcherCount == MAX_WATCHERS) {
            return false;
        }
        watcherCount++;
        channel.closeFuture().addListener(closed -> watcherCount--);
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
        return channels.stream()
                .map(each -> each.pipeline().get(GatewayConnection.class).drain())
                .toArray(CompletableFuture<?>[]::new);
    }

    boolean isDraining() {
        return draining;
    }

    /** Closes all connections, after giving their clients a short time to read the final responses. */
    void close() {
        drain(FINAL_DRAIN_TIMEOUT_MS);
        channels.close();
    }
}
