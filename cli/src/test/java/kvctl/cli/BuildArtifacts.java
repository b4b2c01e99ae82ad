package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import kvctl.cluster.process.CdsArchive;
import kvctl.cluster.process.ExternalProgramCommand;

/** Locates the build artifacts that the integration tests run. */
public final class BuildArtifacts {
    /**
     * The kvctl executable, which is the launcher script with the jar appended. Tests that start the JVM directly also
     * use this file, so that all tests can share one set of class data sharing (CDS) archives.
     */
    public static final Path COMMAND = Path.of(System.getProperty("kvctl.command"));

    /** The path of the executable as one word of a shell command. */
    public static final String QUOTED_COMMAND = ExternalProgramCommand.shellQuote(COMMAND.toString());

    /** The plain jar without the launcher script. No class data sharing (CDS) archives are created for it. */
    public static final Path JAR = Path.of(System.getProperty("kvctl.jar"));

    private BuildArtifacts() {}

    /**
     * Returns the directory to use as {@code XDG_CACHE_HOME}. It contains the class data sharing (CDS) archives created
     * by {@code kvctl setup}, which halve the cost of startup.
     */
    public static Path cdsCacheDir() {
        return CdsCacheHolder.CACHE_DIR;
    }

    /** Creates the class data sharing (CDS) archives lazily, when the first test needs them. */
    private static final class CdsCacheHolder {
        static final Path CACHE_DIR = COMMAND.resolveSibling("start-archives");

        static {
            try (FileChannel lock = FileChannel.open(
                    Files.createDirectories(CACHE_DIR).resolve("lock"),
                    StandardOpenOption.CREATE,
                    StandardOpenOption.WRITE)) {
                // Lock the directory, because several test JVMs may try to create the class data sharing archives
                // concurrently.
                lock.lock();
                Map<String, String> env = Map.of("XDG_CACHE_HOME", CACHE_DIR.toString());
                if (!new CdsArchive(env, COMMAND).areAllArchivesUpToDate()) {
                    runKvctlSetup(env);
                }
            } catch (IOException | InterruptedException e) {
                throw new IllegalStateException("kvctl setup failed", e);
            }
        }

        private static void runKvctlSetup(Map<String, String> env) throws IOException, InterruptedException {
            Path outputFile = CACHE_DIR.resolve("setup.out"); // ReleasedJsonIT reads this output file.
            ProcessBuilder setup = new ProcessBuilder(COMMAND.toString(), "setup", "-o", "json")
                    .redirectErrorStream(true)
                    .redirectOutput(outputFile.toFile());
            setup.environment().putAll(env);
            setup.environment()
                    .put(
                            "KVCTL_JAVA",
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString());
            assertThat(setup.start().waitFor()).as(Files.readString(outputFile)).isZero();
        }
    }
}
