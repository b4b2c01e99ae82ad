package kvctl.node.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests how {@link RaftTimerClock} handles process pauses and clock jumps. */
class RaftTimerClockTest {
    @Test
    void C9_processPauseAdvancesClockByAtMostMaxStep() {
        RaftTimerClock clock = new RaftTimerClock(1000, 0, ms -> ms);
        assertThat(clock.advanceAndGetMs(1050, 50)).isEqualTo(1050);
        long after = clock.advanceAndGetMs(61_050, 50);
        assertThat(after).isEqualTo(1050 + 50 + RaftTimerClock.MAX_STEP_MS);
        assertThat(clock.advanceAndGetMs(61_060, 0)).isEqualTo(after + 10);
    }

    @Test
    void C8_injectedForwardJumpIsLimitedToMaxStep() {
        long[] ahead = {0};
        RaftTimerClock clock = new RaftTimerClock(1000, 0, ms -> ms + ahead[0]);
        assertThat(clock.advanceAndGetMs(1010, 10)).isEqualTo(1010);
        ahead[0] = 3_600_000;
        assertThat(clock.advanceAndGetMs(1020, 10)).isEqualTo(1020 + RaftTimerClock.MAX_STEP_MS);
    }

    @Test
    void sleepAndShortDelaysAreCountedInFull() {
        RaftTimerClock clock = new RaftTimerClock(0, 0, ms -> ms);
        assertThat(clock.advanceAndGetMs(1000, 1000)).isEqualTo(1000);
        assertThat(clock.advanceAndGetMs(1199, 0)).isEqualTo(1199);
        assertThat(clock.advanceAndGetMs(1210, 1000)).as("woken early").isEqualTo(1210);
    }

    @Test
    void C8_clockJumpsDoNotDelayTimers() {
        long[] jumpMs = {0};
        RaftTimerClock clock = new RaftTimerClock(1000, 0, realMs -> realMs + jumpMs[0]);
        assertThat(clock.advanceAndGetMs(1010, 0)).isEqualTo(1010);
        jumpMs[0] = -3_600_000;
        assertThat(clock.advanceAndGetMs(1020, 0)).as("an hour back").isEqualTo(1010);
        assertThat(clock.advanceAndGetMs(1030, 0)).isEqualTo(1020);
        jumpMs[0] = 3_600_000;
        long ahead = clock.advanceAndGetMs(1040, 0);
        assertThat(ahead).as("two hours ahead").isEqualTo(1020 + RaftTimerClock.MAX_STEP_MS);
        assertThat(clock.advanceAndGetMs(1050, 0)).isEqualTo(ahead + 10);
    }

    /**
     * Lease reads and bounded-staleness reads must account for the real time that the clock for Raft timers skips
     * during a process pause.
     */
    @Test
    void C7_skippedTimeIsReportedOnce() {
        long[] jumpMs = {0};
        RaftTimerClock clock = new RaftTimerClock(1000, 0, realMs -> realMs + jumpMs[0]);
        clock.advanceAndGetMs(1190, 0);
        assertThat(clock.getAndResetSkippedMs()).isZero();
        clock.advanceAndGetMs(61_190, 50);
        assertThat(clock.getAndResetSkippedMs()).isEqualTo(60_000 - 50 - RaftTimerClock.MAX_STEP_MS);
        assertThat(clock.getAndResetSkippedMs()).isZero();
        jumpMs[0] = -5000;
        clock.advanceAndGetMs(61_190, 0);
        assertThat(clock.getAndResetSkippedMs())
                .as("the real elapsed time is unknown")
                .isEqualTo(5000);
    }

    /**
     * The monotonic clock stops while a machine is suspended. Small corrections of the system time are normal and must
     * be ignored.
     */
    @Test
    void C7_wallClockDriftIsReportedAsSkippedTime() {
        RaftTimerClock clock = new RaftTimerClock(1000, 500_000, ms -> ms);
        clock.checkWallClockDrift(2000, 501_000 + RaftTimerClock.DRIFT_TOLERANCE_MS);
        assertThat(clock.getAndResetSkippedMs()).isZero();
        clock.checkWallClockDrift(3000, 502_000 + 30_000);
        assertThat(clock.getAndResetSkippedMs()).isEqualTo(30_000);
        clock.checkWallClockDrift(4000, 503_000 + 30_000);
        assertThat(clock.getAndResetSkippedMs()).as("once").isZero();
        clock.checkWallClockDrift(5000, 504_000);
        assertThat(clock.getAndResetSkippedMs()).as("set back").isEqualTo(30_000);
    }
}
