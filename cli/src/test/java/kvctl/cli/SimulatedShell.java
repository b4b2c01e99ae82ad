package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import kvctl.cli.core.options.NodeResolver;
import kvctl.cli.core.options.NodeSelector;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.syntax.Tokenizer;
import kvctl.cluster.SimulatedCluster;
import kvctl.protocol.ShardMap;
import picocli.CommandLine;

/**
 * Runs the real CLI commands against a {@link SimulatedCluster}. Runs are deterministic: the same seed and command
 * lines give the same result. Only the process control commands, such as {@code kill} and {@code pause}, are emulated
 * by this class.
 */
public final class SimulatedShell implements AutoCloseable {
    private static final List<String> OF_PROCESSES = List.of("kill", "start", "restart", "pause", "resume");

    /** Commands and options that cannot run on virtual time, because they start threads or open real sockets. */
    private static final List<String> OF_REAL_TIME = List.of(
            "check", "demo", "doctor", "lesson", "nemesis", "repl", "top", "ui", "verify", "--rate", "--report");

    private static final CommandLine TREE =
            new Commands(new Shell(new TestConsole().console(), Settings.of(Map.of()))).tree();

    private final TestConsole kv = new TestConsole();
    private final SimulatedCluster cluster;
    private final RandomGenerator dice;
    private final Shell shell;
    private final Commands commands;

    /** The exit code and output of one command line. */
    public record Ran(String line, int code, String out, String err) {
        public Ran succeeds() {
            return fails(0);
        }

        public Ran fails(int expected) {
            assertThat(code).as("%s%n%s%n%s", line, out, err).isEqualTo(expected);
            return this;
        }
    }

    /**
     * Starts a simulated cluster and creates a CLI session for it.
     *
     * @param nodes the number of nodes; the controller and the group g1 run on the first three
     */
    public SimulatedShell(long seed, int nodes, Path home) {
        cluster = new SimulatedCluster(seed, nodes, 3);
        dice = new SplittableRandom(seed);
        kv.env.put("KVCTL_HOME", home.toString());
        ShardMap.Node first = cluster.map().nodes().get(0);
        shell = new Shell(kv.console(), Settings.of(kv.env).withCluster(first.host() + ":" + first.port()), cluster);
        commands = new Commands(shell);
    }

    public SimulatedCluster cluster() {
        return cluster;
    }

    public Ran run(String line) {
        List<String> words = List.of(Tokenizer.split(line).words());
        assertThat(words).as("words that work on virtual time").doesNotContainAnyElementsOf(OF_REAL_TIME);
        kv.outBytes.reset();
        kv.errBytes.reset();
        int code = 0;
        if (OF_PROCESSES.contains(words.get(0))) {
            doToProcesses(words.get(0), words.subList(1, words.size()));
        } else {
            code = commands.run(seeded(words));
        }
        shell.console().flush();
        return new Ran(line, code, kv.out(), kv.err());
    }

    /** Appends a deterministic {@code --seed} option if the command would otherwise choose a random seed. */
    private String[] seeded(List<String> words) {
        List<String> all = new ArrayList<>(words);
        boolean draws = TREE.getSubcommands().get(words.get(0)).getCommandSpec().findOption("--seed") != null;
        if (draws && !words.contains("--seed")) {
            all.addAll(List.of("--seed", Integer.toString(dice.nextInt(1_000))));
        }
        return all.toArray(String[]::new);
    }

    private void doToProcesses(String verb, List<String> chosen) {
        shell.begin();
        List<String> nodes = new NodeSelector(new NodeResolver(shell), dice).select(chosen);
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
    }

    @Override
    public void close() {
        shell.close();
    }
}
