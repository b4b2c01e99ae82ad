package kvctl.node.peer;

import static kvctl.node.peer.WriteCoalescer.INTERVAL_MS;
import static kvctl.node.peer.WriteCoalescer.MAX_DEFERRED_BYTES;
import static kvctl.node.peer.WriteCoalescer.MAX_DELAY_MS;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WriteCoalescerTest {
    private static final long WRITE_MS = 1_000;

    private final WriteCoalescer coalescer = new WriteCoalescer();

    @BeforeEach
    void writeOnce() {
        coalescer.onWrite(WRITE_MS);
    }

    @Test
    void deferrableMessageSoonAfterWriteWaitsForLimitedTime() {
        assertThat(coalescer.dueMs()).isEqualTo(Long.MAX_VALUE);

        coalescer.onDeferrableMessage(100, WRITE_MS);
        coalescer.onDeferrableMessage(200, WRITE_MS + INTERVAL_MS - 1);

        assertThat(coalescer.dueMs()).isEqualTo(WRITE_MS + MAX_DELAY_MS);
    }

    @Test
    void deferrableMessageAfterTheIntervalIsDueAtOnce() {
        coalescer.onDeferrableMessage(100, WRITE_MS + INTERVAL_MS);

        assertThat(coalescer.dueMs()).isLessThanOrEqualTo(WRITE_MS + INTERVAL_MS);
    }

    @Test
    void fullBufferIsDueAtOnce() {
        coalescer.onDeferrableMessage(MAX_DEFERRED_BYTES, WRITE_MS);

        assertThat(coalescer.dueMs()).isLessThanOrEqualTo(WRITE_MS);
    }

    @Test
    void urgentMessageIsNotDelayedByDeferrableOnes() {
        coalescer.onDeferrableMessage(100, WRITE_MS);
        coalescer.onUrgentMessage();
        coalescer.onDeferrableMessage(200, WRITE_MS);

        assertThat(coalescer.dueMs()).isLessThanOrEqualTo(WRITE_MS);
    }
}
