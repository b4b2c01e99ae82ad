package kvctl.e2e.platform;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.cli.BuildArtifacts;
import kvctl.cluster.local.ClusterDir;
import kvctl.e2e.JUnitLauncherProgram;
import kvctl.e2e.KvctlRunner;
import kvctl.platform.OperatingSystem;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs tests with the code for other operating systems: that for macOS on Linux itself, and that for Windows under Wine. */
@EnabledOnOs(OS.LINUX)
@Tag("soak")
final class PlatformsIT {
    private static final Path WINDOWS_JAVA = Path.of("../target/windows-jdk/Library/lib/jvm/bin/java.exe")
            .toAbsolutePath()
            .normalize();

    @TempDir
    Path temp;

    @Test
    void sessionAndProcessTestsPassInPosixMode() throws Exception {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-D" + OperatingSystem.PROPERTY + "=posix"));
        command.addAll(launcherArguments("", ":"));
        command.addAll(List.of(
                PortableSessionIT.class.getName(), "kvctl.cluster.local", "kvctl.cluster.process", "kvctl.ops.launch"));
        assertAllPassed(run(Path.of("."), command));
    }

    @Test
    @Tag("alone")
    void sessionAndStorageTestsPassUnderWine() throws Exception {
        assumeTrue(
                Files.exists(WINDOWS_JAVA)
                        && new ProcessBuilder("sh", "-c", "command -v wine")
                                        .start()
                                        .waitFor()
                                == 0,
                "Wine or the JDK of .ci/fetch-windows-jdk is missing");
        // The tests run on C:, because absolute paths on Z: would reach the files of Linux.
        Path drive = Files.createDirectories(temp.resolve("wine/drive_c"));
        try {
            run(temp, List.of("wineserver", "-p60"));
            run(temp, List.of("wine", "wineboot", "--init"));
            for (String name : List.of("cli/target", "cli/src", "node/src", "storage/src", "examples")) {
                Files.createDirectories(drive.resolve(name).getParent());
                Files.createSymbolicLink(
                        drive.resolve(name), Path.of("..", name).toRealPath());
            }
            assertAllPassed(runUnderWine(
                    drive.resolve("cli"), "none", PortableSessionIT.class.getName(), WindowsIT.class.getName()));
            assertAllPassed(runUnderWine(drive.resolve("storage"), "ci|soak", "kvctl.storage"));
        } finally {
            run(temp, List.of("wineserver", "-k")); // This ends only the processes of the test's prefix.
            run(temp, List.of("wineserver", "-w"));
            ClusterDir.deleteTree(temp.resolve("wine")); // JUnit would warn about each symbolic link.
        }
    }

    private String runUnderWine(Path directory, String excludedTags, String... tests) throws Exception {
        List<String> command =
                new ArrayList<>(List.of("wine", WINDOWS_JAVA.toString(), "-DexcludedTags=" + excludedTags));
        command.addAll(launcherArguments("Z:", ";"));
        command.addAll(List.of(tests));
        return run(directory, command);
    }

    private static List<String> launcherArguments(String drive, String separator) {
        String classPath = Stream.of(
                        (System.getProperty("java.class.path") + ":../storage/target/test-classes").split(":", -1))
                .filter(entry -> !entry.isEmpty())
                .map(entry -> drive + Path.of(entry).toAbsolutePath().normalize())
                .collect(Collectors.joining(separator));
        return List.of(
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Xmx768m",
                "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
                "-Dkvctl.fork=" + KvctlRunner.FORK_NUMBER,
                "-Dkvctl.command=" + drive + BuildArtifacts.COMMAND,
                "-Dkvctl.jar=" + drive + BuildArtifacts.JAR,
                "-cp",
                classPath,
                JUnitLauncherProgram.class.getName());
    }

    private static void assertAllPassed(String output) {
        assertThat(output).containsPattern("(?m)^[1-9]\\d* passed, 0 failed");
        output.lines().filter(line -> line.contains(" passed, ")).forEach(System.out::println);
    }

    /** Returns a command's output. It goes to a file, because Wine's background processes would keep a pipe open. */
    private String run(Path directory, List<String> command) throws Exception {
        Path output = Files.createTempFile(temp, "output", ".txt");
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        builder.environment().keySet().removeIf(name -> name.matches(".*DISPLAY|TERM|SHELL|KVCTL_.*"));
        builder.environment()
                .putAll(Map.of(
                        "WINEPREFIX",
                        temp.resolve("wine").toString(),
                        "WINEDEBUG",
                        "-all",
                        "WINEDLLOVERRIDES",
                        "mscoree,mshtml,winemenubuilder.exe=",
                        "LC_ALL",
                        "C.UTF-8"));
        Process process = builder.start();
        try {
            process.waitFor();
        } finally {
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly();
        }
        return new String(Files.readAllBytes(output), StandardCharsets.UTF_8);
    }
}
