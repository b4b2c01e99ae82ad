package kvctl.cluster.view;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

/** Tests how long a wait of ten seconds lasts while the nodes are starved of CPU time. */
final class DeadlineTest {
    private long nowMs;
    private int announcements;

    private final Time time = new Time.Real() {
        @Override
        public long nowNs() {
            return nowMs * 1_000_000;
        }
    };

    private long measureWaitMs(long maxMs, BooleanSupplier isStarved) {
        Deadline deadline = new Deadline(time, 10_000, maxMs, isStarved, () -> announcements++);
        while (!deadline.hasPassed()) {
            nowMs += 50;
        }
        return nowMs;
    }

    @Test
    void waitForNodesThatGetTheCpuEndsAtItsLimit() {
        assertThat(measureWaitMs(Time.FOREVER_MS, () -> false)).isEqualTo(10_000);
        assertThat(announcements).isZero();
    }

    @Test
    void timeOfStarvationHardlyCounts() {
        assertThat(measureWaitMs(Time.FOREVER_MS, () -> nowMs <= 20_000)).isEqualTo(29_000);
        assertThat(announcements).isOne();
    }

    @Test
    void waitEndsEvenIfTheStarvationDoesNot() {
        assertThat(measureWaitMs(Time.FOREVER_MS, () -> true)).isEqualTo(200_000);
    }

    @Test
    void longWaitGetsAtMostTenMoreMinutes() {
        Deadline deadline = new Deadline(time, 120_000, Time.FOREVER_MS, () -> true, () -> {});
        nowMs = 720_000;

        assertThat(deadline.hasPassed()).isTrue();
    }

    @Test
    void limitOfTheUserIsNotExceeded() {
        assertThat(measureWaitMs(10_000, () -> true)).isEqualTo(10_000);
        assertThat(announcements).isZero();
    }
}
