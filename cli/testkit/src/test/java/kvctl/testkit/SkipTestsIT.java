package kvctl.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the option with which {@code install.sh --library} and the manual build kvctl without running its tests. */
final class SkipTestsIT {
    @Test
    void skipTestsAlsoSkipsTheIntegrationTests(@TempDir Path project) throws Exception {
        Files.copy(Path.of("..", "..", "pom.xml"), project.resolve("pom.xml"));
        ProcessBuilder command = new ProcessBuilder(
                Path.of(System.getProperty("maven.home"), "bin", "mvn").toString(),
                "--batch-mode",
                "--non-recursive",
                "-Dmaven.repo.local=" + System.getProperty("user.repository"),
                "-DskipTests",
                "failsafe:integration-test");
        command.environment().remove("MAVEN_BASEDIR");
        Process maven =
                command.directory(project.toFile()).redirectErrorStream(true).start();
        assertThat(new String(maven.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
                .contains("Tests are skipped");
    }
}
