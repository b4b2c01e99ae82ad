package kvctl.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Builds {@code examples/java-service} with Maven, outside the checkout and from the installed artifacts. */
final class ExampleProjectIT {
    private static final Path EXAMPLE = Path.of("..", "..", "examples", "java-service");
    private static final Pattern TEST_CLASS_PATH =
            Pattern.compile("name=\"surefire.test.class.path\" value=\"([^\"]*)\"");

    /** Makes Maven copy plugins and JUnit from the developer's repository instead of downloading them again. */
    private static final String SETTINGS = """
            <settings><profiles><profile>
              <activation><activeByDefault>true</activeByDefault></activation>
              <repositories><repository><id>user</id><url>REPOSITORY</url></repository></repositories>
              <pluginRepositories><pluginRepository><id>user</id><url>REPOSITORY</url></pluginRepository></pluginRepositories>
            </profile></profiles></settings>
            """;

    @TempDir
    Path temp;

    @Test
    void failoverTestsPassWithOnlyKvctlAndJUnitOnTheClassPath() throws Exception {
        Path project = copyExample();
        Path log = temp.resolve("maven.log");
        Process maven = createMavenCommand(project)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            int exitCode = maven.waitFor();
            assertThat(exitCode).as("%s", Files.readString(log)).isZero();
        } finally {
            maven.descendants().forEach(ProcessHandle::destroyForcibly);
            maven.destroyForcibly();
        }
        assertThat(Files.readString(log)).contains("Tests run: 2, Failures: 0, Errors: 0, Skipped: 0");

        Matcher classPath = TEST_CLASS_PATH.matcher(
                Files.readString(project.resolve("target/surefire-reports/TEST-example.SeatServiceTest.xml")));
        assertThat(classPath.find()).isTrue();
        String version = System.getProperty("kvctl.version");
        assertThat(Stream.of(classPath.group(1).split(":"))
                        .map(entry -> Path.of(entry).getFileName().toString())
                        .filter(name -> name.endsWith(".jar") && !name.matches("(junit|opentest4j|apiguardian)-.*")))
                .containsExactly("protocol-" + version + ".jar", "testkit-" + version + ".jar");
    }

    private Path copyExample() throws IOException {
        Path project = temp.resolve("project");
        try (Stream<Path> files = Files.walk(EXAMPLE)) {
            for (Path file : files.filter(each -> !each.startsWith(EXAMPLE.resolve("target")))
                    .toList()) {
                Files.copy(file, project.resolve(EXAMPLE.relativize(file)));
            }
        }
        return project;
    }

    private ProcessBuilder createMavenCommand(Path project) throws IOException {
        String userRepository =
                Path.of(System.getProperty("user.repository")).toUri().toString();
        // These are global settings, so that the mirrors and proxies in the user's settings still apply.
        Path settings = Files.writeString(temp.resolve("settings.xml"), SETTINGS.replace("REPOSITORY", userRepository));
        ProcessBuilder command = new ProcessBuilder(List.of(
                Path.of(System.getProperty("maven.home"), "bin", "mvn").toString(),
                "--batch-mode",
                "--no-transfer-progress",
                "--global-settings=" + settings,
                "-Dmaven.repo.local=" + Path.of("target", "repository").toAbsolutePath(),
                "test"));
        command.environment().remove("MAVEN_BASEDIR");
        command.environment().put("JAVA_HOME", System.getProperty("java.home"));
        return command.directory(project.toFile());
    }
}
