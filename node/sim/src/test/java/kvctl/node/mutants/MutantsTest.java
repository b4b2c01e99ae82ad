package kvctl.node.mutants;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;

/**
 * Mutation tests for the simulators. Each bug in {@code mutants.txt} is injected into the production code and must make
 * a seed fail within its seed budget, and that seed must pass without the bug. {@code -Dkvctl.mutant=TEXT} selects only
 * the mutants whose id or name contains the text, and {@code -Dkvctl.seeds=N} sets the budget of all mutants to N.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class MutantsTest {
    private static final Path ROOT = Path.of("..", "..");
    private static final long SEED_TIMEOUT_S = 120;

    private final InMemoryCompiler compiler = new InMemoryCompiler();
    private final MutantClassLoader unmodifiedLoader = new MutantClassLoader(Map.of());

    /**
     * Seeds that have already been run on the unmodified code. They are remembered because most seeds detect several
     * mutants.
     */
    private final Set<String> verifiedSeeds = new HashSet<>();

    private int injected;
    private int detected;
    private long worstSeedCount;
    private Mutant worst;

    @AfterAll
    void printSummary() throws IOException {
        compiler.close();
        if (injected > 0) {
            System.out.printf(
                    "found mutants: %d / %d%s%n",
                    detected,
                    injected,
                    worst == null ? "" : ", worst after %d seeds (%s)".formatted(worstSeedCount, worst));
        }
    }

    @Tag("ci")
    @TestFactory
    Stream<DynamicTest> simulatorsDetectEveryMutant() throws IOException {
        String filter = System.getProperty("kvctl.mutant", "");
        return Mutant.loadAll().stream()
                .filter(mutant -> mutant.toString().contains(filter))
                .map(mutant -> DynamicTest.dynamicTest(mutant.toString(), () -> assertDetected(mutant)));
    }

    private void assertDetected(Mutant mutant) throws Exception {
        injected++;
        int budget = Integer.getInteger("kvctl.seeds", mutant.seedBudget());
        MutantClassLoader loader = new MutantClassLoader(compiler.compile(mutant.file(), mutant.mutatedSource(ROOT)));
        long startNs = System.nanoTime();
        long firstSeed = mutant.firstSeed();
        long lastSeed = mutant.firstSeed() - 1 + budget;
        long seed = firstSeed - 1;
        Throwable failure = null;
        while (failure == null && seed < lastSeed) {
            failure = runSeedWithTimeout(mutant, loader, ++seed);
        }
        long ms = (System.nanoTime() - startNs) / 1_000_000;
        assertThat(failure)
                .as(
                        "%s: the %s simulator must find it in seeds %d to %d",
                        mutant, mutant.simulator(), firstSeed, lastSeed)
                .isNotNull();
        long seedCount = seed - firstSeed + 1;
        System.out.printf(
                "mutant %s: found after %d seeds, at seed %d, %d ms, %s%n",
                mutant,
                seedCount,
                seed,
                ms,
                failure.getMessage().lines().findFirst().orElse(""));
        if (verifiedSeeds.add(mutant.simulator() + " " + seed)) {
            assertThat(runSeedWithTimeout(mutant, unmodifiedLoader, seed))
                    .as("seed %d without a mutant", seed)
                    .isNull();
        }
        detected++;
        if (seedCount > worstSeedCount) {
            worstSeedCount = seedCount;
            worst = mutant;
        }
    }

    /**
     * Runs a seed in a daemon thread that can be abandoned. A mutant may loop forever, and a timeout must not count as
     * detection.
     */
    private static Throwable runSeedWithTimeout(Mutant mutant, MutantClassLoader loader, long seed) throws Exception {
        FutureTask<Throwable> task = new FutureTask<>(() -> mutant.simulator().runSeed(loader, seed));
        Thread thread = new Thread(task, "seed " + seed + " of " + mutant);
        thread.setDaemon(true);
        thread.start();
        try {
            return task.get(SEED_TIMEOUT_S, TimeUnit.SECONDS);
        } catch (TimeoutException e) {
            throw new AssertionError("seed %d of %s timed out".formatted(seed, mutant), e);
        } catch (ExecutionException e) {
            Throwable cause = SimulatorKind.unwrapCause(e.getCause());
            throw new AssertionError("seed %d of %s threw %s".formatted(seed, mutant, cause), cause);
        }
    }

    /**
     * A control experiment: the first simulation seeds pass when unmodified code is recompiled and reloaded, so mutant
     * detections are not an artifact of compiling or class loading.
     */
    @Tag("ci")
    @Test
    void recompiledUnmodifiedCodePassesSimulation() throws Exception {
        String file = "raft/src/main/java/kvctl/raft/Raft.java";
        Mutant noOpMutant = new Mutant(
                "R0",
                "nothing",
                file,
                SimulatorKind.RAFT3,
                1,
                1,
                List.of(new Mutant.Edit(List.of("final class Raft {"), List.of("final class Raft {"))));
        MutantClassLoader loader = new MutantClassLoader(compiler.compile(file, noOpMutant.mutatedSource(ROOT)));
        for (long seed = 1; seed <= 2; seed++) {
            assertThat(SimulatorKind.RAFT3.runSeed(loader, seed)).isNull();
            assertThat(SimulatorKind.CLUSTER.runSeed(loader, seed)).isNull();
        }
    }

    /**
     * Checks, without running the slow seeds, that every mutant still matches the production source. This gives quick
     * feedback when a code change invalidates a mutant.
     */
    @Test
    void everyMutantMatchesProductionSource() throws IOException {
        List<Mutant> all = Mutant.loadAll();
        assertThat(all).isNotEmpty();
        for (Mutant mutant : all) {
            assertThat(mutant.mutatedSource(ROOT)).isNotEmpty();
        }
    }

    @Test
    void mutantThatDoesNotMatchExactlyOnceIsRejected() {
        String list = "R1 no such line\nraft/src/main/java/kvctl/raft/Raft.java\nraft3 1\n- no such line\n\n"
                + "R1 many such lines\nraft/src/main/java/kvctl/raft/Raft.java\nraft3 1\n- }\n";
        for (Mutant mutant : Mutant.parseAll(list)) {
            assertThatThrownBy(() -> mutant.mutatedSource(ROOT))
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContaining("at one place");
        }
    }
}
