package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.cli.core.shell.Shell;
import kvctl.ops.GlobalSettings;
import kvctl.ops.syntax.CliText;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.HelpGroup;
import kvctl.ops.syntax.Tokenizer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/** Checks that {@code --dry-run} rejects what the run rejects without the cluster, and that it has no effect. */
final class DryRunTest extends FakeNodeTestBase {
    private final CommandLine tree =
            new CommandDispatcher(new Shell(kv.console(), GlobalSettings.fromEnvironment(Map.of()))).commandTree();

    @Test
    void examplesOfEveryCommandHaveNoEffect() throws IOException {
        List<String> lines = new ArrayList<>();
        Stream.of(CommandInfo.values()).forEach(command -> lines.addAll(examplesOf(command)));
        assertThat(lines).hasSizeGreaterThan(300);
        List<Path> filesBefore = list(Path.of(""));
        try (ServerSocketChannel server = ServerSocketChannel.open()) {
            server.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                    .configureBlocking(false);
            kv.env.put("KVCTL_CLUSTER", "127.0.0.1:" + server.socket().getLocalPort());
            kv.setInput(String.join("\n", lines));
            kv.run("--dry-run");
            assertThat(server.accept()).as("a connection to the cluster").isNull();
        }
        assertThat(kv.out()).isEmpty();
        assertThat(list(dir)).isEmpty();
        assertThat(list(Path.of(""))).isEqualTo(filesBefore);
    }

    /** The run has no cluster, so each of its usage errors is one that the dry run must report. */
    @Test
    void dryRunAgreesWithTheRunOnCorruptedExamples() {
        kv.env.remove("KVCTL_CLUSTER");
        List<String> lines = Stream.of(HelpGroup.DATA, HelpGroup.FAULTS, HelpGroup.SHARDING, HelpGroup.MONITORING)
                .flatMap(group -> Stream.of(CommandInfo.values())
                        .filter(command ->
                                group.commands().contains(command.fullName().split(" ", -1)[0])))
                .filter(command -> !command.isInteractive() && !command.needsSystemShell())
                .flatMap(command -> examplesOf(command).stream().limit(3))
                .flatMap(line -> Stream.of(line, line.replaceFirst(" [^ ']+$", " ''")))
                .filter(line -> !line.contains("--out"))
                .distinct()
                .toList();
        kv.setInput(String.join("\n", lines));
        kv.run("--keep-going", "-o", "json");
        List<String> expected = new ArrayList<>(usageErrors());
        kv.run("--dry-run", "-o", "json");
        assertThat(expected).hasSizeGreaterThan(50);
        expected.removeAll(usageErrors());
        assertThat(expected).as("errors that the dry run misses").isEmpty();
    }

    private List<String> usageErrors() {
        return kv.err()
                .lines()
                .filter(line -> line.contains("\"exit_code\":2,"))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "put '' v",
                "put k -x",
                "put k v --ttl soon",
                "put k --from-file missing",
                "ttl k never",
                "txn put a",
                "get k --read sometimes",
                "cluster",
                "cluster up --name lab --nodes 0",
                "cluster down lab --all",
                "cluster run -- true",
                "cluster use none",
                "cluster certs -f missing.yaml",
                "cluster certs -f ../examples/three-nodes.yaml --days 0",
                "cluster certs -f ../examples/three-nodes.yaml --new-tokens soon",
                "cluster list -o raw",
                "node run --node n1",
                "nemesis stop",
                "check status",
                "check stop",
                "wait happy",
                "import missing.csv",
                "move 3",
                "simulate --seeds 9..1",
                "lesson none",
                "lock a -- true",
                "expect ptu a b",
                "expect-error SOMETIMES get a",
                "kvctl put a 1; kvctl ttl k never",
                "kvctl ttl k never; kvctl get a",
                "-q -e 'ttl k never'"
            })
    void dryRunReportsTheErrorOfTheRun(String line) {
        int code = kv.run("-e", line);
        String error = kv.err().lines().findFirst().orElseThrow();
        assertThat(kv.run("--dry-run", "-e", line)).isEqualTo(code).isNotZero();
        assertThat(kv.err()).contains(error);
    }

    /** A run of these scripts would need a cluster, or would change this process or this machine before it fails. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            2 | ended right after 'nemesis start' | put a 1; nemesis start
            2 | ended right after 'check start'   | check start
            7 | A nemesis is already running      | nemesis start; nemesis start; sleep 1s
            7 | A check is already running        | check start; check start; sleep 1s
            7 | No check was started              | check start; check stop; check stop
            2 | cannot be written as raw          | setup -o raw
            2 | cannot be written as raw          | cluster certs -f ../examples/three-nodes.yaml -o raw
            8 | missing.yaml                      | node run --topology missing.yaml --node n1 --data data
            8 | n9                                | node run --topology ../examples/three-nodes.yaml --node n9 --data data
            """)
    void scriptIsRejected(int exitCode, String error, String lines) {
        assertThat(kv.run("--dry-run", "-e", lines.replace("; ", "\n"))).isEqualTo(exitCode);
        assertThat(kv.err()).contains(error);
    }

    @Test
    void validCommandsForThisMachineChangeNothing() throws IOException {
        Path topology = Files.writeString(dir.resolve("t.yaml"), "nodes: 3\n");
        String file = CliText.quote(topology.toString());
        String data = CliText.quote(dir.resolve("data").toString());
        assertOutput(0, "", "--dry-run", "-e", "node run --node n1 --topology " + file + " --data " + data);
        assertOutput(0, "", "--dry-run", "-e", "cluster certs -f " + file, "-e", "setup", "-e", "cluster clean -y");
        assertOutput(0, "", "--dry-run", "-e", "nemesis start", "-e", "sleep 1h");
        assertThat(list(dir)).containsExactly(topology);
    }

    @Test
    void linesThatDependOnEarlierOnesAreAccepted() {
        kv.env.remove("KVCTL_CLUSTER");
        String file = CliText.quote(dir.resolve("keys.csv").toString());
        kv.setInput("""
                cluster up --detach
                cluster use demo
                nemesis start
                check start
                check status
                check stop
                expect get a 1
                expect-error USAGE ttl a never
                nemesis stop
                export --out FILE
                import FILE
                get a \\| cat > FILE
                put b --from-file other
                sleep 1h
                """.replace("FILE", file));
        assertOutput(0, "", "--dry-run");
        assertOutput(0, "", "--dry-run", "-e", "put a -");
        assertThat(dir).isEmptyDirectory();
    }

    /** Returns the command's name alone, and the examples of its help that are single commands. */
    private List<String> examplesOf(CommandInfo command) {
        CommandLine parser = tree;
        for (String name : command.fullName().split(" ", -1)) {
            parser = parser.getSubcommands().get(name);
        }
        Stream<String> examples = Stream.of(
                        parser.getCommandSpec().usageMessage().footer())
                .map(line -> line.replace("%%", "%").strip().replaceFirst("^kvctl ", ""))
                .filter(line -> line.startsWith(command.fullName() + " "))
                .filter(line -> Tokenizer.tokenize(line).state() == Tokenizer.LineState.COMPLETE);
        return Stream.concat(Stream.of(command.fullName()), examples).toList();
    }

    private static List<Path> list(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.sorted().toList();
        }
    }
}
