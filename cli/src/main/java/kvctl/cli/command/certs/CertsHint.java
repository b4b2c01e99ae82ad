package kvctl.cli.command.certs;

import java.nio.file.Path;
import java.util.List;
import kvctl.cli.core.syntax.CliText;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.StoredTopology;
import org.jspecify.annotations.Nullable;

/** Formats the {@code cluster certs} command that hints suggest. */
final class CertsHint {
    private CertsHint() {}

    static String command(Path topologyFile) {
        return "kvctl cluster certs -f " + CliText.quoteForShell(List.of(topologyFile.toString()));
    }

    /**
     * Returns the command for a local cluster.
     *
     * @param file the topology file that the current command was given, or null to use the one that the cluster has
     *     recorded, if any
     */
    static String command(ClusterDir dir, @Nullable Path file) {
        if (file != null) {
            return command(file);
        }
        StoredTopology.Source source = StoredTopology.readSource(dir);
        return source == null ? "kvctl cluster certs -f FILE" : command(source.file());
    }
}
