package kvctl.e2e.program;

import static kvctl.cluster.process.ExternalProgramCommand.shellQuote;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import javax.tools.ToolProvider;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Grades the starter programs in {@code examples/programs}, which use the protocol correctly but replicate nothing. */
@Tag("soak")
final class StarterProgramsIT {
    private static final Path EXAMPLES = Path.of("../examples/programs").toAbsolutePath();
    private static final Path JAVA = Path.of(System.getProperty("java.home"), "bin", "java");

    @TempDir
    Path temp;

    @Test
    void pythonStarterPassesFirstScenariosAndFailsRestart() throws Exception {
        assertVerdicts("python3 " + shellQuote(EXAMPLES.resolve("starter.py").toString()) + " {data}");
    }

    @Test
    void javaStarterPassesFirstScenariosAndFailsRestart() throws Exception {
        String source = EXAMPLES.resolve("Starter.java").toString();
        String classes = temp.resolve("classes").toString();
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", "-d", classes, source))
                .isZero();

        assertVerdicts(shellQuote(JAVA.toString()) + " -cp classes Starter {data}");
    }

    private void assertVerdicts(String program) throws Exception {
        KvctlRunner kvctl = new KvctlRunner(temp)
                .withHomeAndEnvironment(
                        "home", List.of("sh", "-c", "cd \"$0\" && exec \"$@\"", temp.toString()), Map.of());

        KvctlRunner.CommandResult result =
                kvctl.run("verify", "--program", program, "Operations", "Concurrent", "Restart");

        assertThat(result.out())
                .contains(
                        "Startup\tprogram\tpass",
                        "Operations\tprogram\tpass",
                        "Concurrent\tprogram\tpass",
                        "Restart\tprogram\tfail");
    }
}
