package kvctl.e2e.platform;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import kvctl.cli.BuildArtifacts;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Tests the console, the launcher and the build on Windows. {@link PlatformsIT} runs it under Wine. */
@Tag("soak")
@EnabledOnOs(OS.WINDOWS)
final class WindowsIT {

    private static final Path JAVA_HOME = Path.of(System.getProperty("java.home"));
    private static final String JAVA = JAVA_HOME.resolve("bin/java.exe").toString();
    private static final String C1_ONLY = "-XX:TieredStopAtLevel=1";

    @TempDir
    private Path temp;

    @Test
    void replHandlesCtrlCAndWindowsPaths() throws Exception {
        Files.writeString(Files.createDirectory(temp.resolve("my data")).resolve("test.kv"), "echo begun\nsleep 1h\n");
        String command = "cmd /d /c set KVCTL_HOME=" + temp + "&& \"" + JAVA + "\" " + C1_ONLY
                + " -Xlog:disable -jar \"" + BuildArtifacts.JAR + '"';
        try (WindowsConsoleSession console = new WindowsConsoleSession(command, temp)) {
            console.awaitScreen("connected\\)> $");
            console.type("\\i \"my data\\test.kv\"\r");
            console.awaitScreen("single quotes.*> $");
            console.type("export --out \"my data\\test.kv\"\r");
            console.awaitScreen("export .*single quotes.*> $");
            console.type("\\i \"my data\\te\t\r");
            console.awaitScreen("begun");
            console.type(WindowsConsoleSession.CTRL_C);
            console.awaitScreen("Cancelled.*> $");
        }
    }

    @Test
    void launcherSkipsAJavaThatIsTooOld() throws Exception {
        Path old = temp.resolve("old jdk (x86)");
        Files.createFile(Files.createDirectories(old.resolve("bin")).resolve("java.exe"));
        Files.writeString(old.resolve("release"), "JAVA_VERSION=\"1.8.0_402\"\r\n");
        String[] command = {
            "cmd", "/d", "/c", BuildArtifacts.JAR.resolveSibling("kvctl.cmd").toString(), "--version"
        };
        String system = System.getenv("SystemRoot") + "\\system32";

        assertThat(run(Map.of("JAVA_HOME", JAVA_HOME.toString(), "PATH", system), command))
                .contains("kvctl 0.");
        assertThat(run(Map.of("JAVA_HOME", old.toString(), "PATH", JAVA_HOME + "\\bin;" + system), command))
                .contains("kvctl 0.");
    }

    @Test
    void nativeLibraryLoadsBelowAPolishProfileOrIsExplained() throws Exception {
        String jar = BuildArtifacts.JAR.toString();
        Map<String, String> polish =
                Map.of("TMP", Files.createDirectory(temp.resolve("Łukasz")).toString());

        assertThat(run(polish, JAVA, C1_ONLY, "-jar", jar, "--version")).contains("kvctl 0.");
        assertThat(run(Map.of(), JAVA, C1_ONLY, "-Djna.nounpack=true", "-jar", jar, "--version"))
                .contains("Set TMP")
                .doesNotContain("\tat ");
    }

    @Test
    void simulatorPageHasTheSameBytesAsInTheBuild() throws Exception {
        Path page = temp.resolve("raft.html");

        run(Map.of(), JAVA, C1_ONLY, "src/main/browser/OneFile.java", "target/browser/core.js", page.toString());

        assertThat(page).hasSameBinaryContentAs(Path.of("target/raft.html"));
    }

    private String run(Map<String, String> environment, String... command) throws Exception {
        Path output = Files.createTempFile(temp, "output", ".txt");
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
        builder.environment().keySet().removeIf(name -> environment.containsKey(name.toUpperCase(Locale.ROOT)));
        builder.environment().putAll(environment);
        builder.start().waitFor();
        return new String(Files.readAllBytes(output), StandardCharsets.UTF_8);
    }
}
