package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Tracks the connections that have not authenticated yet and limits their number. At the limit, each new connection
 * evicts the oldest one. A connection flood therefore uses a bounded amount of memory, and a client that sends its
 * hello promptly still gets through (HAZARDS A1). This class is confined to the event loop.
 */
public final class UnauthenticatedConnections {
    /** The limit on unauthenticated connections. An unfinished TLS handshake holds about 50 KB. */
    public static final int MAX_CONNECTIONS = 256;

    private final Set<Channel> channels = new LinkedHashSet<>();
    private final ChannelFutureListener removeOnClose = closed -> channels.remove(closed.channel());

    void register(Channel channel) {
        if (channels.size() >= MAX_CONNECTIONS) {
            Iterator<Channel> oldest = channels.iterator();
            Channel evicted = oldest.next();
            oldest.remove();
            TlsEnforcer.closeImmediately(evicted);
        }
        channels.add(channel);
        channel.closeFuture().addListener(removeOnClose);
    }

    /** Stops tracking a connection that has authenticated as a client or peer. Other limits apply to it from now on. */
    void markAuthenticated(Channel channel) {
        if (channels.remove(channel)) {
            channel.closeFuture().removeListener(removeOnClose); // A peer's channel is closed on another event loop.
        }
    }

    public int count() {
        return channels.size();
    }
}
