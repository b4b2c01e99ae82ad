package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import kvctl.sim.Fault;
import kvctl.sim.FaultSchedule;
import kvctl.sim.SeedRange;
import kvctl.sim.SeedResult;
import org.junit.jupiter.api.Test;

/**
 * Runs many seeds of the whole-cluster simulation, in which groups join and leave and shards migrate under client load
 * and every kind of fault. See {@link SeedRange#fromProperties} for how to select other seeds. Running a single seed prints its
 * trace.
 */
class ClusterSeedsTest {
    /** The default number of seeds. These seeds detect all but one of the injected bugs in {@code mutants.txt}. */
    private static final int SEEDS = 120;

    @Test
    void G15_shardsMoveUnderChaosAndNothingIsLostOrDoubled() {
        SeedRange asked = SeedRange.fromProperties(System.getProperties(), SEEDS);
        if (asked.count() == 1) {
            SeedResult outcome = ClusterRun.recorded(ClusterRun.Options.of(asked.first(), ClusterSize.DRAWN), 20_000);
            System.out.println(outcome.formatReport());
            assertThat(outcome.violation()).isNull();
            return;
        }
        long startNs = System.nanoTime();
        Coverage coverage = new Coverage();
        List<SeedResult> outcomes = asked.seeds()
                .mapToObj(seed -> ClusterRun.run(ClusterRun.Options.of(seed, ClusterSize.DRAWN), coverage))
                .toList();
        System.out.println(
                "cluster simulator: " + SeedResult.formatSummary(outcomes, (System.nanoTime() - startNs) / 1e6));
        assertThat(SeedResult.formatFailures(outcomes)).isEmpty();
        if (asked.count() >= SEEDS) {
            assertEveryOperationAndEveryFaultIsCounted(coverage);
        }
    }

    @Test
    void theSameSeedIsTheSameRun() {
        for (long seed = 5_000; seed < 5_005; seed++) {
            SeedResult once = ClusterRun.run(seed);
            SeedResult again = ClusterRun.recorded(ClusterRun.Options.of(seed, ClusterSize.DRAWN), 10);
            assertThat(again.traceHash()).as("trace of seed %d", seed).isEqualTo(once.traceHash());
            assertThat(again.events()).isEqualTo(once.events());
            assertThat(again.counters()).isEqualTo(once.counters());
        }
    }

    @Test
    void anotherSeedIsAnotherRun() {
        assertThat(LongStream.range(6_000, 6_005)
                        .map(seed -> ClusterRun.run(seed).traceHash())
                        .distinct())
                .hasSize(5);
    }

    /** Covers the extremes of the allowed cluster sizes and a typical size. */
    @Test
    void theSizeIsTheOneAskedForAndTheReplayAsksForItToo() {
        for (ClusterSize shape :
                List.of(new ClusterSize(5, 4), new ClusterSize(3, 8), new ClusterSize(9, 1), new ClusterSize(9, 8))) {
            SeedResult outcome = ClusterRun.run(ClusterRun.Options.of(17, shape), new Coverage());
            assertThat(outcome.violation()).as("%s", shape).isNull();
            ShardSwarm swarm = (ShardSwarm) outcome.options();
            assertThat(swarm.nodes()).isEqualTo(shape.nodes());
            assertThat(swarm.groups()).isEqualTo(shape.groups());
            assertThat(outcome.formatReport())
                    .contains("kvctl simulate --trace --nodes " + shape.nodes() + " --groups " + shape.groups()
                            + " --seed 17");
        }
        ShardSwarm drawn = (ShardSwarm) ClusterRun.run(17).options();
        ShardSwarm fixed = (ShardSwarm) ClusterRun.run(ClusterRun.Options.of(17, new ClusterSize(0, 4)), new Coverage())
                .options();
        assertThat(fixed.nodes()).isEqualTo(drawn.nodes());
        assertThat(fixed.load()).isEqualTo(drawn.load());
        assertThat(ClusterRun.run(17).formatReport()).contains("kvctl simulate --trace --seed 17");
    }

    /**
     * Replaying the full fault schedule must reproduce the run exactly, so that a shrunk schedule contains only faults
     * of the original run.
     */
    @Test
    void allThatASeedDidDoneAgainIsTheSameRun() {
        for (long seed = 5_000; seed < 5_005; seed++) {
            ClusterRun.Options options = ClusterRun.Options.of(seed, ClusterSize.DRAWN);
            List<FaultSchedule.InjectedFault> rows =
                    ClusterRun.timetable(options).injectedFaults();
            assertThat(rows)
                    .extracting(FaultSchedule.InjectedFault::number)
                    .containsExactlyElementsOf(
                            IntStream.rangeClosed(1, rows.size()).boxed().toList());
            assertThat(rows).isSortedAccordingTo(Comparator.comparingLong(FaultSchedule.InjectedFault::atUs));
            List<Integer> all =
                    rows.stream().map(FaultSchedule.InjectedFault::number).toList();
            SeedResult once = ClusterRun.run(options, new Coverage());
            SeedResult again = ClusterRun.run(options.only(all), new Coverage());
            assertThat(again.traceHash()).as("trace of seed %d", seed).isEqualTo(once.traceHash());
            assertThat(again.counters().subList(0, 4)).isEqualTo(once.counters().subList(0, 4));
        }
    }

    @Test
    void aFaultThatIsLeftOutDoesNotHappen() {
        ClusterRun.Options options = ClusterRun.Options.of(1, ClusterSize.DRAWN);
        SeedResult none = ClusterRun.recorded(options.only(List.of()), 20_000);
        assertThat(none.violation()).isNull();
        assertThat(none.trace())
                .doesNotContain("fault ")
                .doesNotContain("crash")
                .doesNotContain("lost: ");
        assertThat(none.formatReport()).contains("kvctl simulate --trace --only none --seed 1");
        FaultSchedule.InjectedFault kill = ClusterRun.timetable(options).injectedFaults().stream()
                .filter(row -> row.kind() == Fault.Kind.KILL)
                .findFirst()
                .orElseThrow();
        SeedResult one = ClusterRun.recorded(options.only(List.of(kill.number())), 20_000);
        assertThat(one.violation()).isNull();
        assertThat(one.trace().lines().filter(line -> line.contains(" crash"))).hasSize(1);
        assertThat(one.trace()).contains("fault " + kill.number() + ": " + kill.description());
        assertThat(one.counters().get(4)).hasToString("1 faults");
    }

    /**
     * Asserts that every operation and every fault kind was counted, which shows that all of them report to the
     * coverage tracker.
     */
    private static void assertEveryOperationAndEveryFaultIsCounted(Coverage coverage) {
        for (Coverage.Operation operation : Coverage.Operation.values()) {
            assertThat(Coverage.FAULTS.stream().mapToLong(fault -> coverage.runs(operation, fault)))
                    .as("%s", operation)
                    .anyMatch(runs -> runs > 0);
        }
        for (Fault.Kind fault : Coverage.FAULTS) {
            assertThat(coverage.runs(Coverage.Operation.APPEND, fault))
                    .as("%s", fault)
                    .isBetween(1L, coverage.runs() - 1L);
        }
        assertThat(coverage.covered()).isBetween(Coverage.pairs() / 2, Coverage.pairs());
    }

    @Test
    void whereNoFaultHappensNoneIsCounted() {
        Coverage quiet = new Coverage();
        ClusterRun.run(ClusterRun.Options.of(1, ClusterSize.DRAWN).only(List.of()), quiet);
        assertThat(quiet.runs()).isEqualTo(1);
        assertThat(quiet.covered()).isZero();
    }
}
