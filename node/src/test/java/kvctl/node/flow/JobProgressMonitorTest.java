package kvctl.node.flow;

import static org.assertj.core.api.Assertions.assertThat;

import kvctl.node.flow.JobProgressMonitor.Progress;
import kvctl.node.flow.JobProgressMonitor.Writers;
import org.junit.jupiter.api.Test;

final class JobProgressMonitorTest {
    private static final String JOB = "job";
    private static final Writers FEEDERS = new Writers(1, 7);
    private static final int WRITE_BYTES = 100;
    private static final int OFFERED_WRITES_PER_MS = 32;
    private static final long OFFERED_BYTES_PER_MS = (long) WRITE_BYTES * OFFERED_WRITES_PER_MS;

    private final JobProgressMonitor monitor = new JobProgressMonitor();
    private long nowMs;
    private long totalWork;
    private long confirmedWork;

    /** Runs a job with writers whose bytes add to its work, and returns the bytes per millisecond that were admitted. */
    private long runWindows(int windows, long workPerMs) {
        long startWork = totalWork;
        long durationMs = windows * JobProgressMonitor.WINDOW_MS;
        for (long ms = 0; ms < durationMs; ms++) {
            monitor.beginIteration(++nowMs);
            confirmedWork += workPerMs;
            monitor.report(JOB, new Progress(0, confirmedWork, totalWork), FEEDERS);
            for (int i = 0; i < OFFERED_WRITES_PER_MS; i++) {
                totalWork += monitor.tryAdmitWrite(FEEDERS, WRITE_BYTES) ? WRITE_BYTES : 0;
            }
        }
        return (totalWork - startWork) / durationMs;
    }

    @Test
    void jobThatOutpacesItsWritersChangesNothing() {
        assertThat(runWindows(5, 3 * OFFERED_BYTES_PER_MS)).isEqualTo(OFFERED_BYTES_PER_MS);
        assertThat(monitor.isLagging(JOB)).isFalse();
    }

    @Test
    void laggingJobGetsTheLoopBeforeAnyWriterIsSlowed() {
        runWindows(1, OFFERED_BYTES_PER_MS);

        assertThat(runWindows(5, 3 * OFFERED_BYTES_PER_MS)).isEqualTo(OFFERED_BYTES_PER_MS);
        assertThat(monitor.isLagging(JOB)).isTrue();
    }

    @Test
    void onlyTheWritersThatFeedTheJobAreSlowedUntilItEnds() {
        runWindows(4, OFFERED_BYTES_PER_MS);

        assertThat(runWindows(5, OFFERED_BYTES_PER_MS)).isBetween(OFFERED_BYTES_PER_MS / 4, OFFERED_BYTES_PER_MS / 2);
        assertThat(monitor.tryAdmitWrite(FEEDERS, WRITE_BYTES)).isFalse();
        assertThat(monitor.tryAdmitWrite(new Writers(1, 8), WRITE_BYTES)).isTrue();
        assertThat(monitor.tryAdmitWrite(new Writers(2, 7), WRITE_BYTES)).isTrue();

        monitor.beginIteration(nowMs + JobProgressMonitor.WINDOW_MS + 3);
        assertThat(monitor.isLagging(JOB)).isFalse();
        assertThat(monitor.tryAdmitWrite(FEEDERS, WRITE_BYTES)).isTrue();
    }

    @Test
    void jobWhosePiecesTakeSecondsStillSlowsItsWriters() {
        for (int piece = 0; piece < 4; piece++) {
            nowMs += 2 * JobProgressMonitor.WINDOW_MS;
            monitor.beginIteration(nowMs);
            monitor.report(JOB, new Progress(0, piece, piece * 100L), FEEDERS);
        }

        assertThat(monitor.tryAdmitWrite(FEEDERS, 1 << 20)).isTrue();
        assertThat(monitor.tryAdmitWrite(FEEDERS, 1 << 20)).isFalse();
    }

    @Test
    void A18_writersAreReleasedSoonAfterTheReceiverStopsConfirming() {
        assertThat(runWindows(5, OFFERED_BYTES_PER_MS)).isLessThan(OFFERED_BYTES_PER_MS);
        runWindows(2, 0);

        for (int window = 0; window < 20; window++) {
            assertThat(runWindows(1, 0)).isEqualTo(OFFERED_BYTES_PER_MS);
        }
    }

    @Test
    void delayedReportOfAnEarlierPhaseDoesNotKeepAJobAlive() {
        monitor.report(JOB, new Progress(1, 0, 0), FEEDERS);
        monitor.beginIteration(JobProgressMonitor.WINDOW_MS);
        monitor.report(JOB, new Progress(1, 1, 100), FEEDERS);
        monitor.beginIteration(JobProgressMonitor.MAX_SILENCE_MS);
        monitor.report(JOB, new Progress(0, 1_000, 1_000), FEEDERS);
        assertThat(monitor.isLagging(JOB)).isTrue();

        monitor.beginIteration(2 * JobProgressMonitor.MAX_SILENCE_MS);
        assertThat(monitor.isLagging(JOB)).isFalse();
    }

    @Test
    void limitIsNotBasedOnAWindowInWhichTheWritersWereExempt() {
        for (int ms = 0; ms < 3 * JobProgressMonitor.WINDOW_MS - 10; ms++) {
            monitor.beginIteration(++nowMs);
            totalWork += OFFERED_BYTES_PER_MS;
            confirmedWork += OFFERED_BYTES_PER_MS;
            monitor.report(JOB, new Progress(0, confirmedWork, totalWork), null);
        }

        assertThat(runWindows(2, OFFERED_BYTES_PER_MS)).isGreaterThan(OFFERED_BYTES_PER_MS / 2);
    }

    @Test
    void writersAreReleasedIfSlowingThemDoesNotHelp() {
        for (int window = 0; window < JobProgressMonitor.MAX_WINDOWS_AT_LOWEST_RATE + 5; window++) {
            assertThat(runWindows(1, 1)).isGreaterThan(OFFERED_BYTES_PER_MS / JobProgressMonitor.MAX_SLOWDOWN - 10);
        }

        assertThat(runWindows(10, 1)).isEqualTo(OFFERED_BYTES_PER_MS);
    }
}
