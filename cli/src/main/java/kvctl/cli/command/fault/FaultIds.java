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
 * Short ids for faults: f1, and so on, each behind all that are in force. A paused node can't say what it holds. So the last id
 * is kept beside the cluster's other files, and the next one is behind that, too, as long as a node is paused.
 */
final class FaultIds {
    /** Of a cluster elsewhere nothing is kept: there a number is drawn that is hardly in force. */
    private static final int DRAWN_FROM = 1_000;

    private FaultIds() {}

    /** @param known what the nodes say that answer */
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

    /** A fault of that id was in force lately, and has ended. */
    static boolean wasGiven(Shell shell, String id) {
        Path file = file(shell);
        return RunningFaults.number(id) > 0 && file != null && RunningFaults.number(id) <= kept(file);
    }

    /** Null if the cluster is not of this machine. */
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
            // A full disk is no reason to refuse a fault; only while a node is paused another one may get its id.
        }
    }
}
