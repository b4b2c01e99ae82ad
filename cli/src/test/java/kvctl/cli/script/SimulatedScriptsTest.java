package kvctl.cli.script;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import kvctl.cli.Commands;
import kvctl.cli.TestConsole;
import kvctl.cli.options.NodeSelector;
import kvctl.cli.options.Places;
import kvctl.cli.shell.Settings;
import kvctl.cli.shell.Shell;
import kvctl.cli.words.CommandReader;
import kvctl.cluster.SimulatedCluster;
import kvctl.protocol.ShardMap;
import kvctl.sim.SeedRange;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import picocli.CommandLine;

/**
 * The scripts of {@code examples/faults} on virtual time, with the real commands and the nodes' real faults. Only the verbs for
 * processes are done here. -Dkvctl.seeds=N takes the first N seeds, -Dkvctl.seed=N only that one.
 */
final class SimulatedScriptsTest {
    private static final SeedRange SEEDS = SeedRange.asked(System.getProperties(), 3);
    private static final CommandLine TREE =
            new Commands(new Shell(new TestConsole().console(), Settings.of(Map.of()))).tree();

    @TempDir
    static Path home;

    static Stream<FaultScript> scripts() throws IOException {
        return FaultScript.all().stream().filter(script -> !script.needsProcesses());
    }

    @ParameterizedTest
    @MethodSource("scripts")
    void doesWhatItSays(FaultScript script) {
        SEEDS.seeds().forEach(seed -> run(script.text(), seed));
    }

    @Test
    void theSameSeedIsTheSameRun() {
        String script = FaultScript.named("lossy.kv").text()
                + FaultScript.named("flapping.kv").text();
        assertThat(run(script, 7)).isEqualTo(run(script, 7)).isNotEqualTo(run(script, 8));
    }

    /** A script that passes says little unless its faults do something. */
    @ParameterizedTest
    @CsvSource({
        "cut all",
        "clog all",
        "drop all 100%",
        "delay all 3s",
        "disk all full",
        "disk all slow 30s",
        "disk all error",
        "pause all",
        "kill all"
    })
    void aWriteFailsAfter(String fault) {
        assertThatThrownBy(() -> run("put a 1\n" + fault + "\nsleep 2s\nput a 2 --timeout 2s", 1))
                .hasMessageContaining("line 4: put a 2");
    }

    @Test
    void anElectionWaitsForClocksThatHardlyGo() {
        run("""
                clock all rate 0.01
                kill leader-of:a
                expect-error NO_QUORUM,UNKNOWN_OUTCOME put a 1 --timeout 5s
                heal
                put a 2 --timeout 5s
                start all
                """, 1);
    }

    /** @return what happened, for who compares two runs */
    private static long run(String script, long seed) {
        SimulatedCluster cluster = new SimulatedCluster(seed, 3, 3);
        ShardMap.Node first = cluster.map().nodes().get(0);
        TestConsole kv = new TestConsole();
        kv.env.put("KVCTL_HOME", home.toString());
        RandomGenerator dice = new SplittableRandom(seed);
        Settings settings = Settings.of(kv.env).withCluster(first.host() + ":" + first.port());
        try (Shell shell = new Shell(kv.console(), settings, cluster)) {
            Commands commands = new Commands(shell);
            for (CommandReader.Command line : CommandReader.all(script)) {
                List<String> words = List.of(line.parsed().words());
                if (!words.isEmpty() && !doToProcesses(words, cluster, shell, dice)) {
                    shell.echo(line.text());
                    int code = commands.run(seeded(words, dice));
                    assertThat(code)
                            .as(() -> "seed %d, line %d: %s%n%s%s"
                                    .formatted(seed, line.line(), line.text(), kv.out(), kv.err()))
                            .isZero();
                }
            }
            assertThat(commands.run("wait", "healthy")).as(kv::err).isZero();
            assertThat(new Places(shell).faults().inForce())
                    .as("a script heals what it made")
                    .isEmpty();
        }
        cluster.awaitQuiet();
        return cluster.hash();
    }

    /** A command that would draw a seed gets one from the dice. */
    private static String[] seeded(List<String> words, RandomGenerator dice) {
        List<String> all = new ArrayList<>(words);
        if (TREE.getSubcommands().get(words.get(0)).getCommandSpec().findOption("--seed") != null
                && !words.contains("--seed")) {
            all.addAll(List.of("--seed", Integer.toString(dice.nextInt(1_000))));
        }
        return all.toArray(String[]::new);
    }

    /** @return false if the words are another command */
    private static boolean doToProcesses(
            List<String> words, SimulatedCluster cluster, Shell shell, RandomGenerator dice) {
        String verb = words.get(0);
        if (!List.of("kill", "start", "restart", "pause", "resume").contains(verb)) {
            return false;
        }
        List<String> nodes = new NodeSelector(new Places(shell), dice).select(words.subList(1, words.size()));
        switch (verb) {
            case "kill" -> cluster.kill(nodes);
            case "start" -> cluster.start(nodes);
            case "pause" -> cluster.pause(nodes);
            case "resume" -> cluster.resume(nodes);
            default -> {
                cluster.kill(nodes);
                cluster.start(nodes);
            }
        }
        return true;
    }
}
