package kvctl.cli.core.shell;

import java.util.Arrays;
import java.util.Objects;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.KvctlHome;
import org.jspecify.annotations.Nullable;

/**
 * Decides which cluster {@code -c} or the environment selects, for commands that also work on a local cluster's files.
 */
public final class ClusterSelection {
    private ClusterSelection() {}

    /** Returns whether the cluster was specified by addresses that belong to no running local cluster. */
    public static boolean isRemoteCluster(Shell shell) {
        String cluster = shell.settings().cluster();
        return cluster != null && cluster.indexOf(':') >= 0 && findLocalClusterByAddress(shell) == null;
    }

    /**
     * Returns the directory of the selected local cluster.
     *
     * @throws kvctl.text.UserException if the cluster is remote or does not exist
     */
    public static ClusterDir localCluster(Shell shell) {
        ClusterDir byAddress = findLocalClusterByAddress(shell);
        return byAddress != null
                ? byAddress
                : ClusterDir.selected(
                        KvctlHome.locate(shell.console().env()),
                        shell.settings().cluster());
    }

    /**
     * Returns the local cluster that runs a node at one of the addresses given with {@code -c}, or null if there is
     * none.
     */
    private static @Nullable ClusterDir findLocalClusterByAddress(Shell shell) {
        String cluster = shell.settings().cluster();
        String[] addresses = cluster == null || cluster.indexOf(':') < 0 ? new String[0] : cluster.split(",");
        return Arrays.stream(addresses)
                .map(address ->
                        ClusterDir.running(KvctlHome.locate(shell.console().env()), address))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }
}
