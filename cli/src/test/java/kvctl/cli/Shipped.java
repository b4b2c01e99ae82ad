package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import kvctl.cluster.process.CdsArchive;

/** The files that the build has made, as the integration tests run them. */
public final class Shipped {
    /** The launcher script with the jar behind it. Tests also give this file to Java, so that one set of archives serves all. */
    public static final Path COMMAND = Path.of(System.getProperty("kvctl.command"));

    /** The jar alone; no archives are made for it. */
    public static final Path JAR = Path.of(System.getProperty("kvctl.jar"));

    private Shipped() {}

    /** The folder for {@code XDG_CACHE_HOME} in which {@code kvctl setup} has made the archives: they halve the work of a start. */
    public static Path cache() {
        return Archives.CACHE;
    }

    /** The first test that needs the archives makes them. */
    private static final class Archives {
        static final Path CACHE = COMMAND.resolveSibling("start-archives");

        static {
            try (FileChannel lock = FileChannel.open(
                    Files.createDirectories(CACHE).resolve("lock"),
                    StandardOpenOption.CREATE,
                    StandardOpenOption.WRITE)) {
                lock.lock(); // The tests of several processes want them at the same time.
                Map<String, String> setting = Map.of("XDG_CACHE_HOME", CACHE.toString());
                if (!new CdsArchive(setting, COMMAND).isComplete()) {
                    setUp(setting);
                }
            } catch (IOException | InterruptedException e) {
                throw new IllegalStateException("kvctl setup failed", e);
            }
        }

        private static void setUp(Map<String, String> setting) throws IOException, InterruptedException {
            Path said = CACHE.resolve("setup.out"); // ReleasedJsonIT reads it.
            ProcessBuilder setup = new ProcessBuilder(COMMAND.toString(), "setup", "-o", "json")
                    .redirectErrorStream(true)
                    .redirectOutput(said.toFile());
            setup.environment().putAll(setting);
            setup.environment()
                    .put(
                            "KVCTL_JAVA",
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString());
            assertThat(setup.start().waitFor()).as(Files.readString(said)).isZero();
        }
    }
}
