package kvctl.cli.verify.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.cli.verify.workload.Timeline;
import org.junit.jupiter.api.Test;

/** Tests the benchmark's time series and the incidents that are derived from it. */
final class TimeSeriesTest {
    private static final long MS = 1_000_000;

    /** The start time is negative because a monotonic clock has an arbitrary origin. */
    private static final long BEGIN = -50 * MS;

    private final TimeSeries course = new TimeSeries(BEGIN);

    @Test
    void aPauseIsAHoleInTheAnswersAndAPeakInTheWaitsAtTheSamePlace() {
        for (int ms = 0; ms < 1_000; ms += 10) {
            boolean paused = ms >= 300 && ms < 700;
            write(1, ms, paused ? 700 : ms + 1, "n1", 1);
        }
        assertThat(course.stretches().stream().map(stretch -> stretch.answered))
                .containsExactly(10L, 10L, 10L, 0L, 0L, 0L, 0L, 50L, 10L, 10L);
        assertThat(course.stretches().stream().map(stretch -> stretch.latency.getMaxValue() / 100_000))
                .containsExactly(0L, 0L, 0L, 4L, 3L, 2L, 1L, 0L, 0L, 0L);
    }

    @Test
    void longRunsHaveLongerStretchesAndLoseNothing() {
        for (int ms = 0; ms < 300_000; ms += 1_000) {
            write(ms / 1_000 % 4, ms, ms + 5, "n1", 1);
        }
        course.ended(-1, new TimeSeries.Wait(at(299_000), at(299_500), null, 0), false);
        assertThat(course.stretchNs()).isEqualTo(800 * MS);
        assertThat(course.stretches()).hasSizeLessThanOrEqualTo(TimeSeries.STRETCHES_MAX);
        assertThat(course.stretches().stream()
                        .mapToLong(stretch -> stretch.answered)
                        .sum())
                .isEqualTo(300);
        assertThat(course.stretches().stream()
                        .mapToLong(stretch -> stretch.failed)
                        .sum())
                .isEqualTo(1);
        assertThat(course.longestWrite(shard -> shard == 3, at(0), at(300_000)).ns())
                .isEqualTo(5 * MS);
        course.smooth();
        assertThat(course.stretches()).hasSizeBetween(40, 80);
    }

    /**
     * Polling detects an election late, so the new leader's first response determines the time of the election and how
     * long writes were delayed.
     */
    @Test
    void anElectionIsWhereTheNewLeaderAnswersFirst() {
        write(1, 100, 105, "n1", 1);
        write(2, 100, 900, "n3", 2); // This write goes to a different group.
        write(1, 200, 1_000, "n2", 1);
        write(1, 1_300, 1_305, "n2", 1);
        Timeline timeline = new Timeline(
                at(0),
                at(2_000),
                List.of(
                        new Timeline.Trouble("kill n1", at(150), at(2_000)),
                        new Timeline.Trouble("heal", at(1_900), at(2_000))),
                List.of(
                        new Timeline.Lead("g1", "n1", 1, at(0), at(1_200)),
                        new Timeline.Lead("g1", "n2", 2, at(1_200), at(2_000))),
                List.of(new Timeline.Owner(1, "g1", at(0), at(2_000)), new Timeline.Owner(2, "g2", at(0), at(2_000))));

        List<Incident> incidents = Incident.of(timeline, course);

        assertThat(incidents.stream().map(Incident::text)).containsExactly("kill n1", "leader of g1: n1 → n2, term 2");
        assertThat(incidents.stream().map(Incident::fromNs)).containsExactly(at(150), at(1_000));
        assertThat(incidents.stream().map(incident -> incident.write().ns())).containsExactly(800 * MS, 800 * MS);
    }

    @Test
    void aMoveIsWhereTheNewGroupAnswersFirst() {
        write(5, 100, 102, "n1", 1);
        write(5, 200, 260, "n1", 2); // The same node leads both groups.
        write(6, 200, 900, "n1", 1);
        write(5, 300, 301, "n1", 2);
        Timeline timeline = new Timeline(
                at(0),
                at(1_000),
                List.of(),
                List.of(),
                List.of(new Timeline.Owner(5, "g1", at(0), at(500)), new Timeline.Owner(5, "g2", at(500), at(1_000))));

        assertThat(Incident.of(timeline, course))
                .containsExactly(new Incident(
                        Incident.Kind.MOVE,
                        "shard 5: g1 → g2",
                        at(260),
                        at(260),
                        new TimeSeries.Wait(at(200), at(260), "n1", 2)));
    }

    private void write(int shard, long fromMs, long toMs, String node, int group) {
        course.ended(shard, new TimeSeries.Wait(at(fromMs), at(toMs), node, group), true);
    }

    private static long at(long ms) {
        return BEGIN + ms * MS;
    }
}
