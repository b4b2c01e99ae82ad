package kvctl.e2e.fault;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Shards;

/**
 * A test cluster of real node processes n1, n2, ..., with helpers for controlling the processes and migrating shards.
 * The controller rejects a configuration change while another one is in progress, so the helpers wait and retry. This
 * class is thread-safe.
 */
final class ShardedTestCluster {
    /**
     * Time after which an awaited condition is assumed never to become true. This is a test limit, not a product
     * guarantee.
     */
    static final Duration AWAIT_TIMEOUT = Duration.ofSeconds(120);

    /** Client request timeout, long enough that no request fails while nodes are killed and restarted. */
    static final long REQUEST_TIMEOUT_MS = 90_000;

    private static final Duration STATUS_TIMEOUT = Duration.ofSeconds(1);
    private static final String CLUSTER_NAME = "demo";

    private final int nodeCount;
    private final KvctlRunner kvctl;
    private final NodeProcessManager processes;
    private final List<String> endpoints;
    private final KvClient client;

    /**
     * Starts the cluster.
     *
     * @param home a home directory that only this cluster uses
     * @param nodeCount the number of nodes
     * @param settings the rest of the topology file after the node list: shards, controller, groups and node settings
     */
    ShardedTestCluster(Path home, int nodeCount, String settings) throws IOException, InterruptedException {
        this.nodeCount = nodeCount;
        List<Integer> ports = new ArrayList<>();
        KvctlRunner last = new KvctlRunner(home);
        while (ports.size() < nodeCount) {
            IntStream.range(last.basePort(), last.basePort() + 5)
                    .filter(port -> !ports.contains(port))
                    .forEach(ports::add);
            last = new KvctlRunner(home);
        }
        kvctl = last;
        StringBuilder topology = new StringBuilder("cluster: " + CLUSTER_NAME + "\nnodes:\n");
        for (int id = 1; id <= nodeCount; id++) {
            topology.append("  %s: {port: %d}%n".formatted(nodeName(id), ports.get(id - 1)));
        }
        Path file = home.resolve("topology.yaml");
        Files.createDirectories(home);
        Files.writeString(file, topology + settings);
        kvctl.startCluster("-f", file.toString());
        processes = new NodeProcessManager(kvctl.clusterDir(CLUSTER_NAME));
        endpoints = ports.subList(0, nodeCount).stream()
                .map(port -> "127.0.0.1:" + port)
                .toList();
        client = newClient();
    }

    /** Returns the shared client, whose request timeout is {@link #REQUEST_TIMEOUT_MS}. */
    KvClient client() {
        return client;
    }

    /** Creates an additional client, which the caller must close. */
    KvClient newClient() {
        ClusterDir dir = kvctl.clusterDir(CLUSTER_NAME);
        return KvClient.builder()
                .endpoints(endpoints)
                .credentials(dir.credentials(dir.endpoints()))
                .requestTimeout(Duration.ofMillis(REQUEST_TIMEOUT_MS))
                .build();
    }

    void close() throws IOException, InterruptedException {
        client.close();
        kvctl.cleanUp();
    }

    static String nodeName(int nodeId) {
        return "n" + nodeId;
    }

    private static List<String> nodeNames(int... nodeIds) {
        return Arrays.stream(nodeIds).mapToObj(ShardedTestCluster::nodeName).toList();
    }

    // --- Process control ---

    synchronized void kill(int... nodeIds) throws IOException {
        processes.kill(nodeNames(nodeIds));
    }

    /** Starts those of the given nodes that are not running, and returns as soon as their processes exist. */
    synchronized void start(int... nodeIds) throws IOException, InterruptedException {
        List<String> args = new ArrayList<>(List.of("start", "--wait", "0"));
        args.addAll(nodeNames(nodeIds));
        kvctl.run(args.toArray(String[]::new)).assertSuccess();
    }

    /** Sends SIGSTOP to those of the given nodes that are running. */
    synchronized void pause(int... nodeIds) throws IOException {
        for (int nodeId : nodeIds) {
            processes.pause(nodeName(nodeId));
        }
    }

    /** Sends SIGCONT to those of the given nodes that are paused and still alive. */
    synchronized void resume(int... nodeIds) throws IOException {
        for (int nodeId : nodeIds) {
            processes.resume(nodeName(nodeId));
        }
    }

    /** Waits until every node responds and each of its replicas knows a leader. */
    void awaitAllReplicasKnowLeader() {
        awaitCondition(() -> IntStream.rangeClosed(1, nodeCount).allMatch(id -> {
            NodeStatus status = queryStatus(id);
            return status != null && status.replicas().stream().allMatch(replica -> replica.leaderId() != 0);
        }));
    }

    // --- Status queries ---

    /** Returns the node's status, or null if the node does not respond in time. */
    NodeStatus queryStatus(int nodeId) {
        return awaitResultOrNullOnError(client.admin().statusAsync(nodeId, STATUS_TIMEOUT));
    }

    /** Returns the status of every node that responds in time. */
    List<NodeStatus> queryAllStatuses() {
        List<CompletableFuture<NodeStatus>> requests = IntStream.rangeClosed(1, nodeCount)
                .mapToObj(id -> client.admin().statusAsync(id, STATUS_TIMEOUT))
                .toList();
        return requests.stream()
                .map(this::awaitResultOrNullOnError)
                .filter(status -> status != null)
                .toList();
    }

    /**
     * Returns the id of the node that claims to lead the group, or 0 if there is none. If several nodes do, the one
     * with the highest term wins.
     */
    int findLeader(String group) {
        int leader = 0;
        long term = -1;
        for (NodeStatus status : queryAllStatuses()) {
            for (NodeStatus.Replica replica : status.replicas()) {
                if (replica.group().equals(group) && replica.role().equals("leader") && replica.term() > term) {
                    leader = status.nodeId();
                    term = replica.term();
                }
            }
        }
        return leader;
    }

    int awaitLeader(String group) {
        int[] leader = {0};
        awaitCondition(() -> (leader[0] = findLeader(group)) != 0);
        return leader[0];
    }

    /**
     * Returns the node's status for the shard in the given group, or null if the node does not respond or does not have
     * the shard.
     */
    ShardStatus queryShardStatus(int nodeId, int shardId, int groupId) {
        List<ShardStatus> shards = awaitResultOrNullOnError(client.admin().shardsAsync(nodeId, STATUS_TIMEOUT));
        return shards == null
                ? null
                : shards.stream()
                        .filter(each -> each.shardId() == shardId && each.groupId() == groupId)
                        .findFirst()
                        .orElse(null);
    }

    /** Returns the status of all shards on the node, or null if the node does not respond. */
    List<ShardStatus> queryShardStatuses(int nodeId) {
        return awaitResultOrNullOnError(client.admin().shardsAsync(nodeId, STATUS_TIMEOUT));
    }

    private <T> T awaitResultOrNullOnError(CompletableFuture<T> future) {
        try {
            return client.await(future);
        } catch (KvException e) {
            return null;
        }
    }

    ShardMap fetchShardMap() {
        return client.await(client.admin().shardMapAsync());
    }

    // --- Administration ---

    Configuration latestConfiguration() {
        return client.await(client.admin().configurationAsync(0)).configuration();
    }

    /**
     * Requests a shard migration, retrying until the controller accepts it, and returns the new configuration. The
     * migration may still be in progress on return.
     */
    Configuration moveShard(int shardId, String group) {
        Change change = new Change.Move(shardId, group);
        Configuration[] result = {null};
        boolean[] unknown = {false};
        awaitCondition(() -> {
            try {
                Response.Reconfigured response = client.await(client.admin().reconfigureAsync(change, 0, false));
                result[0] = response.after();
            } catch (KvException e) {
                // An earlier attempt with an unknown outcome may have moved the shard, even if another node rejects the
                // retry.
                unknown[0] |= e.outcome() == KvException.Outcome.UNKNOWN;
                Configuration latest = latestConfiguration();
                if (unknown[0]
                        && latest.shardGroups()[shardId] == latest.group(group).groupId()) {
                    result[0] = latest;
                } else if (!e.code().retryable() && !e.getMessage().contains("No group is left")) {
                    throw e;
                }
            }
            return result[0] != null;
        });
        return result[0];
    }

    /**
     * Returns the number of shards that have not yet reached the group that the latest configuration assigns them to.
     */
    int countPendingMigrations() {
        return client.await(client.admin().configurationAsync(0)).movesLeft();
    }

    /** Waits until all migrations of the latest configuration have completed. */
    void awaitMigrated() {
        awaitCondition(() -> countPendingMigrations() == 0);
    }

    void setMigrationPauseAndRate(Boolean paused, long bytesPerS) {
        client.await(client.admin().updateMigrationSettingsAsync(paused, bytesPerS));
    }

    /** Returns a key that starts with {@code name} and hashes to the given shard. */
    static String keyInShard(int shardId, int shards, String name) {
        for (int i = 0; ; i++) {
            String key = name + "-" + i;
            if (Shards.forKey(key.getBytes(StandardCharsets.UTF_8), shards) == shardId) {
                return key;
            }
        }
    }

    static void awaitCondition(Callable<Boolean> condition) {
        await().atMost(AWAIT_TIMEOUT)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(20))
                .until(condition);
    }
}
