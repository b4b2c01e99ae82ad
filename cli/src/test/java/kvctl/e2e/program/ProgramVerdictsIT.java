package kvctl.e2e.program;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that {@code check run} does not pass an external program whose flaw a plain random workload would miss. */
final class ProgramVerdictsIT {
    private static final Path FLAWED_STORE =
            Path.of("src/test/resources/kvctl/e2e/flawed_store.py").toAbsolutePath();
    private static final Path EXAMPLES = Path.of("../examples/programs").toAbsolutePath();

    /** The example that serves stale reads, changed to elect slowly and to send no {@code state} messages. */
    private static final String SLOW_SILENT_RAFT = """
            import os, sys
            sys.dont_write_bytecode = True
            sys.path.insert(0, sys.argv[1])
            import mistakes, raft
            # Distinct timeouts prevent split votes, so the election ends within the first fault.
            timeout = {"n1": 2, "n2": 3, "n3": 4}[os.environ["KVCTL_NODE"]]
            raft.ELECTION_TIMEOUT_S = (timeout, timeout)
            raft.Raft.report_state = lambda self: None
            mistakes.ReadsWithoutQuorum(sys.argv[2]).run()
            """;

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private Path flawFile;

    @BeforeEach
    void setUp() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        flawFile = Files.writeString(temp.resolve("flaw"), "none");
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void onlyCorrectAndExercisedProgramPasses() throws Exception {
        kvctl.startCluster("--program", "python3 '" + FLAWED_STORE + "' '" + flawFile + "'", "--nodes", "2");
        assertThat(checkWithFlaw("none").assertSuccess().err())
                .as("both nodes answer writes")
                .containsPattern("write +[1-9]\\d* +[1-9]\\d*\n")
                .doesNotContain("Left out");
        assertThat(checkWithFlaw("none", "--nemesis=isolate", "--every=500ms")
                        .assertExitCode(12)
                        .out())
                .containsPattern("faults had no effect|none was injected");
        assertThat(checkWithFlaw("ignores zero").assertExitCode(11).out()).contains("impossible", "-> \"1\"");
        assertThat(checkWithFlaw("creates keys in cas").assertExitCode(11).out())
                .containsPattern("impossible: p\\d+ cas \\d+ \"0\" \"1\" -> done");
        KvctlRunner.CommandResult withoutCas = checkWithFlaw("rejects cas").assertExitCode(12);
        assertThat(withoutCas.out()).contains("no cas succeeded", "not implemented");
        assertThat(withoutCas.err()).contains("Left out: cas");
        assertThat(checkWithFlaw("fails on missing keys").assertExitCode(12).out())
                .contains("no read of a missing key succeeded");
        assertThat(checkWithFlaw("hangs", "--timeout=1s").assertExitCode(12).out())
                .contains("the program is not answering");
    }

    private KvctlRunner.CommandResult checkWithFlaw(String flaw, String... options) throws Exception {
        Files.writeString(flawFile, flaw);
        return kvctl.run(
                Stream.concat(Stream.of("check", "run", "--for=1s", "--seed=1", "--min-ops=4"), Stream.of(options))
                        .toArray(String[]::new));
    }

    @Test
    @Tag("soak")
    void staleReadIsFoundInProgramWithSlowElectionsAndNoStateReports() throws Exception {
        Path program = Files.writeString(temp.resolve("slow.py"), SLOW_SILENT_RAFT);
        kvctl.startCluster("--program", "python3 '" + program + "' '" + EXAMPLES + "' {data}");
        assertThat(kvctl.run("check", "run", "--for=1m", "--seed=1", "--nemesis=isolate", "--every=3s", "--timeout=2s")
                        .assertExitCode(11)
                        .err())
                .contains("isolate: ", "messages affected");
    }
}
