package kvctl.e2e.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.cli.BuildArtifacts;
import kvctl.cluster.process.CdsArchive;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.OldRelease;
import kvctl.e2e.Release;
import kvctl.e2e.VirtualHosts;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs each background job on real nodes, during a sustained load and a lasting fault (HAZARDS A15).
 * {@link LoadCaseProgram} has the checks.
 *
 * <p>{@code -Dkvctl.tested=FILE} tests another executable instead of this build, {@code -Dkvctl.previous=FILE} replaces
 * the previous release, and {@code -Dkvctl.cases=REGEX} selects cases.
 */
@Tag("alone")
@Tag("exclusive")
final class JobsUnderLoadIT {
    private static final Path TESTED = Path.of(System.getProperty("kvctl.tested", BuildArtifacts.COMMAND.toString()));
    private static final int HOSTS = 4;
    private static final long CASE_TIMEOUT_S = 300;

    /** The case that runs in CI. */
    private static final String SAMPLE = "NEW_REPLICA/OVERWRITES";

    /** The cases that may take over twice as long as with the previous release, with the reason. */
    private static final Map<String, String> SLOWER_CASES = Map.of(
            "NEW_REPLICA/EXPIRING_INSERTS",
            "The replication window holds 100 ms of entries, which limits a link with a round trip of 400 ms.");

    /** The time by which two runs of a short job can differ, mostly in the startup of its command. */
    private static final long NOISE_MS = 2_000;

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path temp;

    /** The line that {@link LoadCaseProgram} has printed. */
    private record Outcome(String line) {
        boolean hasFinished() {
            return line.startsWith("finished ");
        }

        long jobMs() {
            return Long.parseLong(line.split(" ", -1)[1]);
        }
    }

    @BeforeAll
    static void assumeNamespaces() throws InterruptedException {
        VirtualHosts.assumeAvailable();
    }

    static Stream<LoadCase> allPairs() {
        String selection = System.getProperty("kvctl.cases", ".*");
        return LoadCase.allPairs().stream().filter(test -> test.toString().matches(selection));
    }

    static Stream<LoadCase> sample() {
        return System.getProperty("kvctl.cases") == null
                ? allPairs().filter(test -> test.name().equals(SAMPLE))
                : allPairs();
    }

    @ParameterizedTest
    @MethodSource("sample")
    void A15_jobFinishesWhileClientsKeepWorking(LoadCase test) throws Exception {
        Outcome outcome = run(TESTED, test);
        assertThat(outcome.hasFinished()).as("%s; see %s", outcome.line(), temp).isTrue();
    }

    @ParameterizedTest
    @MethodSource("allPairs")
    @Tag("soak")
    void jobIsAtMostTwiceAsSlowAsInThePreviousRelease(LoadCase test) throws Exception {
        Outcome previous = run(OldRelease.findOrBuild(Release.previous().commit(), "kvctl.previous"), test);
        Outcome outcome = run(TESTED, test);
        assertThat(outcome.hasFinished()).as("%s; see %s", outcome.line(), temp).isTrue();
        if (previous.hasFinished() && !SLOWER_CASES.containsKey(test.name())) {
            assertThat(outcome.jobMs()).isLessThanOrEqualTo(2 * previous.jobMs() + NOISE_MS);
        }
    }

    private Outcome run(Path executable, LoadCase test) throws Exception {
        Path directory = Files.createTempDirectory(temp, "run");
        VirtualHosts hosts = new VirtualHosts(directory, HOSTS);
        try {
            List<String> command = new ArrayList<>(hosts.commandPrefix(0));
            command.addAll(List.of(
                    Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                    "-XX:TieredStopAtLevel=1",
                    "-XX:+UseSerialGC",
                    "-cp",
                    executable + ":" + System.getProperty("java.class.path"),
                    LoadCaseProgram.class.getName(),
                    executable.toString(),
                    directory.toString(),
                    test.name()));
            for (int host = 1; host <= HOSTS; host++) {
                command.add(String.join(" ", hosts.commandPrefix(host)) + " --wd=" + directory);
            }
            Outcome outcome = new Outcome(runProgram(command, createStartupEnvironment(executable), directory));
            System.out.println(test + " with " + executable + ": " + outcome.line());
            return outcome;
        } finally {
            hosts.close();
        }
    }

    /** Creates the class data sharing archives of an executable, so that all executables start equally fast. */
    private Map<String, String> createStartupEnvironment(Path executable) throws Exception {
        Path cache = BuildArtifacts.cdsCacheDir();
        CdsArchive archives = new CdsArchive(Map.of("XDG_CACHE_HOME", cache.toString()), executable);
        if (!archives.areAllArchivesUpToDate()) {
            new KvctlRunner(temp, executable, cache).runInSubprocess("setup").assertSuccess();
        }
        return Map.of(
                "XDG_CACHE_HOME",
                cache.toString(),
                "NODE_JAVA_OPTS",
                archives.jvmFlagForNodeArchive().orElse(""));
    }

    private static String runProgram(List<String> command, Map<String, String> environment, Path directory)
            throws Exception {
        Path out = directory.resolve("program.out");
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectOutput(out.toFile())
                .redirectError(directory.resolve("program.err").toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("KVCTL_"));
        builder.environment().putAll(environment);
        Process program = builder.start();
        try {
            assertThat(program.waitFor(CASE_TIMEOUT_S, TimeUnit.SECONDS)).isTrue();
            return Files.readString(out).strip();
        } finally {
            program.descendants().forEach(ProcessHandle::destroyForcibly);
            program.destroyForcibly();
        }
    }
}
