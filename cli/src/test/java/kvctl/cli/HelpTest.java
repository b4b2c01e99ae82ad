package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import kvctl.cli.core.shell.Shell;
import kvctl.node.topology.Topology;
import kvctl.ops.GlobalSettings;
import kvctl.ops.syntax.CommandTable;
import kvctl.ops.syntax.HelpGroup;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/** Tests the {@code help} command, in particular that the overview fits on one screen. */
final class HelpTest {
    private final TestConsole kv = new TestConsole();

    @Test
    void overviewFitsOn80x24ScreenAndListsEveryCommandButEdit() {
        assertThat(kv.run("help")).isZero();
        String help = kv.out();
        assertThat(kv.err()).isEmpty();
        assertThat(help.lines())
                .as("the overview; shorten its text, or move a command to another group of CommandTable")
                .hasSizeLessThan(24)
                .allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
        assertThat(help).contains("  data        delete cas incr ttl persist txn lock scan keys import export send\n");
        assertThat(kv.run("help", "data")).isZero();
        assertThat(kv.out()).contains("\n  edit ");
        List<String> tokens = Arrays.asList((help + "edit").split("[\\s,]+"));
        CommandTable.helpGroups()
                .forEach(group -> assertThat(tokens).contains(group.topic()).containsAll(group.commands()));
        assertThat(help).contains("YAML");
        assertThat(kv.run("--help")).isZero();
        assertThat(kv.out()).isEqualTo(help);
        assertThat(kv.run("-h", "-o", "json")).isZero();
        assertThat(kv.out()).isEqualTo(help);
    }

    @Test
    void helpAllListsEveryCommandWithItsSummary() {
        assertThat(kv.run("help", "--all")).isZero();
        for (HelpGroup group : CommandTable.helpGroups()) {
            assertThat(kv.out()).contains(": " + group.purpose() + "\n");
            group.commands().forEach(name -> assertThat(kv.out()).containsPattern("\n  " + name + " +[A-Z]"));
        }
        assertThat(kv.out()).contains("--timeout=TIME", "-f=FILE", "'kvctl help exit-codes'");
        assertThat(kv.run("help", "break")).isZero();
        assertThat(kv.out())
                .startsWith("Faults: inject and remove faults")
                .contains("\n  isolate ")
                .doesNotContain("put");
        assertThat(kv.run("help", "start")).isZero();
        assertThat(kv.out()).contains("Usage: kvctl start");
        kv.env.put("COLUMNS", "80");
        kv.run("help", "--all");
        assertThat(kv.out().lines()).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
    }

    @Test
    void helpFindsALesson() {
        assertThat(kv.run("help", "split-vote")).isZero();
        assertThat(kv.out()).contains("A split vote", "kvctl lesson split-vote");
    }

    @Test
    void topicsKeepTheirEarlierNames() {
        Map.of("judge", "testing", "care", "operations", "look", "monitoring", "nodes", "sharding", "learn", "learning")
                .forEach((earlier, name) -> {
                    assertThat(kv.run("help", name)).isZero();
                    String topic = kv.out();
                    assertThat(kv.run("help", earlier)).isZero();
                    assertThat(kv.out()).isEqualTo(topic);
                });
        assertThat(kv.run("help", "faults")).isZero();
        assertThat(kv.out()).contains("Usage: kvctl faults", "Faults: inject and remove faults");
    }

    @Test
    void helpAcceptsSynonyms() {
        assertThat(kv.run("help", "add", "node")).isZero();
        assertThat(kv.out()).contains("Usage: kvctl node add");
    }

    @Test
    void helpTopologyShowsValidFile() {
        assertThat(kv.run("help", "topology")).isZero();
        String yaml =
                kv.out().substring(kv.out().indexOf("    nodes:"), kv.out().indexOf("  Write a commented"));
        assertThat(Topology.parse("lab.yaml", yaml).nodes()).hasSize(5);
    }

    @Test
    void similarCommandsPointToRecommendedOne() {
        Map.of(
                        "heal", "'mend'",
                        "start", "'mend'",
                        "cluster status", "'status'",
                        "verify", "'check run'",
                        "cluster verify", "'check run'",
                        "migrate", "'move'",
                        "rebalance", "'move'",
                        "transfer", "'move'")
                .forEach((command, recommended) -> {
                    assertThat(kv.run(("help " + command).split(" "))).isZero();
                    assertThat(kv.out().replaceAll("\\s+", " ")).as(command).contains(recommended);
                });
    }

    @Test
    void helpExplainsHashAndTtl() {
        assertThat(kv.run("help", "hash")).isZero();
        assertThat(kv.out()).startsWith("hash: ");
        assertThat(kv.run("help", "ttl")).isZero();
        assertThat(kv.out().replaceAll("\\s+", " ")).contains("the time until a key expires and is deleted");
    }

    @Test
    void helpTopicsMatchGlossary() throws IOException {
        String glossary = Files.readString(Path.of("docs/glossary.md")).replace("**", "");
        HelpTopics.GLOSSARY_TERMS.forEach(
                term -> assertThat(glossary).contains("| " + term.name() + " | " + term.meaning()));
        Pattern.compile("\\*\\*(.+?)\\*\\*")
                .matcher(Files.readString(Path.of("docs/glossary.md")))
                .results()
                .forEach(term -> assertThat(kv.run(("help " + term.group(1)).split(" ")))
                        .as(term.group(1))
                        .isZero());
        for (String term : List.of(
                "group",
                "groups",
                "shard",
                "leaders",
                "replicas",
                "prompt",
                "raft",
                "ring",
                "vnodes",
                "heartbeat",
                "snapshot")) {
            assertThat(kv.run("help", term)).as(term).isZero();
            assertThat(kv.out().lines()).hasSizeGreaterThan(1);
        }
        assertThat(kv.run("help", "nodes")).isZero();
        assertThat(kv.run("help", "shards")).isZero();
        assertThat(kv.run("help", "nothing")).isEqualTo(2);
    }

    @Test
    void launcherScriptGetsTheNamesOfCommandsAndTheirSynonyms() throws IOException {
        assertThat(LauncherScript.insertCommandNames(Files.readString(Path.of("src/main/launcher/kvctl.sh"))))
                .doesNotContain("@)")
                .contains("  yesput | yesappend | yesget | yesdelete)");
        assertThat(LauncherScript.insertCommandNames("@FULL_JIT@").split(" \\| "))
                .contains("benchmark", "run", "check", "nemesis", "simulate", "verify", "bench", "recover", "import")
                .doesNotContain("get", "scan");
        assertThat(LauncherScript.insertCommandNames("@LARGE_HEAP@").split(" \\| "))
                .contains("bench", "run", "recover", "scan", "SCAN", "keys", "export", "ls", "dump", "dbsize")
                .doesNotContain("get", "import");
    }

    /** Every command class listed in {@code CommandTable} must be instantiable. */
    @Test
    void commandTableMatchesCommandTree() {
        CommandDispatcher commands =
                new CommandDispatcher(new Shell(kv.console(), GlobalSettings.fromEnvironment(Map.of())));
        Map<String, CommandLine> tree = commands.commandTree().getSubcommands();
        assertThat(tree.keySet())
                .containsExactlyElementsOf(CommandTable.helpGroups().stream()
                        .flatMap(group -> group.commands().stream())
                        .toList());
    }
}
