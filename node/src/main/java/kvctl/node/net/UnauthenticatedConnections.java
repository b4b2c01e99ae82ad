package kvctl.node.net;

import io.netty.channel.Channel;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Connections that have not identified themselves yet. There are so many at most: for one more, the eldest is closed. So a
 * flood of them costs a bounded amount of memory, and a client that says its hello at once gets through (HAZARDS A1). For
 * the event loop only.
 */
public final class UnauthenticatedConnections {
    /** Half a handshake of TLS holds some 50 KB. */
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

    /** It is a client or a peer now, and has limits of its own. */
    void met(Channel channel) {
        waiting.remove(channel);
    }

    public int count() {
        return waiting.size();
    }
}
