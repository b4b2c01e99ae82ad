package kvctl.cluster.process;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import kvctl.cluster.local.ClusterDir;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Locates the executable jar that node processes run from. Nodes cannot run from a plain class path, because they need
 * access rights that only the jar's manifest grants.
 */
public final class NodeJar {
    /** The name of the resource in which the test kit carries the executable jar. */
    private static final String BUNDLED_JAR = "kvctl.jar";

    private NodeJar() {}

    /**
     * Returns the jar for the nodes of a cluster. In the test kit, this is a copy of the bundled jar in the cluster's
     * directory, which is deleted with the cluster. Otherwise it is the jar that kvctl is running from.
     */
    static Path forCluster(ClusterDir dir) {
        URL bundled = NodeJar.class.getResource(BUNDLED_JAR);
        if (bundled == null) {
            return current();
        }
        Path copy = dir.root().resolve(BUNDLED_JAR);
        if (Files.notExists(copy)) {
            try (InputStream in = bundled.openStream()) {
                ClusterDir.writeAtomically(copy, in.readAllBytes());
            } catch (IOException e) {
                throw new UncheckedIOException("Cannot write " + copy, e);
            }
        }
        return copy;
    }

    /**
     * Returns the jar that kvctl is running from.
     *
     * @throws UserException if kvctl was not loaded from its executable jar
     */
    public static Path current() {
        try {
            Path path = Path.of(NodeJar.class
                    .getProtectionDomain()
                    .getCodeSource()
                    .getLocation()
                    .toURI());
            if (Files.isRegularFile(path) && isExecutable(path)) {
                return path;
            }
            throw new UserException(
                    ExitCode.CONFIG,
                    "Nodes can be started only by the packaged kvctl or the library kvctl:testkit, not from " + path
                            + ".",
                    null);
        } catch (URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }

    private static boolean isExecutable(Path jar) {
        try (JarFile file = new JarFile(jar.toFile(), false)) {
            Manifest manifest = file.getManifest();
            return manifest != null && manifest.getMainAttributes().containsKey(Attributes.Name.MAIN_CLASS);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
