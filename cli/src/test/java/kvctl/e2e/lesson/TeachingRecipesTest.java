package kvctl.e2e.lesson;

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

    private static void runAll(SimulatedShell kvctl, String... lines) {
        Stream.of(lines).forEach(line -> kvctl.run(line).assertSuccess());
    }

    @Test
    void candidateWhoseVotesAreOnTheirWayIsNotCalledALoser() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(3, 3, home)) {
            runAll(kvctl, "transfer g1 n1", "put city Delhi", "slow 1000", "delay all 1s");
            assertThat(kvctl.run("campaign g1 n2").out()).contains("n2 has a majority in term");
            runAll(kvctl, "sleep 4s");
            assertThat(kvctl.run("log g1 -n 1").out()).contains("n2 is leader");
        }
    }

    @Test
    void slowMotionIsNamedIfItHoldsUpAnElection() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(3, 3, home)) {
            runAll(kvctl, "transfer g1 n1", "slow 1000", "delay n2-n3 1s", "kill n1", "sleep 4s");
            assertThat(kvctl.run("status").out()).containsIgnoringWhitespaces("because of 'slow 1000'");
        }
    }

    @Test
    void oldLeaderOfOneGroupIsShownWithThatGroup() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(3, 3, home)) {
            runAll(
                    kvctl,
                    "transfer g1 n1",
                    "transfer controller n2",
                    "slow 1000",
                    "isolate n1",
                    "campaign g1 n2",
                    "sleep 3s");
            assertThat(kvctl.run("status").out())
                    .containsPattern("n1 .* old leader of g1")
                    .doesNotContain("follower, old");
        }
    }

    @Test
    void missingKeyIsNotOfferedAsASimilarKey() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(3, 3, home)) {
            runAll(kvctl, "transfer g1 n1", "put cities 2", "slow 1000", "isolate n1");
            kvctl.run("put city Goa --timeout 2s").assertExitCode(6);
            runAll(kvctl, "heal f1");
            assertThat(kvctl.run("get city --timeout 10s").assertExitCode(3).err())
                    .contains("similar keys: cities\n");
        }
    }

    @Test
    void timelineCountsTheLinesThatItShowsAndMergesTheGroups() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(3, 3, home)) {
            runAll(
                    kvctl,
                    "join g2 n1 n2 n3 --wait",
                    "transfer g1 n1",
                    "transfer g2 n1",
                    "isolate n1",
                    "sleep 3s",
                    "heal",
                    "delay all 2ms",
                    "heal");
            assertThat(kvctl.run("timeline -n 4").out().lines())
                    .filteredOn(line -> line.matches("\\d\\d:\\d\\d:.*"))
                    .hasSize(4);
            assertThat(kvctl.run("timeline").out()).contains("g1, g2: votes for n1");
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
