package kvctl.e2e.program;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/** The base of tests that run {@code kvctl verify --program} on variants of the example Raft implementation. */
abstract class GraderTestBase {
    static final Path EXAMPLES = Path.of("../examples/programs").toAbsolutePath();
    private static final Path PLANTED_BUGS =
            Path.of("src/test/resources/kvctl/programs/planted_bugs.py").toAbsolutePath();

    @TempDir
    Path temp;

    KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws Exception {
        kvctl = new KvctlRunner(temp)
                .withHomeAndEnvironment(
                        "home",
                        List.of("sh", "-c", "cd \"$0\" && exec \"$@\"", temp.toString()),
                        Map.of("PYTHONPATH", EXAMPLES.toString()));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    static String programWith(String variants) {
        return "python3 " + shellQuote(PLANTED_BUGS.toString()) + " " + variants + " {data}"
                + (variants.contains("snapshot") ? " {snapshot_entries}" : "");
    }

    /** Grades a program with the given space-separated arguments, and returns the result in JSON. */
    KvctlRunner.CommandResult grade(String program, String arguments) throws Exception {
        return startGrading(program, arguments).awaitExit();
    }

    KvctlRunner.RunningCommand startGrading(String program, String arguments) throws Exception {
        String[] args = ("verify -o json " + arguments + " --program PROGRAM").split(" ");
        args[args.length - 1] = program;
        return kvctl.startCommand(args);
    }

    static JsonNode row(KvctlRunner.CommandResult result, String scenario) throws Exception {
        return new JsonMapper()
                .readTree(result.out()).findParents("verdict").stream()
                        .filter(row -> row.path("name").asString().equals(scenario))
                        .findFirst()
                        .orElseThrow();
    }

    void assertScenarioFindsBug(String bug, String scenario) throws Exception {
        assertThat(kvctl.run("verify", "--program", programWith(bug), scenario)
                        .assertExitCode(11)
                        .out())
                .contains("Startup\tprogram\tpass", scenario + "\tprogram\tfail");
    }
}
