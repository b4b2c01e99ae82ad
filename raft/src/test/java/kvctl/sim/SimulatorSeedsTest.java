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
     * The default number of seeds. The larger number, used when {@code kvctl.rounds} is set, finds every bug seeded by
     * {@code mutants.txt}. Some seeds are {@linkplain #shouldRunSeed skipped}.
     */
    private static final int SEEDS = System.getProperty("kvctl.rounds") == null ? 150 : 500;

    @Tag("slow")
    @Test
    void manySeedsKeepEveryProperty() throws Exception {
        SeedRange asked = SeedRange.asked(System.getProperties(), SEEDS);
        if (asked.count() == 1) {
            Outcome outcome = SeedRun.recorded(asked.first(), NODES, 20_000);
            System.out.println(outcome.report());
            assertThat(outcome.broken()).isNull();
            return;
        }
        keepEveryProperty("simulator", asked, seed -> SeedRun.run(seed, NODES));
    }

    /**
     * Checks every property while the membership changes and disks are wiped. {@code -Dkvctl.members=SEED} runs a
     * single seed and prints its trace.
     */
    @Tag("slow")
    @Test
    void manySeedsWithChangesOfMembersKeepEveryProperty() throws Exception {
        Long alone = Long.getLong("kvctl.members");
        if (alone != null) {
            Outcome outcome = SeedRun.recordedChanging(alone, NODES, 20_000);
            System.out.println(outcome.report());
            assertThat(outcome.broken()).isNull();
            return;
        }
        SeedRange asked = SeedRange.asked(System.getProperties(), SEEDS);
        keepEveryProperty("simulator, members change", asked, seed -> SeedRun.runChanging(seed, NODES));
    }

    @Test
    void M1_M8_someSeedsWithChangesOfMembersKeepEveryProperty() {
        for (long seed = 1; seed <= 20; seed++) {
            Outcome outcome = SeedRun.runChanging(seed, 3 + (int) (seed % 3));
            assertThat(outcome.broken()).as(outcome::report).isNull();
        }
        assertThat(SeedRun.runChanging(7, NODES).traceHash())
                .isEqualTo(SeedRun.runChanging(7, NODES).traceHash());
    }

    /**
     * Skips three out of four of the seeds with the highest write rate. Each takes as long as five other seeds without
     * exercising more elections or faults.
     */
    private static boolean isWorthItsTime(long seed) {
        return seed % 4 == 0
                || Swarm.draw(NODES, new Simulation(seed).random("swarm")).proposeMs() > 2;
    }

    private static void keepEveryProperty(String name, SeedRange asked, LongFunction<Outcome> run) throws Exception {
        long startNs = System.nanoTime();
        List<Outcome> outcomes = inParallel(asked.seeds().filter(SimulatorSeedsTest::isWorthItsTime), run);
        System.out.println(name + ": " + Outcome.summary(outcomes, (System.nanoTime() - startNs) / 1e6));
        assertThat(Outcome.failures(outcomes)).isEmpty();
    }

    @Test
    void theSameSeedIsTheSameRun() {
        for (long seed = 5_000; seed < 5_010; seed++) {
            Outcome once = SeedRun.run(seed, NODES);
            Outcome again = SeedRun.recorded(seed, NODES, 10);
            assertThat(again.traceHash()).as("trace of seed %d", seed).isEqualTo(once.traceHash());
            assertThat(again.events()).isEqualTo(once.events());
        }
    }

    @Test
    void anotherSeedIsAnotherRun() {
        assertThat(LongStream.range(6_000, 6_005)
                        .map(seed -> SeedRun.run(seed, NODES).traceHash())
                        .distinct())
                .hasSize(5);
    }

    @Test
    void threeAndSevenNodesKeepEveryProperty() {
        for (long seed = 1; seed <= 15; seed++) {
            Outcome three = SeedRun.run(seed, 3);
            assertThat(three.broken()).as(three::report).isNull();
            Outcome seven = SeedRun.run(seed, 7);
            assertThat(seven.broken()).as(seven::report).isNull();
        }
    }

    /** Runs seeds on a thread pool. The threads share no state, because each seed has its own simulation. */
    private static List<Outcome> inParallel(LongStream seeds, LongFunction<Outcome> run) throws Exception {
        ExecutorService threads = Executors.newFixedThreadPool(THREADS);
        try {
            List<Callable<Outcome>> runs = seeds.mapToObj(seed -> (Callable<Outcome>) () -> run.apply(seed))
                    .toList();
            List<Outcome> outcomes = new ArrayList<>();
            for (Future<Outcome> outcome : threads.invokeAll(runs)) {
                outcomes.add(outcome.get());
            }
            return outcomes;
        } finally {
            threads.shutdownNow();
        }
    }
}
