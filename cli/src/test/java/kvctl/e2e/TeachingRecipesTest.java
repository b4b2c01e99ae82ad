package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import kvctl.cli.SimulatedShell;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Types the recipes of the teaching page into a simulated cluster, with pauses from none to most of a minute. */
final class TeachingRecipesTest {
    @TempDir
    Path home;

    @ParameterizedTest
    @EnumSource
    void recipeWorksAtAnyTypingSpeed(TeachingRecipes recipe) throws IOException {
        for (int maxPauseMs : new int[] {0, 200, 2_000, 10_000, 50_000}) {
            SplittableRandom random = new SplittableRandom(maxPauseMs);
            StringBuilder transcript = new StringBuilder("pauses of up to " + maxPauseMs + " ms\n");
            try (SimulatedShell kvctl = SimulatedShell.onTerminal(3L * maxPauseMs, 5, home)) {
                kvctl.enterRepl();
                kvctl.run("replica add g1 n4 n5 --wait").assertSuccess();
                for (String line : recipe.readCommands()) {
                    SimulatedShell.CommandResult result = kvctl.run(line.replace(TeachingRecipes.FAILS, ""));
                    transcript.append("> " + line + "\n" + result.out() + result.err());
                    assertThat(result.code() != 0).as("%s", transcript).isEqualTo(line.endsWith(TeachingRecipes.FAILS));
                    kvctl.cluster().runFor(random.nextInt(maxPauseMs + 1));
                }
            }
            recipe.check(transcript);
        }
    }

    @Test
    void deposedLeaderIsNamedAndNeverTrusted() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(3, 3, home)) {
            Stream.of("transfer g1 n1", "put city Delhi", "slow 1000", "isolate n1")
                    .forEach(line -> kvctl.run(line).assertSuccess());
            assertThat(kvctl.run("put city Goa").err()).containsIgnoringWhitespaces("n1 still acts as leader");
            Stream.of("campaign g1 n2", "client at n2", "put city Pune", "client anywhere", "kill n2", "heal n1")
                    .forEach(line -> kvctl.run(line).assertSuccess());
            assertThat(kvctl.run("log g1").out())
                    .contains("n1 still acts as leader of term")
                    .doesNotContainPattern("\nn3 .*\\dx");
            assertThat(kvctl.run("status").out()).doesNotContain("are available");
        }
    }

    @Test
    void preCandidateMayCampaignButALeaderMayNot() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(3, 3, home)) {
            Stream.of("transfer g1 n2", "isolate n1", "sleep 3s")
                    .forEach(line -> kvctl.run(line).assertSuccess());
            assertThat(kvctl.run("campaign g1 n1").assertSuccess().out()).contains("n3 has not replied");
            kvctl.run("campaign g1 n2").assertExitCode(7);
        }
    }
}
