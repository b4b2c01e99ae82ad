package kvctl.node.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioSocketChannel;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Tests how {@link PartitionFilter} resets connections. */
class PartitionFilterTest {
    /** Both nodes reset the connection when a link is cut, so the remote node may have closed it first. */
    @Test
    void resettingClosedConnectionDoesNotThrow() throws Exception {
        EventLoopGroup threads = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
        try {
            NioSocketChannel channel = new NioSocketChannel();
            threads.register(channel).sync();
            PartitionFilter filter = PartitionFilter.forOutboundConnection(new FaultRegistry(1, 2, true), 2);
            channel.pipeline().addLast(filter);
            channel.close().sync();
            assertThat(channel.isOpen()).isFalse();
            assertThatCode(filter::resetConnection).doesNotThrowAnyException();
        } finally {
            threads.shutdownGracefully(0, 1, TimeUnit.SECONDS).sync();
        }
    }
}
