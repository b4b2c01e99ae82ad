package kvctl.node.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.util.concurrent.atomic.AtomicLong;
import kvctl.protocol.KeyEvent;
import org.junit.jupiter.api.Test;

/** Tests how {@link EventMemoryBudget} shares events between clients and which client it disconnects when it is exceeded. */
class EventMemoryBudgetTest {
    private static final int VALUE_BYTES = EventMemoryBudget.MAX_BYTES / 4;

    private final AtomicLong sharedBytes = new AtomicLong();
    private final EventMemoryBudget budget = new EventMemoryBudget(sharedBytes::addAndGet);
    private final EmbeddedChannel first = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
    private final EmbeddedChannel second = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
    private final EventMemoryBudget.ClientAccount firstAccount = budget.openAccount(first);
    private final EventMemoryBudget.ClientAccount secondAccount = budget.openAccount(second);

    private static KeyEvent createEvent(long version) {
        return new KeyEvent(KeyEvent.Kind.PUT, new byte[] {'k'}, new byte[VALUE_BYTES], version);
    }

    @Test
    void equalEventsAreCountedOnceUntilLastClientReleasesThem() {
        KeyEvent shared = firstAccount.reserveShared(createEvent(1), 0);
        assertThat(secondAccount.reserveShared(createEvent(1), 0)).isSameAs(shared);

        firstAccount.releaseOldest();
        assertThat(sharedBytes.get()).isBetween((long) VALUE_BYTES, VALUE_BYTES + 1000L);
        second.close();
        assertThat(sharedBytes.get()).isZero();
    }

    @Test
    void clientThatIsFurthestBehindIsDisconnectedEvenIfAnotherHoldsMore() {
        firstAccount.reserveShared(createEvent(1), 0);
        for (int version = 2; version <= 4; version++) {
            secondAccount.reserveShared(createEvent(version), 0);
        }
        assertThat(first.isOpen()).isFalse();
        assertThat(second.isOpen()).isTrue();

        firstAccount.reserveShared(createEvent(5), 0);
        second.close();
        assertThat(sharedBytes.get()).isZero();
    }
}
