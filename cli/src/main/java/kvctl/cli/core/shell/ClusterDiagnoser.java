package kvctl.cli.core.shell;

import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.NodeContact;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.view.ClusterView;
import kvctl.node.health.NodeReport;
import kvctl.protocol.MigrationStatus;
import kvctl.protocol.Vitals;
import org.jspecify.annotations.Nullable;

/**
 * Gathers what a {@link Diagnosis} needs in addition to the nodes' status: their links, their migrations and their processes.
 *
 * @param processes the processes of the nodes, or null if the commands on this machine do not control them
 */
public record ClusterDiagnoser(@Nullable Processes processes) {
    private static final Duration DETAILS_TIMEOUT = Duration.ofMillis(500);

    /** The node processes of a local or simulated cluster. */
    public interface Processes {
        /** Returns the state of a node's process, or null if it is not known. */
        NodeRun.@Nullable State stateOf(String node);
    }

    /** Returns the diagnoser of a local cluster, or of a remote one if the directory is null. */
    public static ClusterDiagnoser of(@Nullable ClusterDir dir) {
        return new ClusterDiagnoser(
                dir == null
                        ? null
                        : node -> {
                            try {
                                return dir.run(node).map(NodeRun::now).orElse(null);
                            } catch (UncheckedIOException e) {
                                return null; // The cluster's directory is being deleted.
                            }
                        });
    }

    /** Returns whether commands such as {@code start} apply to the cluster's nodes. */
    boolean controlsProcesses() {
        return processes != null;
    }

    /**
     * Completes a view to a diagnosis. In a healthy cluster, only the nodes without replicas are asked for their links,
     * because nothing else shows that they are cut off.
     */
    public CompletableFuture<Diagnosis> diagnose(KvClient client, ClusterView view) {
        if (view.map().isOfPrograms()) {
            return CompletableFuture.completedFuture(diagnose(view));
        }
        boolean isSettled = view.isHealthy();
        return view.<Vitals>queryEachNode(
                        id -> isSettled && !view.node(id).status().replicas().isEmpty()
                                ? CompletableFuture.completedFuture(null)
                                : client.admin().hostMetricsAsync(id, DETAILS_TIMEOUT))
                .thenCombine(fetchMigrations(client, view), (vitals, migrations) -> diagnose(view, vitals, migrations));
    }

    /** Asks the nodes for the phases of the shards that are moving, if there are any. */
    public static CompletableFuture<Map<Integer, List<MigrationStatus>>> fetchMigrations(
            KvClient client, ClusterView view) {
        return view.map().moves() == 0
                ? CompletableFuture.completedFuture(Map.of())
                : view.queryEachNode(id -> client.admin().migrationsAsync(id, DETAILS_TIMEOUT));
    }

    /** Diagnoses a cluster from the nodes' status alone. */
    public Diagnosis diagnose(ClusterView view) {
        return diagnose(view, Map.of(), Map.of());
    }

    /** Diagnoses a cluster from the responses that some or all of its nodes have sent, by node id. */
    public Diagnosis diagnose(
            ClusterView view, Map<Integer, Vitals> vitals, Map<Integer, List<MigrationStatus>> migrations) {
        Map<Integer, NodeContact> contacts = new LinkedHashMap<>();
        for (ClusterView.Node node : view.nodes()) {
            int id = node.info().nodeId();
            if (node.isUp()) {
                List<Vitals.Link> links =
                        vitals.containsKey(id) ? vitals.get(id).links() : List.of();
                NodeReport report = NodeReport.of(node.status()).with(links, migrations.getOrDefault(id, List.of()));
                contacts.put(id, new NodeContact(report, processState(node), false));
            } else {
                contacts.put(id, NodeContact.ofFailure(node.problem(), processState(node)));
            }
        }
        return Diagnosis.of(view.map(), contacts, view.activeFaults());
    }

    private NodeRun.@Nullable State processState(ClusterView.Node node) {
        if (processes == null) {
            return null;
        }
        return node.isUp()
                ? NodeRun.State.RUNNING
                : processes.stateOf(node.info().name());
    }
}
