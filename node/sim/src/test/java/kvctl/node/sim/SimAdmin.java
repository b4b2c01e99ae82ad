package kvctl.node.sim;

import java.util.List;
import java.util.concurrent.CompletableFuture;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.Change;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;

/** Changes the configuration of a simulated cluster for scripted tests, and waits for the effects. */
final class SimAdmin {
    private SimAdmin() {}

    static Change newJoinGroupChange(String name, Integer... nodeIds) {
        return new Change.Join(List.of(new Change.NewGroup(name, List.of(nodeIds), 1)));
    }

    /**
     * Retries a configuration change until the controller has committed it. Its shard migrations may still be running
     * when this method returns.
     */
    static Response.Reconfigured reconfigure(SimKvCluster cluster, Change change, long limitMs) {
        long endUs = cluster.simulation().nowUs() + limitMs * 1000;
        while (true) {
            CompletableFuture<Response.Reconfigured> request = cluster.submitConfigChange(change);
            cluster.await("response from the controller", request::isDone, 2 * SimKvCluster.CLIENT_TIMEOUT_MS);
            if (!request.isCompletedExceptionally()) {
                return request.join();
            }
            KvException failure = request.handle((response, thrown) -> KvClient.failure(thrown))
                    .join();
            boolean canRetry =
                    failure.code().retryable() && cluster.simulation().nowUs() < endUs;
            RuleViolationException.throwUnless(
                    canRetry,
                    ClusterRule.CONVERGENCE,
                    "%s was rejected: %s; %s",
                    change,
                    failure.getMessage(),
                    cluster);
            cluster.runFor(20);
        }
    }

    /** Waits until all shard migrations of the latest configuration have finished. */
    static void awaitMigrations(SimKvCluster cluster, long limitMs) {
        cluster.await("completed configuration change", () -> cluster.shardMap().moves() == 0, limitMs);
    }

    /** Waits until every group has its desired members. */
    static void awaitDesiredMembership(SimKvCluster cluster, long limitMs) {
        cluster.await(
                "completed membership change",
                () -> cluster.servers().stream()
                        .filter(server ->
                                server.isUpAndNotPaused() && server.core().controllerStateMachine() != null)
                        .anyMatch(server -> server.core()
                                        .controllerStateMachine()
                                        .desiredMembership()
                                        .areAllChangesComplete()
                                && server.core()
                                                .controllerStateMachine()
                                                .shardMap()
                                                .revision()
                                        == cluster.shardMap().revision()),
                limitMs);
    }

    /** Returns the id of the named group in the latest shard map, or 0 if there is no such group. */
    static int groupId(SimKvCluster cluster, String name) {
        ShardMap.Group group = cluster.shardMap().group(name);
        return group == null ? 0 : group.groupId();
    }
}
