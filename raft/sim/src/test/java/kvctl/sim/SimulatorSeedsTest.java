package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongFunction;
import java.util.stream.LongStream;
import kvctl.TestSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs many seeds of a five-node Raft group with every fault type that the simulator supports.
 * {@link SeedRange#fromProperties} describes how to select other seeds. Running a single seed prints its trace.
 */
class SimulatorSeedsTest {
    private static final int NODES = 5;
    private static final int THREADS = 2;

    /**
     * The default number of seeds. The larger number finds every
     * bug that mutation testing injects from {@code mutants.txt}. Some seeds are {@linkplain #shouldRunSeed skipped}.
     */
    private static final int DEFAULT_SEED_COUNT = TestSet.IS_SHORT ? 150 : 500;

    @Test
    void manySeedsSatisfyAllProperties() throws Exception {
        SeedRange range = SeedRange.fromProperties(System.getProperties(), DEFAULT_SEED_COUNT);
        if (range.count() == 1) {
            SeedResult result = SeedRun.runWithTrace(range.first(), NODES, 20_000);
            System.out.println(result.formatReport());
            assertThat(result.violation()).isNull();
            return;
        }
        assertSeedsPass("simulator", range, seed -> SeedRun.run(seed, NODES));
    }

    /**
     * Checks all of the simulator's correctness properties while the membership changes and disks are wiped.
     * {@code -Dkvctl.members=SEED} runs a single seed and prints its trace.
     */
    @Test
    void manySeedsWithMembershipChangesSatisfyAllProperties() throws Exception {
        Long singleSeed = Long.getLong("kvctl.members");
        if (singleSeed != null) {
            SeedResult result = SeedRun.runWithMembershipChangesAndTrace(singleSeed, NODES, 20_000);
            System.out.println(result.formatReport());
            assertThat(result.violation()).isNull();
            return;
        }
        SeedRange range = SeedRange.fromProperties(System.getProperties(), DEFAULT_SEED_COUNT);
        assertSeedsPass("simulator, members change", range, seed -> SeedRun.runWithMembershipChanges(seed, NODES));
    }

    @Test
    void M1_M8_someSeedsWithMembershipChangesSatisfyAllProperties() {
        for (long seed = 1; seed <= 20; seed++) {
            SeedResult result = SeedRun.runWithMembershipChanges(seed, 3 + (int) (seed % 3));
            assertThat(result.violation()).as(result::formatReport).isNull();
        }
        assertThat(SeedRun.runWithMembershipChanges(7, NODES).traceHash())
                .isEqualTo(SeedRun.runWithMembershipChanges(7, NODES).traceHash());
    }

    /**
     * Returns false for three out of four of the seeds whose generated workload has the highest write rate. Each of
     * those takes as long as five other seeds without exercising more elections or faults.
     */
    private static boolean shouldRunSeed(long seed) {
        return seed % 4 == 0
                || RandomizedRunConfig.generateRandom(NODES, new Simulation(seed).newRandom("swarm"))
                                .proposeMs()
                        > 2;
    }

    private static void assertSeedsPass(String name, SeedRange range, LongFunction<SeedResult> run) throws Exception {
        long startNs = System.nanoTime();
        List<SeedResult> results = runInParallel(range.seeds().filter(SimulatorSeedsTest::shouldRunSeed), run);
        System.out.println(name + ": " + SeedResults.formatSummary(results, (System.nanoTime() - startNs) / 1e6));
        assertThat(SeedResults.formatFailures(results)).isEmpty();
    }

    @Test
    @Tag("soak")
    void newSeedsSatisfyAllProperties() throws Exception {
        SeedRange range = SeedRange.fromClock(DEFAULT_SEED_COUNT);
        assertSeedsPass("simulator", range, seed -> SeedRun.run(seed, NODES));
        assertSeedsPass("simulator, members change", range, seed -> SeedRun.runWithMembershipChanges(seed, NODES));
    }

    @Test
    void sameSeedProducesSameTrace() {
        for (long seed = 5_000; seed < 5_010; seed++) {
            SeedResult first = SeedRun.run(seed, NODES);
            SeedResult second = SeedRun.runWithTrace(seed, NODES, 10);
            assertThat(second.traceHash()).as("trace of seed %d", seed).isEqualTo(first.traceHash());
            assertThat(second.events()).isEqualTo(first.events());
        }
    }

    @Test
    void differentSeedsProduceDifferentTraces() {
        assertThat(LongStream.range(6_000, 6_005)
                        .map(seed -> SeedRun.run(seed, NODES).traceHash())
                        .distinct())
                .hasSize(5);
    }

    @Test
    @Tag("ci")
    void threeAndSevenNodeGroupsSatisfyAllProperties() {
        for (long seed = 1; seed <= 15; seed++) {
            SeedResult three = SeedRun.run(seed, 3);
            assertThat(three.violation()).as(three::formatReport).isNull();
            SeedResult seven = SeedRun.run(seed, 7);
            assertThat(seven.violation()).as(seven::formatReport).isNull();
        }
    }

    /** Runs seeds on a thread pool. The threads share no state, because each seed has its own simulation. */
    private static List<SeedResult> runInParallel(LongStream seeds, LongFunction<SeedResult> run) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(THREADS);
        try {
            List<Callable<SeedResult>> runs = seeds.mapToObj(seed -> (Callable<SeedResult>) () -> run.apply(seed))
                    .toList();
            List<SeedResult> results = new ArrayList<>();
            for (Future<SeedResult> future : threads.invokeAll(runs)) {
                results.add(future.get());
            }
            return results;
        } finally {
            threads.shutdownNow();
        }
    }
}
