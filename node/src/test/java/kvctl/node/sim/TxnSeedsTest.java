package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.sim.FaultSchedule;
import kvctl.sim.Outcome;
import kvctl.sim.SeedRange;
import org.junit.jupiter.api.Test;

/**
 * Runs seeds of the whole-cluster simulation with transactions, TTLs and watches. See {@link SeedRange#asked} for how
 * to select other seeds.
 */
class TxnSeedsTest {
    private static final int SEEDS = 6;

    private static ClusterRun.Options options(long seed) {
        return ClusterRun.Options.of(seed, ClusterSize.DRAWN).withTxn(true);
    }

    private static Outcome run(ClusterRun.Options options) {
        return ClusterRun.run(options, new Coverage());
    }

    @Test
    void keysEndInTimeAndTransactionsAndWatchesAreWholeUnderChaos() {
        long startNs = System.nanoTime();
        List<Outcome> outcomes = SeedRange.asked(System.getProperties(), SEEDS)
                .seeds()
                .mapToObj(seed -> run(options(seed)))
                .toList();
        System.out.println("txn simulator: " + Outcome.summary(outcomes, (System.nanoTime() - startNs) / 1e6));
        assertThat(Outcome.failures(outcomes)).isEmpty();
    }

    @Test
    void withoutFaultsEveryKeyIsGoneOnTimeAndNoWatchIsLost() {
        Outcome calm = ClusterRun.recorded(options(1).only(List.of()), 20_000);
        assertThat(calm.broken()).isNull();
        assertThat(calm.counts())
                .allMatch(count -> !count.what().startsWith("watches lost") || count.times() == 0)
                .anyMatch(count -> count.what().equals("gets at an end") && count.times() > 10);
        assertThat(calm.trace()).contains("if lock is missing: put lock", "watch shard 0 after v", "[expire {");
        assertThat(calm.report()).contains("kvctl simulate --trace --txn --only none --seed 1");
    }

    @Test
    void allThatASeedDidDoneAgainIsTheSameRunWithItsJumps() {
        List<FaultSchedule.Row> rows = ClusterRun.timetable(options(3)).rows();
        assertThat(rows).anyMatch(row -> row.text().contains("jumps"));
        Outcome again =
                run(options(3).only(rows.stream().map(FaultSchedule.Row::number).toList()));
        assertThat(again.traceHash()).isEqualTo(run(options(3)).traceHash());
    }
}
