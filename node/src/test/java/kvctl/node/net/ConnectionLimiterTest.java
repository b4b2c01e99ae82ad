package kvctl.node.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.OpenFileBudget;
import kvctl.node.topology.JvmMemory;
import org.junit.jupiter.api.Test;

final class ConnectionLimiterTest {
    private final ConnectionLimiter limiter = new ConnectionLimiter(
            "n1", new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES), new OpenFileBudget(65_536), false, reason -> {});

    @Test
    void A1_unauthenticatedRequestHeadsDoNotDisplaceClients() {
        EmbeddedChannel client = connect();
        limiter.unauthenticated().markAuthenticated(client);
        EmbeddedChannel handshaking = connect();

        EmbeddedChannel first = connectAndUseAllMemory();
        assertThat(ConnectionAccount.of(client).tryAdjustRequests(1000)).isTrue();
        assertThat(first.isOpen()).isFalse();

        EmbeddedChannel second = connectAndUseAllMemory();
        assertThat(ConnectionAccount.of(connect()).tryAdmit()).isNull();
        assertThat(second.isOpen()).isFalse();
        assertThat(client.isOpen()).isTrue();
        assertThat(handshaking.isOpen()).isTrue();
    }

    private EmbeddedChannel connectAndUseAllMemory() {
        EmbeddedChannel channel = connect();
        for (int bytes = 1 << 28; bytes > 0; bytes /= 2) {
            ConnectionAccount.of(channel).tryAdjustRequests(bytes);
        }
        return channel;
    }

    private EmbeddedChannel connect() {
        EmbeddedChannel channel = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
        limiter.register(channel);
        limiter.unauthenticated().markStarted(channel);
        return channel;
    }
}
