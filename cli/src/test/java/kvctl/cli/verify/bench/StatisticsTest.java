package kvctl.cli.verify.bench;

import static kvctl.cli.verify.bench.Workload.Op.READ;
import static kvctl.cli.verify.bench.Workload.Op.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import kvctl.client.KvClient;
import kvctl.client.KvException;
import org.junit.jupiter.api.Test;

/** Tests how benchmark latencies, gaps and failures are counted, using explicit timestamps. */
final class StatisticsTest {
    private static final long MS = 1_000_000;

    /** The start time is negative because a monotonic clock has an arbitrary origin. */
    private static final long BEGIN = -50 * MS;

    private final Statistics statistics = new Statistics(BEGIN);

    @Test
    void percentilesOfReadsAndWritesAreApart() {
        for (int i = 1; i <= 1000; i++) {
            statistics.answered(READ, true, BEGIN, BEGIN + i * MS);
        }
        for (int i = 0; i < 1000; i++) {
            statistics.answered(WRITE, true, BEGIN, BEGIN + 2_000 * MS);
        }
        BenchResult figures = statistics.figures(BEGIN + 2_000 * MS);
        assertThat(figures.ops().get(READ).count()).isEqualTo(1000);
        assertThat(figures.ops().get(READ).p50Us()).isCloseTo(500_000L, within(500L));
        assertThat(figures.ops().get(READ).p90Us()).isCloseTo(900_000L, within(900L));
        assertThat(figures.ops().get(READ).p99Us()).isCloseTo(990_000L, within(990L));
        assertThat(figures.ops().get(READ).p999Us()).isCloseTo(999_000L, within(999L));
        assertThat(figures.ops().get(READ).maxUs()).isCloseTo(1_000_000L, within(1_000L));
        assertThat(figures.ops().get(WRITE).p50Us()).isCloseTo(2_000_000L, within(2_000L));
        assertThat(figures.all().count()).isEqualTo(2000);
        assertThat(figures.all().p90Us()).isCloseTo(2_000_000L, within(2_000L));
        assertThat(figures.perSecond(figures.all().count())).isEqualTo(1000);
    }

    @Test
    void nothingAnsweredHasNoPercentilesAndNoGap() {
        BenchResult figures = statistics.figures(BEGIN + 100 * MS);
        assertThat(figures.all()).isEqualTo(new BenchResult.Latency(0, null, null, null, null, null));
        assertThat(figures.longestGapMs()).isZero();
        assertThat(figures.perSecond(0)).isZero();
    }

    @Test
    void gapBeginsWithTheFirstAnswerAndEndsWithTheNextOfAnyKind() {
        answer(READ, 500);
        assertThat(gapMs(500)).isZero();
        answer(WRITE, 520);
        answer(READ, 560);
        answer(READ, 570);
        assertThat(gapMs(571)).isEqualTo(40);
    }

    @Test
    void gapThatIsStillOpenCounts() {
        answer(READ, 10);
        answer(READ, 20);
        assertThat(gapMs(320)).isEqualTo(300);
        statistics.end(BEGIN + 420 * MS, 0);
        assertThat(gapMs(5_000)).isEqualTo(400);
    }

    @Test
    void failuresDoNotEndAGap() {
        answer(READ, 10);
        statistics.failed(bug());
        answer(READ, 110);
        assertThat(gapMs(110)).isEqualTo(100);
    }

    @Test
    void aPartOfAMillisecondIsRoundedUp() {
        statistics.answered(READ, true, BEGIN, BEGIN);
        statistics.answered(READ, true, BEGIN, BEGIN + MS + 1);
        assertThat(statistics.figures(BEGIN + MS + 1).longestGapMs()).isEqualTo(2);
    }

    @Test
    void answersThatOvertakeEachOtherMakeNoGap() {
        answer(READ, 10);
        answer(READ, 12);
        answer(READ, 11);
        answer(READ, 13);
        assertThat(gapMs(13)).isEqualTo(2);
    }

    @Test
    void whatIsAnsweredAfterTheEndCountsButIsNoGap() {
        answer(READ, 10);
        statistics.end(BEGIN + 100 * MS, 7);
        statistics.end(BEGIN + 900 * MS, 0);
        statistics.answered(WRITE, true, BEGIN + 90 * MS, BEGIN + 1_090 * MS);
        BenchResult figures = statistics.figures(BEGIN + 2_000 * MS);
        assertThat(figures.durationNs()).isEqualTo(100 * MS);
        assertThat(figures.longestGapMs()).isEqualTo(90);
        assertThat(figures.unsent()).isEqualTo(7);
        assertThat(figures.ops().get(WRITE).maxUs()).isCloseTo(1_000_000L, within(1_000L));
    }

    @Test
    void errorsUnknownOutcomesAndMissingKeysAreApart() {
        answer(READ, 1);
        statistics.answered(READ, false, BEGIN, BEGIN + 2 * MS);
        assertThat(statistics.failures()).isNull();
        statistics.failed(refused());
        statistics.failed(bug());
        statistics.failed(refused());
        BenchResult figures = statistics.figures(BEGIN + 3 * MS);
        assertThat(figures.ops().get(READ).count()).isEqualTo(2);
        assertThat(figures.notFound()).isEqualTo(1);
        assertThat(figures.errors()).isEqualTo(2);
        assertThat(figures.unknown()).isEqualTo(1);
        assertThat(statistics.failures()).isEqualTo("2 BAD_REQUEST, 1 INTERNAL; the last: A key cannot be empty.");
        assertThat(statistics.lastFailure().code()).isEqualTo(KvException.Code.BAD_REQUEST);
    }

    private void answer(Workload.Op op, long atMs) {
        statistics.answered(op, true, BEGIN + (atMs - 1) * MS, BEGIN + atMs * MS);
    }

    private long gapMs(long atMs) {
        return statistics.figures(BEGIN + atMs * MS).longestGapMs();
    }

    /** Returns the failure of a request that definitely had no effect. */
    private static KvException refused() {
        try (KvClient client = KvClient.connect("127.0.0.1:1")) {
            return client.getAsync(new byte[0])
                    .handle((result, error) -> KvClient.failure(error))
                    .join();
        }
    }

    /** Returns the failure of a request whose outcome is unknown. */
    private static KvException bug() {
        return KvClient.failure(new IllegalStateException("odd"));
    }
}
