package kvctl.e2e.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import kvctl.TestSet;
import kvctl.cli.BuildArtifacts;
import kvctl.cli.command.script.FaultScript;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.CommandResult;
import kvctl.e2e.OldRelease;
import kvctl.e2e.Release;
import kvctl.e2e.compatibility.HelpExample.Kind;
import kvctl.ops.syntax.CliText;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs the previous release's help examples and the fault scripts on that release and on this build, each with its own
 * cluster, and compares the {@link OutputShape} of the results.
 */
@Timeout(value = 30, unit = TimeUnit.MINUTES)
final class CommandCompatibilityIT {
    /**
     * The intended differences by example or script name, as a failure prints them. Each belongs in the changelog.
     * A listed difference that no longer occurs fails the test.
     */
    private static final Map<String, List<String>> INTENDED_DIFFERENCES = Map.of();

    /**
     * An election in one of the clusters changes what commands such as {@code doctor} report. For examples that start
     * from the same state each time, only a difference that persists is attributed to the release.
     */
    private static final int MAX_ATTEMPTS = 3;

    /**
     * Other examples need the node that one of these removes. The rest name several groups, and the releases agree on
     * such a command only if it changes all of them (see the upgrade notes).
     */
    private static final Pattern LAST_EXAMPLES = Pattern.compile("node remove|(join|leave) g\\d g\\d");

    private static ReleaseFixture previous;
    private static ReleaseFixture current;

    private final ExecutorService executor = Executors.newFixedThreadPool(2);
    private final SoftAssertions softly = new SoftAssertions();

    private interface Step {
        List<CommandResult> run(ReleaseFixture release) throws Exception;
    }

    @BeforeAll
    @Timeout(value = 30, unit = TimeUnit.MINUTES)
    static void loadReleases() throws Exception {
        previous = new ReleaseFixture(OldRelease.findOrBuild(Release.previous().commit(), "kvctl.previous"));
        current = new ReleaseFixture(BuildArtifacts.COMMAND);
    }

    @BeforeEach
    void startClusters(@TempDir Path directory) throws IOException {
        int basePort = KvctlRunner.findFreePortRange(2 * ReleaseFixture.PORTS);
        previous.startCluster(directory.resolve("previous"), basePort);
        current.startCluster(directory.resolve("current"), basePort + ReleaseFixture.PORTS);
    }

    @AfterEach
    void stopClustersAndReportDifferences() throws Exception {
        executor.shutdownNow();
        previous.stopCluster();
        current.stopCluster();
        softly.assertAll();
    }

    @Test
    void quickExamplesBehaveAsInPreviousRelease() throws Exception {
        compareExamples(Kind.KEYS_AND_VIEWS);
    }

    @Tag("soak")
    @ParameterizedTest
    @EnumSource(names = {"FAULTS", "SHELL", "SHARDS", "PROCESSES", "MEMBERSHIP"})
    void slowExamplesBehaveAsInPreviousRelease(Kind kind) throws Exception {
        compareExamples(kind);
    }

    @Tag("soak")
    @Test
    void faultScriptsBehaveAsInPreviousRelease() throws Exception {
        for (FaultScript script : FaultScript.listAll()) {
            compareScript(script);
        }
    }

    private void compareExamples(Kind kind) throws Exception {
        List<HelpExample> all =
                HelpExample.listAll(line -> previous.run(line, "auto").out());
        List<HelpExample> ofKind = all.stream()
                .filter(example -> example.kind() == kind)
                .sorted(Comparator.comparing(
                        example -> LAST_EXAMPLES.matcher(example.line()).find()))
                .toList();
        List<HelpExample> examples = TestSet.sample(ofKind, 3);
        int attempts = kind == Kind.KEYS_AND_VIEWS || kind == Kind.FAULTS ? MAX_ATTEMPTS : 1;
        int successes = 0;
        for (HelpExample example : examples) {
            successes += compare(example.line(), attempts, release -> runExample(release, example)) == 0 ? 1 : 0;
        }
        // Some examples need another state and fail on both releases, but a broken fixture would fail them all.
        assertThat(successes).as("successful examples of %s", kind).isGreaterThan(examples.size() / 3);
    }

    private static List<CommandResult> runExample(ReleaseFixture release, HelpExample example) throws Exception {
        // A client on the minority side of a partition waits for its whole timeout.
        String line = example.line() + (example.line().contains("client at") ? " --timeout 2s" : "");
        if (line.contains("campaign")) {
            release.prepare("transfer g1 n1", "wait healthy"); // Only followers can start an election.
        }
        Kind kind = example.kind();
        List<CommandResult> results = new ArrayList<>();
        for (String format : kind == Kind.KEYS_AND_VIEWS ? List.of("json", "tsv") : List.of("json")) {
            release.resetExampleKeys();
            if (kind == Kind.SHELL || line.contains("&&")) {
                // The rest of a pipeline expects the format that the example has chosen.
                results.add(release.runInShell(line, line.matches(".*kvctl .* (\\||>|--out) .*") ? "auto" : format));
            } else {
                results.add(release.run(line, format));
            }
        }
        if (kind != Kind.KEYS_AND_VIEWS) {
            release.prepare("mend --wait 120s", "wait migrated", "wait healthy");
        }
        return results;
    }

    private void compareScript(FaultScript script) throws Exception {
        String line = CliText.quoteForShell(List.of("kvctl", "-f", script.file().toString()));
        // The scripts' expect commands rely on the default output format.
        int exitCode = compare(script.toString(), MAX_ATTEMPTS, release -> List.of(release.runInShell(line, "auto")));
        softly.assertThat(exitCode).as("exit code of %s", script).isZero();
    }

    /** Runs a step on both releases concurrently, and returns the exit code of its first command on this build. */
    private int compare(String name, int attempts, Step step) throws Exception {
        List<Callable<List<CommandResult>>> tasks = List.of(() -> step.run(previous), () -> step.run(current));
        List<Future<List<CommandResult>>> results = executor.invokeAll(tasks);
        List<CommandResult> before = results.get(0).get();
        List<CommandResult> after = results.get(1).get();
        List<String> changes = new ArrayList<>();
        for (int i = 0; i < before.size(); i++) {
            changes.addAll(new OutputShape(after.get(i)).findBreakingChanges(new OutputShape(before.get(i))));
        }
        List<String> differences = changes.stream().distinct().toList();
        List<String> intended = INTENDED_DIFFERENCES.getOrDefault(name, List.of());
        if (attempts > 1 && !differences.equals(intended)) {
            previous.prepare("mend --wait 120s", "wait healthy");
            current.prepare("mend --wait 120s", "wait healthy");
            return compare(name, attempts - 1, step);
        }
        softly.assertThat(differences)
                .as("%s%nprevious release: %s%nthis build: %s", name, before, after)
                .isEqualTo(intended);
        return after.get(0).code();
    }
}
