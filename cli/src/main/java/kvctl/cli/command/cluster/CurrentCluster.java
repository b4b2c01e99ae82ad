package kvctl.cli.command.cluster;

import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;

/** Resolves the current cluster, which commands use when none is named, and notifies the user when it changes. */
final class CurrentCluster {
    private CurrentCluster() {}

    /**
     * Returns the cluster selected in the REPL or by the environment, or else this machine's current cluster. Returns
     * empty if it cannot be determined.
     */
    static Optional<ClusterDir> of(Shell shell) {
        Path home = Home.of(shell.console().env());
        String own = shell.base().cluster();
        try {
            return own == null
                    ? ClusterDir.current(home)
                    : ClusterDir.all(home).stream()
                            .filter(dir -> dir.name().equals(own))
                            .findFirst();
        } catch (UncheckedIOException e) {
            return Optional.empty(); // The files of some other cluster are corrupt.
        }
    }

    /**
     * Tells the user if the current cluster has changed and how to switch back, because their next write may be
     * intended for the previous cluster.
     */
    static void tell(Shell shell, Optional<ClusterDir> before, Optional<ClusterDir> now) {
        if (now.isEmpty()
                || before.isEmpty()
                || now.equals(before)
                || !now.get().running()) {
            return;
        }
        String old = before.get().name();
        String here = "Commands without -c now go to '" + now.get().name() + "'";
        if (!before.get().exists()) {
            shell.note(here + ".");
        } else if (before.get().running()) {
            shell.note(here + ", no longer to '" + old + "'; kvctl cluster use " + old + " switches back.");
        } else {
            shell.note(here + ". Cluster '" + old + "' is not running, but its data is kept; kvctl cluster up " + old
                    + " starts it.");
        }
    }
}
