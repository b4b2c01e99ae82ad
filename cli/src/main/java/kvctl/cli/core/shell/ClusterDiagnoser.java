package kvctl.cli.core.shell;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.NodeReport;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.view.ClusterView;
import kvctl.protocol.Vitals;
import org.jspecify.annotations.Nullable;

/**
 * Gathers what a {@link Diagnosis} needs in addition to the nodes' status: their links, and their local processes.
 *
 * @param dir the directory of a local cluster, or null
 * @param isInjected whether the cluster belongs to the caller, such as a simulation, and has no directory. Its nodes
 *     are then taken to have been killed or paused if they do not respond.
 */
public record ClusterDiagnoser(@Nullable ClusterDir dir, boolean isInjected) {
    private static final Duration LINK_TIMEOUT = Duration.ofMillis(500);

    /** Returns whether commands such as {@code start} apply to the cluster's nodes. */
    boolean controlsProcesses() {
        return dir != null || isInjected;
    }

    /**
     * Completes a view to a diagnosis. In a healthy cluster, only the nodes without replicas are asked for their links,
     * because nothing else shows that they are cut off.
     */
    public CompletableFuture<Diagnosis> diagnose(KvClient client, ClusterView view) {
        if (view.map().isOfPrograms()) {
            return CompletableFuture.completedFuture(diagnose(view, Map.of()));
        }
        boolean isHealthy = view.isHealthy();
        return view.<Vitals>queryEachNode(
                        id -> isHealthy && !view.node(id).status().replicas().isEmpty()
                                ? CompletableFuture.completedFuture(null)
                                : client.admin().hostMetricsAsync(id, LINK_TIMEOUT))
                .thenApply(vitals -> diagnose(view, vitals));
    }

    /**
     * Diagnoses a cluster without sending requests.
     *
     * @param vitals the host reports by node id, for the nodes that have sent one
     */
    public Diagnosis diagnose(ClusterView view, Map<Integer, Vitals> vitals) {
        Map<Integer, NodeReport> reports = new LinkedHashMap<>();
        for (ClusterView.Node node : view.nodes()) {
            Vitals host = vitals.get(node.info().nodeId());
            List<String> peers = host == null
                    ? List.of()
                    : host.links().stream()
                            .filter(link -> !link.isUp())
                            .map(Vitals.Link::peer)
                            .toList();
            Set<Integer> disconnected = NodeReport.idsOf(view.map(), peers);
            reports.put(node.info().nodeId(), NodeReport.of(node, processState(node), disconnected));
        }
        return Diagnosis.of(view.map(), reports, view.activeFaults());
    }

    private NodeRun.@Nullable State processState(ClusterView.Node node) {
        if (!controlsProcesses()) {
            return null;
        } else if (node.isUp()) {
            return NodeRun.State.RUNNING;
        } else if (dir == null) {
            return node.problem().code() == KvException.Code.UNREACHABLE ? NodeRun.State.KILLED : NodeRun.State.PAUSED;
        }
        try {
            return dir.run(node.info().name()).map(NodeRun::now).orElse(null);
        } catch (UncheckedIOException e) {
            return null; // The cluster's directory is being deleted.
        }
    }
}
