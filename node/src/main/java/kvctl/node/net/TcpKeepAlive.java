package kvctl.node.net;

import io.netty.channel.Channel;
import io.netty.channel.ChannelConfig;
import io.netty.channel.ChannelException;
import io.netty.channel.ChannelOption;
import io.netty.channel.socket.nio.NioChannelOption;
import jdk.net.ExtendedSocketOptions;

/**
 * Configures TCP keepalive, so that the operating system closes an idle connection two minutes after its other end has
 * become unreachable, instead of after the usual two hours. The probes also keep firewalls from forgetting the
 * connection. A paused process is not affected, because its operating system answers them.
 */
public final class TcpKeepAlive {
    private static final int IDLE_SECONDS = 60;
    private static final int PROBE_INTERVAL_SECONDS = 10;
    private static final int MAX_PROBES = 6;

    private TcpKeepAlive() {}

    /** Enables keepalive on a socket. Where the JDK cannot set the intervals, those of the operating system apply. */
    public static void enable(Channel channel) {
        ChannelConfig config = channel.config();
        try {
            config.setOption(ChannelOption.SO_KEEPALIVE, true);
            config.setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPIDLE), IDLE_SECONDS);
            config.setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPINTERVAL), PROBE_INTERVAL_SECONDS);
            config.setOption(NioChannelOption.of(ExtendedSocketOptions.TCP_KEEPCOUNT), MAX_PROBES);
        } catch (ChannelException e) {
            // The remote side has already closed the connection.
        }
    }
}
