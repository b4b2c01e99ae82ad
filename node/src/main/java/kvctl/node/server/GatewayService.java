package kvctl.node.server;

import io.netty.channel.Channel;
import io.netty.channel.ChannelPipeline;
import java.util.Set;

/** The service to which the {@link Server} hands its HTTP and RESP connections. */
public interface GatewayService {
    /** An open HTTP or RESP connection, whose timeouts the server checks together with those of native ones. */
    public interface Connection {
        Channel channel();

        /**
         * Returns for how long writes have been pending without progress. Call it periodically to detect partial
         * writes.
         */
        long writeStallMs(long nowMs);

        /**
         * Closes the connection if its client does not read, or notifies the protocol handler if the client sends
         * nothing.
         *
         * @param idleTimeoutMs how long the client may send nothing before the protocol handler is notified
         * @param writeStallTimeoutMs the longest time that writes may make no progress before the connection is closed
         */
        void checkTimeouts(long nowMs, long idleTimeoutMs, long writeStallTimeoutMs);
    }

    /** Appends the handlers that precede those of HTTP or RESP to a new connection's pipeline. */
    void addSharedHandlers(ChannelPipeline pipeline);

    Set<? extends Connection> openConnections();

    /** Stops starting requests, and blocks until the in-flight ones are answered or {@code timeoutMs} has passed. */
    void drain(long timeoutMs);

    /** Closes all connections. Clients with requests still in flight are first told that the outcome is unknown. */
    void close();
}
