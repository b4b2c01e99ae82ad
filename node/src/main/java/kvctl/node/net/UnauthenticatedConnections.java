package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Tracks the connections that have not authenticated yet and limits their number by evicting the oldest. A connection
 * flood therefore uses a bounded amount of memory, and a client that sends its hello promptly still gets through
 * (HAZARDS A1).
 *
 * <p>The limit always applies to the connections whose handshake or first request has started, because these hold
 * buffers. The others are cheap, and may exceed it until the {@link ConnectionLimiter} needs their place. This class is
 * confined to the event loop.
 */
public final class UnauthenticatedConnections {
    private static final int MAX_SHORT_REQUEST_BYTES = 8 << 10;

    private final int maxConnections;
    private final Set<Channel> all = new LinkedHashSet<>();
    private final Set<Channel> started = new LinkedHashSet<>();
    private final ChannelFutureListener removeOnClose = closed -> remove(closed.channel());

    UnauthenticatedConnections(int maxConnections) {
        this.maxConnections = maxConnections;
    }

    void add(Channel channel) {
        all.add(channel);
        channel.closeFuture().addListener(removeOnClose);
    }

    /** Records that the node has started to process a connection's handshake or first request. */
    public void markStarted(Channel channel) {
        if (all.contains(channel) && started.add(channel) && started.size() > maxConnections) {
            evict(started.iterator().next());
        }
    }

    /** Makes a place for a new connection that the {@link ConnectionLimiter} cannot admit. */
    void evictOldestIfFull() {
        if (all.size() >= maxConnections) {
            evict(all.iterator().next());
        }
    }

    /** Evicts the oldest connection other than {@code spared} if the limit is exceeded, and returns whether it was. */
    boolean evictSurplus(Channel spared) {
        if (all.size() <= maxConnections) {
            return false;
        }
        evict(all.stream().filter(each -> each != spared).findFirst().orElseThrow());
        return true;
    }

    /** Evicts the oldest connection other than {@code spared} with a long unfinished request, if there is one. */
    boolean evictLongRequest(Channel spared) {
        for (Channel each : started) {
            ConnectionAccount account = ConnectionAccount.of(each);
            if (!each.equals(spared) && account.requestBytes() > MAX_SHORT_REQUEST_BYTES) {
                account.close();
                evict(each);
                return true;
            }
        }
        return false;
    }

    private void evict(Channel channel) {
        remove(channel);
        TlsEnforcer.closeImmediately(channel);
    }

    private boolean remove(Channel channel) {
        started.remove(channel);
        return all.remove(channel);
    }

    /** Stops tracking a connection that has authenticated as a client or peer. Other limits apply to it from now on. */
    public void markAuthenticated(Channel channel) {
        if (remove(channel)) {
            channel.closeFuture().removeListener(removeOnClose); // A peer's channel is closed on another event loop.
        }
    }

    public int count() {
        return all.size();
    }
}
