package kvctl.e2e.docs;

import static kvctl.TestSet.IS_SOAK;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.e2e.KvctlRunner;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Runs the scripts in {@code examples/} against a real cluster. */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ExamplesIT {
    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
    private static final Path EXAMPLES = ROOT.resolve("examples");

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws IOException {
        kvctl = new KvctlRunner(temp.resolve("home"));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Tag("short")
    @Test
    void wordCountAndTourScriptsSucceed() throws Exception {
        kvctl.startCluster("-f", copyTopologyWithFreePorts("three-nodes.yaml"));
        if (IS_SOAK) { // The word count script has 3,800 lines.
            kvctl.run("-f", EXAMPLES.resolve("wordcount.kv").toString()).assertSuccess();
            assertThat(kvctl.run("get", "word:cruel").assertSuccess().out()).isEqualTo("I");
        }
        KvctlRunner.CommandResult tour =
                kvctl.run("-f", EXAMPLES.resolve("tour.kv").toString()).assertSuccess();
        assertThat(tour.out()).contains("hello, world", "INDIA GATE", "That was the tour.");

        kvctl.run("wait", "healthy").assertSuccess();
        kvctl.run("disk", "n3", "lose").assertExitCode(9);
        kvctl.run("disk", "n3", "lose", "--yes").assertSuccess();
        kvctl.run("start", "n3").assertExitCode(ExitCode.CONFIG.code());
        assertThat(kvctl.run("disk", "n2", "lose", "--yes").assertExitCode(9).err())
                .contains("no working majority");
    }

    @Test
    @Tag("soak")
    void labPassesItsCheckOnlyWhenSolvedAndCanBeResetAfterLosingMostDisks() throws Exception {
        kvctl.startCluster("-f", EXAMPLES.resolve("lab/cluster.yaml").toString(), "--base-port", "auto");
        runLabScript("setup.kv").assertSuccess();
        runLabScript("check.kv").assertExitCode(10);
        kvctl.run("delay", "n1-n2", "1ms").assertSuccess();
        assertThat(runLabScript("check.kv").assertExitCode(10).err())
                .contains("delay")
                .doesNotContain("\\t");
        assertThat(kvctl.run("disk", "n3", "lose").assertExitCode(9).err()).contains("Not confirmed");

        KvctlRunner.CommandResult solution = runLabScript("solution.kv").assertSuccess();
        assertThat(solution.out()).contains("n3\tg1\tn1 n2\ttrue");
        assertThat(solution.err()).contains("had already been applied");
        assertThat(runLabScript("check.kv").assertSuccess().out()).contains("The lab is complete.");

        kvctl.run("disk", "n1", "lose", "--yes").assertSuccess();
        kvctl.run("start", "n1").assertExitCode(ExitCode.CONFIG.code());
        assertThat(kvctl.run("disk", "n2", "lose", "--yes", "--force", "-o", "table")
                        .assertSuccess()
                        .out())
                .containsIgnoringWhitespaces("survives only on n3");
        runLabScript("reset.kv").assertSuccess();
        assertThat(kvctl.run("incr", "lab:balance", "1", "--request-id", "deposit")
                        .assertSuccess()
                        .out())
                .isEqualTo("101\n");
    }

    private KvctlRunner.CommandResult runLabScript(String name) throws Exception {
        return kvctl.run("-f", EXAMPLES.resolve("lab").resolve(name).toString());
    }

    @Test
    @Tag("soak")
    void threeZonesSurviveLossOfOneZone() throws Exception {
        kvctl.startCluster("-f", copyTopologyWithFreePorts("three-zones.yaml"));
        assertThat(kvctl.run("doctor").assertSuccess().out()).contains("would survive the loss of any one zone");
        kvctl.run("-e", "put city Delhi", "-e", "kill zone:a").assertSuccess();
        assertThat(kvctl.run("scan", "", "--count").assertSuccess().out()).isEqualTo("1\n");
        assertThat(kvctl.run("cluster", "logs", "zone:b", "-o", "tsv")
                        .assertSuccess()
                        .out())
                .contains("\nb1\t", "\nb2\t")
                .doesNotContain("\nc1\t");
        kvctl.run("-e", "kill all", "-e", "start zone:a zone:b", "-e", "get city")
                .assertSuccess();
    }

    /**
     * Uses three groups of three nodes. The second and third group join under load, then the first group leaves and its
     * nodes stop.
     */
    @Test
    @Tag("soak")
    void scalingOutLosesNoKeyAndFailsNoRequest() throws Exception {
        kvctl.startCluster("-f", copyTopologyWithFreePorts("nine-nodes.yaml"));
        String keys = IS_SOAK ? "50000" : "2000";
        String script = Files.readString(EXAMPLES.resolve("scale-out.sh"));
        assertThat(script).contains("--clients 4 ");
        Files.writeString(
                temp.resolve("scale-out.sh"),
                IS_SOAK ? script : script.replace("--clients 4 ", "--clients 4 --rate 100 "));
        Files.writeString(
                temp.resolve("scale-out.kv"),
                Files.readString(EXAMPLES.resolve("scale-out.kv")).replace("50000", keys));
        KvctlRunner.CommandResult result =
                kvctl.runScript(temp.resolve("scale-out.sh")).assertSuccess();
        Matcher moved = Pattern.compile("(?m)^(\\d+) shards? moved in").matcher(result.err());
        Matcher fewest = Pattern.compile("(\\d+) moves are the fewest").matcher(result.err());
        assertThat(moved.results().map(each -> each.group(1))).containsExactly("16", "10", "1", "10");
        assertThat(fewest.results().map(each -> each.group(1))).containsExactly("16", "10", "10");
        assertThat(result.out())
                .contains("All 50,000 keys are still there", "\"errors\":0,\"unknown\":0,")
                .contains("\ng1\t1\tn1 n2 n3\t32\t0-31\n")
                .contains("\ng2\t1\tn4 n5 n6\t16\t");
        assertThat(kvctl.run("scan", "load:", "--count").assertSuccess().out()).isEqualTo(keys + "\n");
        assertThat(kvctl.run("cluster", "status", "--no-header")
                        .assertSuccess()
                        .out()
                        .lines())
                .filteredOn(line -> line.contains("\tstopped\t"))
                .hasSize(3);
    }

    /** Copies an example topology file, replaces its ports with free ones, and returns the path of the copy. */
    private String copyTopologyWithFreePorts(String name) throws IOException {
        Matcher ports = Pattern.compile("port: (\\d+)").matcher(Files.readString(EXAMPLES.resolve(name)));
        int[] next = {kvctl.basePort()};
        Path copy = temp.resolve(Path.of(name).getFileName());
        Files.writeString(copy, ports.replaceAll(match -> "port: " + next[0]++));
        return copy.toString();
    }
}
