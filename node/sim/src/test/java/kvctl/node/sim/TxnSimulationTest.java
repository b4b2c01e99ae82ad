package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.sim.FaultSchedule;
import kvctl.sim.SeedRange;
import kvctl.sim.SeedResult;
import kvctl.sim.SeedResults;
import org.junit.jupiter.api.Test;

/**
 * Runs seeds of the whole-cluster simulation with transactions, TTLs and watches. See {@link SeedRange#fromProperties} for how
 * to select other seeds.
 */
class TxnSimulationTest {
    private static final int SEEDS = 6;

    private static ClusterSimulationRun.RunOptions simulationOptionsForSeed(long seed) {
        return ClusterSimulationRun.RunOptions.of(seed, ClusterSize.RANDOM).withTxnWorkload(true);
    }

    private static SeedResult runSimulation(ClusterSimulationRun.RunOptions options) {
        return ClusterSimulationRun.run(options, new FaultCoverage());
    }

    @Test
    void ttlsTransactionsAndWatchesStayCorrectUnderFaults() {
        long startNs = System.nanoTime();
        List<SeedResult> outcomes = SeedRange.fromProperties(System.getProperties(), SEEDS)
                .seeds()
                .mapToObj(seed -> runSimulation(simulationOptionsForSeed(seed)))
                .toList();
        System.out.println(
                "txn simulator: " + SeedResults.formatSummary(outcomes, (System.nanoTime() - startNs) / 1e6));
        assertThat(SeedResults.formatFailures(outcomes)).isEmpty();
    }

    @Test
    void withoutFaultsKeysExpireOnTimeAndNoWatchIsLost() {
        SeedResult faultFree =
                ClusterSimulationRun.runWithTrace(simulationOptionsForSeed(1).withOnlyFaults(List.of()), 20_000);
        assertThat(faultFree.violation()).isNull();
        assertThat(faultFree.counters())
                .allMatch(count -> !count.label().startsWith("watches lost") || count.value() == 0)
                .anyMatch(count -> count.label().equals("gets at expiry") && count.value() > 10);
        assertThat(faultFree.trace()).contains("if lock is missing: put lock", "poll watch stream of g1", "[expire {");
        assertThat(faultFree.formatReport()).contains("kvctl simulate --trace --txn --only none --seed 1");
    }

    @Test
    void replayingFullScheduleWithClockJumpsReproducesRun() {
        List<FaultSchedule.InjectedFault> rows = ClusterSimulationRun.recordFaultSchedule(simulationOptionsForSeed(3))
                .injectedFaults();
        assertThat(rows).anyMatch(row -> row.description().contains("jumps"));
        SeedResult replay = runSimulation(simulationOptionsForSeed(3)
                .withOnlyFaults(
                        rows.stream().map(FaultSchedule.InjectedFault::number).toList()));
        assertThat(replay.traceHash())
                .isEqualTo(runSimulation(simulationOptionsForSeed(3)).traceHash());
    }
}
