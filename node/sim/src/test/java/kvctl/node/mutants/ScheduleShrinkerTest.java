package kvctl.node.mutants;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.LongFunction;
import kvctl.node.sim.ClusterSimulationRun;
import kvctl.node.sim.ClusterSize;
import kvctl.node.sim.FaultCoverage;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests that the fault schedule of a seed that fails because of an injected bug is shrunk to the faults that are needed
 * to trigger that bug.
 */
@Tag("soak")
class ScheduleShrinkerTest {
    private static final Path ROOT = Path.of("..", "..");
    private static final int SEEDS = 40;

    /**
     * Uses a mutant that does not sync its commits. Such a commit is lost only when its process dies, so the shrunk
     * schedule must contain a fault that kills a process.
     */
    @Test
    void shrunkScheduleContainsOnlyFaultsNeededToTriggerBug() throws Exception {
        Mutant mutant = Mutant.loadAll().stream()
                .filter(each -> each.toString().contains("a commit is not synced"))
                .findFirst()
                .orElseThrow();
        try (InMemoryCompiler compiler = new InMemoryCompiler()) {
            MutantClassLoader loader =
                    new MutantClassLoader(compiler.compile(mutant.file(), mutant.mutatedSource(ROOT)));
            LongFunction<?> shrinker =
                    (LongFunction<?>) Class.forName(ScheduleShrinkerRunner.class.getName(), true, loader)
                            .getDeclaredConstructor()
                            .newInstance();
            long seed = 0;
            Map<?, ?> result = null;
            while (result == null && seed < SEEDS) {
                result = (Map<?, ?>) shrinker.apply(++seed);
            }
            assertThat(result).as("a failing seed").isNotNull();
            System.out.println(result.get("report"));
            List<?> remaining = (List<?>) result.get("left");
            assertThat(result.get("breaks")).isEqualTo(true);
            assertThat(result.get("isMinimal")).isEqualTo(true);
            assertThat((List<?>) result.get("needless")).isEmpty();
            assertThat(remaining.size()).isLessThan((Integer) result.get("of"));
            assertThat(((List<?>) result.get("kinds")).stream().map(Object::toString))
                    .containsAnyOf("kill", "power-cut", "rollback", "disk-error");
            assertThat(result.get("report").toString()).contains("kvctl simulate --trace --only ", " --seed " + seed);

            List<Integer> numbers = remaining.stream()
                    .map(each -> Integer.valueOf(each.toString()))
                    .toList();
            ClusterSimulationRun.RunOptions sameFaults =
                    ClusterSimulationRun.RunOptions.of(seed, ClusterSize.RANDOM).withOnlyFaults(numbers);
            assertThat(ClusterSimulationRun.run(sameFaults, new FaultCoverage()).violation())
                    .as("the same schedule without the bug")
                    .isNull();
            assertThat(new ScheduleShrinkerRunner().apply(seed))
                    .as("nothing to shorten")
                    .isNull();
        }
    }
}
