package kvctl.views.browser;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import javax.tools.ToolProvider;
import kvctl.cli.BuildArtifacts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the build reuses a compiled script only if its inputs are unchanged. */
final class BrowserCompilerIT {
    private static final Path BUILT_SCRIPT = BuildArtifacts.JAR.resolveSibling("browser/core.js");
    private static final Path BUILT_PAGE = BuildArtifacts.JAR.resolveSibling("raft.html");

    @TempDir
    private Path temp;

    @Test
    void scriptOfAnUpToDatePageIsReused() throws Exception {
        assertThat(runCompiler(BUILT_PAGE)).hasSameBinaryContentAs(BUILT_SCRIPT);
        assertThat(temp.resolve("loaded.txt")).content().doesNotContain("org.teavm.vm.TeaVM ");
    }

    @Test
    @Tag("soak")
    void changedClassOutdatesThePreviousScriptAndThePage() throws Exception {
        Files.copy(BUILT_SCRIPT, temp.resolve("core.js"));
        Path source = Files.writeString(
                temp.resolve("BrowserMain.java"),
                "package kvctl.views.browser; public class BrowserMain {"
                        + " public static void main(String[] args) { System.out.println(\"changed main\"); } }");
        assertThat(ToolProvider.getSystemJavaCompiler()
                        .run(null, null, null, "-proc:none", "-d", temp.toString(), source.toString()))
                .isZero();

        assertThat(Files.readString(runCompiler(BUILT_PAGE)).contains("changed main"))
                .isTrue();
    }

    /** Runs the compiler with the classes in the temporary directory first, and returns its script. */
    private Path runCompiler(Path page) throws Exception {
        Path script = temp.resolve("core.js");
        Path output = temp.resolve("loaded.txt");
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-XX:TieredStopAtLevel=1",
                        "-verbose:class",
                        "-cp",
                        temp + File.pathSeparator + System.getProperty("java.class.path"),
                        "src/main/browser/BrowserCompiler.java",
                        "target/classes",
                        script.toString(),
                        page.toString())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        assertThat(process.waitFor()).isZero();
        return script;
    }
}
