package kvctl.node.net;

import io.netty.channel.Channel;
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
    public static final int MAX = 256;

    private final Set<Channel> waiting = new LinkedHashSet<>();

    void arrived(Channel channel) {
        if (waiting.size() >= MAX) {
            Iterator<Channel> eldest = waiting.iterator();
            Channel gone = eldest.next();
            eldest.remove();
            TlsOnly.closeAtOnce(gone);
        }
        waiting.add(channel);
        channel.closeFuture().addListener(closed -> waiting.remove(channel));
    }

    /** Stops tracking a connection that has authenticated as a client or peer. Other limits apply to it from now on. */
    void met(Channel channel) {
        waiting.remove(channel);
    }

    public int count() {
        return waiting.size();
    }
}
