package kvctl.node.gateway;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.memory.MemoryReservation;
import kvctl.node.topology.JvmMemory;
import kvctl.protocol.LatencyEstimate;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the request and response memory budgets on an event loop with a manual clock. */
class GatewayMemoryLimiterTest {
    private static final long TIMEOUT_MS = 1000;

    private final EmbeddedChannel channel = new EmbeddedChannel();
    private final MemoryBudget budget = new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES);
    private final long maxReservedBytes = budget.limitBytes(Share.GATEWAY_REQUESTS);
    private final GatewayMemoryLimiter limiter =
            new GatewayMemoryLimiter(channel.eventLoop(), budget, TIMEOUT_MS, 60_000);
    private final List<String> events = new ArrayList<>();

    @BeforeEach
    void freezeTime() {
        channel.freezeTime();
    }

    @Test
    void waitingReservationsAreGrantedInOrderAndDoNotTimeOutAfterwards() {
        MemoryReservation held = limiter.tryReserve(2);
        reserve("first", maxReservedBytes - 3);
        reserve("large", 2);
        reserve("small", 1);
        assertThat(events).containsExactly("first granted");

        held.release();
        advanceMs(TIMEOUT_MS);

        assertThat(events).containsExactly("first granted", "large granted", "small granted");
        assertThat(limiter.tryReserve(1)).isNull();
    }

    @Test
    void timedOutReservationUnblocksSmallerOnes() {
        assertThat(limiter.tryReserve(maxReservedBytes - 1)).isNotNull();
        reserve("large", 2);
        advanceMs(LatencyEstimate.maxWaitMs(TIMEOUT_MS, 0) - 1);
        reserve("small", 1);
        assertThat(events).isEmpty();

        advanceMs(1);

        assertThat(events).containsExactly("large rejected", "small granted");
    }

    @ParameterizedTest
    @ValueSource(longs = {-1, 0, TIMEOUT_MS / 10})
    void listWaitsForMemoryOnlyUntilItsDeadline(long remainingMs) {
        assertThat(limiter.tryReserve(maxReservedBytes)).isNotNull();
        // The first list waits for memory, and the second one for the quota of lists.
        for (int i = 0; i < 2; i++) {
            limiter.reserveForList(
                    maxReservedBytes / 2,
                    () -> remainingMs,
                    memory -> events.add("granted"),
                    () -> events.add("rejected"));
        }
        advanceMs(Math.max(1, remainingMs));
        advanceMs(Math.max(1, remainingMs));
        assertThat(events).containsExactly("rejected", "rejected");
    }

    @Test
    void failedTryReserveUsesNoMemory() {
        assertThat(limiter.tryReserve(maxReservedBytes + 1)).isNull();
        assertThat(limiter.tryReserve(maxReservedBytes)).isNotNull();
    }

    @Test
    void reservationReturnsItsMemoryOnlyOnce() {
        assertThat(limiter.tryReserve(maxReservedBytes - 1)).isNotNull();
        MemoryReservation reservation = limiter.tryReserve(1);

        reservation.release();
        reservation.release();

        assertThat(limiter.tryReserve(2)).isNull();
        assertThat(limiter.tryReserve(1)).isNotNull();
    }

    @Test
    void mergedReservationTakesOverTheMemoryOfItsParts() {
        MemoryReservation first = limiter.tryReserve(maxReservedBytes - 1);
        MemoryReservation second = limiter.tryReserve(1);
        MemoryReservation merged = first.merge(second);

        first.release();
        second.release();
        assertThat(limiter.tryReserve(1)).isNull();

        merged.release();
        assertThat(limiter.tryReserve(maxReservedBytes)).isNotNull();
    }

    @Test
    void largePartialResultsMayUseHalfOfTheResponseBudget() {
        int half = Math.toIntExact(budget.fullResponseBytes() / 2);
        limiter.adjustPartialResultBytes(half);
        assertThat(limiter.canBufferPartialResult(1 << 20)).isTrue();

        limiter.adjustPartialResultBytes(1);
        assertThat(limiter.canBufferPartialResult(1 << 20)).isFalse();
        assertThat(limiter.canBufferPartialResult(100)).isTrue();
        assertThat(limiter.isResponseBudgetExceeded()).isFalse();

        limiter.adjustQueuedResponseBytes(half);
        assertThat(limiter.isResponseBudgetExceeded()).isTrue();
    }

    private void reserve(String name, long bytes) {
        limiter.reserve(bytes, granted -> events.add(name + " granted"), () -> events.add(name + " rejected"));
    }

    private void advanceMs(long ms) {
        channel.advanceTimeBy(ms, TimeUnit.MILLISECONDS);
        channel.runScheduledPendingTasks();
        channel.runPendingTasks();
    }
}
