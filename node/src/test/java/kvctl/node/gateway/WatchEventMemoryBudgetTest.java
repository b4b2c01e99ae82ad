package kvctl.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.protocol.KeyEvent;
import org.junit.jupiter.api.Test;

/** Tests how {@link WatchEventMemoryBudget} shares events between clients and which client it disconnects when it is exceeded. */
class WatchEventMemoryBudgetTest {
    private static final int MAX_BYTES = 16 << 20;
    private static final int VALUE_BYTES = MAX_BYTES / 4;

    private final AtomicLong sharedBytes = new AtomicLong();
    private final WatchEventMemoryBudget budget = new WatchEventMemoryBudget(MAX_BYTES, sharedBytes::addAndGet);
    private final EmbeddedChannel first = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
    private final EmbeddedChannel second = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
    private final WatchEventMemoryBudget.ClientMemoryAccount firstAccount = budget.openAccount(first);
    private final WatchEventMemoryBudget.ClientMemoryAccount secondAccount = budget.openAccount(second);

    private static KeyEvent createEvent(long version) {
        return new KeyEvent(KeyEvent.Kind.PUT, new byte[] {'k'}, new byte[VALUE_BYTES], version);
    }

    @Test
    void equalEventsAreCountedOnceUntilLastClientReleasesThem() {
        KeyEvent shared = firstAccount.reserveForSharedEvent(createEvent(1), 0);
        assertThat(secondAccount.reserveForSharedEvent(createEvent(1), 0)).isSameAs(shared);

        firstAccount.releaseOldest();
        assertThat(sharedBytes.get()).isBetween((long) VALUE_BYTES, VALUE_BYTES + 1000L);
        second.close();
        assertThat(sharedBytes.get()).isZero();
    }

    @Test
    void clientThatIsFurthestBehindIsDisconnectedEvenIfAnotherHoldsMore() {
        firstAccount.reserveForSharedEvent(createEvent(1), 0);
        for (int version = 2; version <= 4; version++) {
            secondAccount.reserveForSharedEvent(createEvent(version), 0);
        }
        assertThat(first.isOpen()).isFalse();
        assertThat(second.isOpen()).isTrue();

        firstAccount.reserveForSharedEvent(createEvent(5), 0);
        second.close();
        assertThat(sharedBytes.get()).isZero();
    }
}
