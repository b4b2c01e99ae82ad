package kvctl.cli.command.cluster;

import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;
import kvctl.cli.core.shell.Shell;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;

/** Which cluster is meant by commands that name none, and what people are told when that becomes another one. */
final class CurrentCluster {
    private CurrentCluster() {}

    /** That of the prompt or of the environment, else that of this machine; empty if it can't be known. */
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
            return Optional.empty(); // The files of another cluster are damaged.
        }
    }

    /**
     * Says so if commands go elsewhere than before, and how to get back: the next write may be meant for the old one.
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
