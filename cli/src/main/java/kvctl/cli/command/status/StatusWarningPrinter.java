package kvctl.cli.command.status;

import java.util.List;
import java.util.function.Predicate;
import kvctl.cli.core.shell.HelpPrinter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.QuorumLoss;
import kvctl.cluster.view.WipedNodeDetector;
import kvctl.protocol.NodeStatus;
import org.jspecify.annotations.Nullable;

/** Prints the warnings and hints of {@code status} on standard error: full disks, lost majorities and active faults. */
final class StatusWarningPrinter {
    private final Shell shell;

    StatusWarningPrinter(Shell shell) {
        this.shell = shell;
    }

    void print(ClusterView view, Target target) {
        List<NodeStatus.Store> stores = view.nodes().stream()
                .filter(ClusterView.Node::isUp)
                .map(node -> node.status().store())
                .toList();
        stores.stream()
                .filter(NodeStatus.Store::isFull)
                .findFirst()
                .ifPresent(full -> printNote(describeFullStorage(full)));
        String quorumLoss = describeQuorumLoss(view, target);
        if (quorumLoss != null) {
            shell.printInfo(quorumLoss);
        } else if (stores.stream().anyMatch(store -> !store.lasts())) {
            printNote(
                    "All data is in memory. It lasts while a majority of each group's nodes keeps running; a restarted"
                            + " node copies it from the others.");
        }
        List<String> waiting =
                nodeNamesMatching(view, node -> node.isUp() && WipedNodeDetector.isAwaitingBootstrap(node.status()));
        if (!waiting.isEmpty()) {
            List<String> absent = nodeNamesMatching(view, node -> !node.isUp());
            printNote(String.join(", ", waiting)
                    + (waiting.size() == 1
                            ? " has an empty disk. It may have lost data, so it waits"
                            : " have empty disks. They may have lost data, so they wait")
                    + " until all nodes are running."
                    + (absent.isEmpty() ? "" : " Not running: " + String.join(", ", absent) + "."));
        }
        List<String> faults = view.faultIds();
        if (!faults.isEmpty()) {
            printNote("Active faults: " + String.join(" ", faults)
                    + ". 'kvctl faults' shows them, 'kvctl heal' removes them.");
        }
    }

    /** Returns the warning about groups that have lost their majority, or null if there are none. */
    private @Nullable String describeQuorumLoss(ClusterView view, Target target) {
        String commandPrefix = shell.settings().commandPrefix();
        QuorumLoss lost = view.detectQuorumLoss();
        if (!lost.hasNoAffectedGroups()) {
            return lost.describe() + "\n" + lost.recoveryHint(target.name(), commandPrefix);
        }
        if (target.dir() != null) {
            return null;
        }
        QuorumLoss possible = view.detectPossibleQuorumLoss();
        return possible.hasNoAffectedGroups() ? null : possible.referToDoctor(commandPrefix);
    }

    private static List<String> nodeNamesMatching(ClusterView view, Predicate<ClusterView.Node> filter) {
        return view.nodes().stream()
                .filter(filter)
                .map(node -> node.info().name())
                .toList();
    }

    private static String describeFullStorage(NodeStatus.Store full) {
        long unusedBytes = full.bytes() / 100 * (100 - full.livePercent());
        return "A node is full: it accepts no writes until its " + (full.lasts() ? "disk" : "memory") + " has "
                + full.littleBytes() / (1 << 20) + " MiB free (now " + full.freeBytes() / (1 << 20)
                + " MiB). Reads and deletes still work."
                + (full.lasts() ? " It is freeing " + unusedBytes / (1 << 20) + " MiB of deleted data." : "");
    }

    private void printNote(String text) {
        shell.printInfo(shell.isTableOutput() ? HelpPrinter.wrapForTerminal(shell, text, 2) : text);
    }
}
