package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import kvctl.cli.BuildArtifacts;

/** Provides the executables of earlier releases, which it builds from the Git history. */
public final class OldRelease {

    private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();

    private OldRelease() {}

    /**
     * Returns the executable of a release, or skips the test if the history does not have its commit.
     *
     * @param property the system property that may give the path of an executable that is already built
     */
    public static Path findOrBuild(String commit, String property) throws Exception {
        if (System.getProperty(property) != null) {
            return Path.of(System.getProperty(property));
        }
        Path directory = Files.createDirectories(BuildArtifacts.COMMAND.resolveSibling("release-" + commit));
        // Test classes in other JVMs may need the same release at the same time.
        try (FileChannel lockFile = FileChannel.open(
                directory.resolve("build.lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
            lockFile.lock();
            return buildIfMissing(commit, directory);
        }
    }

    private static Path buildIfMissing(String commit, Path directory) throws Exception {
        Path command = directory.resolve("cli/target/kvctl");
        if (!Files.exists(command)) {
            String archive = "git -C \"$0\" archive -o \"$PWD/sources.tar\" " + commit;
            assumeTrue(runShell(directory, archive) == 0, "the sources have no history with " + commit);
            assertThat(runShell(directory, "tar -xf sources.tar --exclude '*/src/test/*'"))
                    .isZero();
            omitStandalonePage(directory);
            assertThat(runShell(directory, "mvn -B -q -DskipTests -Dmaven.javadoc.skip package -pl cli -am"))
                    .as("see %s/log", directory)
                    .isZero();
        }
        return command;
    }

    /** Replaces the page's entry point with an empty one. No test opens that page, which takes long to compile. */
    private static void omitStandalonePage(Path directory) throws IOException {
        Path main = directory.resolve("cli/src/main/java/kvctl/cli/ui/browser/BrowserMain.java");
        if (Files.exists(main)) {
            Files.writeString(
                    main,
                    "package kvctl.cli.ui.browser; public class BrowserMain { public static void main(String[] a) {} }");
        }
    }

    private static int runShell(Path directory, String line) throws Exception {
        return new ProcessBuilder("sh", "-c", line, ROOT.toString())
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("log").toFile())
                .start()
                .waitFor();
    }
}
