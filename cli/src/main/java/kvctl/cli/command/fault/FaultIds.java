package kvctl.cli.command.fault;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ThreadLocalRandom;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cluster.RunningFaults;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;

/**
 * Allocates short fault ids ({@code f1}, {@code f2} and so on), each higher than the ids of all active faults. A paused
 * node cannot report its faults, so the last id is also stored in the cluster's directory, and while any node is paused
 * the next id is higher than the stored one too.
 */
final class FaultIds {
    /**
     * Exclusive upper bound of the random offset added to an id while a node of a remote cluster is paused. No last id
     * is stored for a remote cluster, so the offset makes a collision unlikely.
     */
    private static final int DRAWN_FROM = 1_000;

    private FaultIds() {}

    /**
     * Allocates the id for a new fault.
     *
     * @param active the faults reported by the nodes that responded
     */
    static String next(Shell shell, FaultList known) {
        int last = known.items().stream()
                .mapToInt(item -> RunningFaults.number(item.id()))
                .max()
                .orElse(0);
        Path file = file(shell);
        if (!known.paused().isEmpty()) {
            last = file == null ? last + ThreadLocalRandom.current().nextInt(DRAWN_FROM) : Math.max(last, kept(file));
        }
        String id = "f" + (last + 1);
        if (file != null) {
            keep(file, id);
        }
        return id;
    }

    /**
     * Returns whether the id was allocated recently, according to the stored last id. This distinguishes a fault that
     * has expired or been healed from one that never existed.
     */
    static boolean wasGiven(Shell shell, String id) {
        Path file = file(shell);
        return RunningFaults.number(id) > 0 && file != null && RunningFaults.number(id) <= kept(file);
    }

    /** Returns the file that stores the last allocated id, or null if the cluster does not run on this machine. */
    private static Path file(Shell shell) {
        Target target = shell.connection().target();
        ClusterDir dir = target.dir() != null
                ? target.dir()
                : ClusterDir.running(
                        Home.of(shell.console().env()), target.addresses().get(0));
        return dir == null ? null : dir.root().resolve("last-fault");
    }

    private static int kept(Path file) {
        try {
            return RunningFaults.number(Files.readString(file).strip());
        } catch (IOException e) {
            return 0;
        }
    }

    private static void keep(Path file, String id) {
        try {
            ClusterDir.writeAtomically(file, id.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            // A full disk should not prevent fault injection. The only risk is that the id is reused while a node is
            // paused.
        }
    }
}
