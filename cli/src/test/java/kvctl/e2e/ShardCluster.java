package kvctl.e2e;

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
import kvctl.cluster.process.ProcessManager;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Shards;

/**
 * A cluster of real node processes n1, n2, ... with an administrator who changes its groups. A change is refused while
 * another one is being carried out, so the administrator waits and tries again. Thread-safe.
 */
final class ShardCluster {
    /** A condition that takes longer will not come; this is no promise to anybody. */
    static final Duration PATIENCE = Duration.ofSeconds(120);

    /** What a client gives a request: so long that none may fail while nodes are killed and started again. */
    static final long CLIENT_MS = 90_000;

    private static final int STATUS_MS = 1000;
    private static final String NAME = "demo";

    private final int nodes;
    private final Kvctl kvctl;
    private final ProcessManager fleet;
    private final List<String> endpoints;
    private final KvClient client;

    /**
     * @param home for the cluster and nobody else
     * @param nodes how many
     * @param settings the topology behind its nodes: shards, controller, groups, node
     */
    ShardCluster(Path home, int nodes, String settings) throws IOException, InterruptedException {
        this.nodes = nodes;
        List<Integer> ports = new ArrayList<>();
        Kvctl last = new Kvctl(home);
        while (ports.size() < nodes) {
            IntStream.range(last.basePort(), last.basePort() + 5)
                    .filter(port -> !ports.contains(port))
                    .forEach(ports::add);
            last = new Kvctl(home);
        }
        kvctl = last;
        StringBuilder topology = new StringBuilder("cluster: " + NAME + "\nnodes:\n");
        for (int id = 1; id <= nodes; id++) {
            topology.append("  %s: {port: %d}%n".formatted(name(id), ports.get(id - 1)));
        }
        Path file = home.resolve("topology.yaml");
        Files.createDirectories(home);
        Files.writeString(file, topology + settings);
        kvctl.up("-f", file.toString());
        fleet = new ProcessManager(kvctl.cluster(NAME));
        endpoints = ports.subList(0, nodes).stream()
                .map(port -> "127.0.0.1:" + port)
                .toList();
        client = connect();
    }

    /** One for all; its requests have {@link #CLIENT_MS}. */
    KvClient client() {
        return client;
    }

    /** One more client, the caller's to close. */
    KvClient connect() {
        ClusterDir dir = kvctl.cluster(NAME);
        return KvClient.builder()
                .endpoints(endpoints)
                .credentials(dir.credentials(dir.endpoints()))
                .requestTimeoutMs(CLIENT_MS)
                .build();
    }

    void close() throws IOException, InterruptedException {
        client.close();
        kvctl.cleanUp();
    }

    static String name(int nodeId) {
        return "n" + nodeId;
    }

    private static List<String> names(int... nodeIds) {
        return Arrays.stream(nodeIds).mapToObj(ShardCluster::name).toList();
    }

    // --- processes ---

    synchronized void kill(int... nodeIds) throws IOException {
        fleet.kill(names(nodeIds));
    }

    /** Starts what does not run, and returns when the processes exist. */
    synchronized void start(int... nodeIds) throws IOException, InterruptedException {
        List<String> words = new ArrayList<>(List.of("start", "--wait", "0"));
        words.addAll(names(nodeIds));
        kvctl.run(words.toArray(String[]::new)).succeeds();
    }

    /** SIGSTOP, unless the node does not run. */
    synchronized void pause(int... nodeIds) throws IOException {
        for (int nodeId : nodeIds) {
            fleet.pause(name(nodeId));
        }
    }

    /** SIGCONT to those that were stopped and live. */
    synchronized void resume(int... nodeIds) throws IOException {
        for (int nodeId : nodeIds) {
            fleet.resume(name(nodeId));
        }
    }

    /** Every node runs, is heard, and has a leader for each of its replicas. */
    void awaitAllJoined() {
        until(() -> IntStream.rangeClosed(1, nodes).allMatch(id -> {
            NodeStatus status = status(id);
            return status != null && status.replicas().stream().allMatch(replica -> replica.leaderId() != 0);
        }));
    }

    // --- what nodes say ---

    /** Null if it does not answer soon. */
    NodeStatus status(int nodeId) {
        return answer(client.statusAsync(nodeId, STATUS_MS));
    }

    /** What all nodes say that answer soon. */
    List<NodeStatus> statuses() {
        List<CompletableFuture<NodeStatus>> asked = IntStream.rangeClosed(1, nodes)
                .mapToObj(id -> client.statusAsync(id, STATUS_MS))
                .toList();
        return asked.stream().map(this::answer).filter(status -> status != null).toList();
    }

    /** Node that leads the group by its own word, of two the one of the higher term; 0 if none does. */
    int leaderNow(String group) {
        int leader = 0;
        long term = -1;
        for (NodeStatus status : statuses()) {
            for (NodeStatus.Replica replica : status.replicas()) {
                if (replica.group().equals(group) && replica.role().equals("leader") && replica.term() > term) {
                    leader = status.nodeId();
                    term = replica.term();
                }
            }
        }
        return leader;
    }

    int leader(String group) {
        int[] leader = {0};
        until(() -> (leader[0] = leaderNow(group)) != 0);
        return leader[0];
    }

    /** What the node says of the shard in the group; null if it does not answer or has nothing of it. */
    ShardStatus shard(int nodeId, int shardId, int groupId) {
        List<ShardStatus> shards = answer(client.shardsAsync(nodeId, STATUS_MS));
        return shards == null
                ? null
                : shards.stream()
                        .filter(each -> each.shardId() == shardId && each.groupId() == groupId)
                        .findFirst()
                        .orElse(null);
    }

    /** Null if the node does not answer. */
    List<ShardStatus> shards(int nodeId) {
        return answer(client.shardsAsync(nodeId, STATUS_MS));
    }

    private <T> T answer(CompletableFuture<T> future) {
        try {
            return client.await(future);
        } catch (KvException e) {
            return null;
        }
    }

    ShardMap map() {
        return client.await(client.mapAsync());
    }

    // --- the administrator ---

    Configuration newest() {
        return client.await(client.configurationAsync(0)).configuration();
    }

    /** Moves it when its turn has come; it may be on its way on return. */
    Configuration move(int shardId, String group) {
        Change change = new Change.Move(shardId, group);
        Configuration[] made = {null};
        boolean[] unknown = {false};
        until(() -> {
            try {
                Response.Reconfigured done = client.await(client.reconfigureAsync(change, 0, false));
                made[0] = done.after();
            } catch (KvException e) {
                // What was sent to a node that died then may have been done, whatever the next one answers.
                unknown[0] |= e.outcome() == KvException.Outcome.UNKNOWN;
                Configuration newest = newest();
                if (unknown[0]
                        && newest.shardGroups()[shardId] == newest.group(group).groupId()) {
                    made[0] = newest;
                } else if (!e.code().retryable() && !e.getMessage().contains("No group is left")) {
                    throw e;
                }
            }
            return made[0] != null;
        });
        return made[0];
    }

    /** Shards that the newest configuration gives to other groups, and that are not there yet. */
    int movesLeft() {
        return client.await(client.configurationAsync(0)).movesLeft();
    }

    /** The newest configuration is carried out. */
    void awaitMigrated() {
        until(() -> movesLeft() == 0);
    }

    void steer(Boolean paused, long bytesPerS) {
        client.await(client.steerMovesAsync(paused, bytesPerS));
    }

    /** A key of that shard. */
    static String key(int shardId, int shards, String name) {
        for (int i = 0; ; i++) {
            String key = name + "-" + i;
            if (Shards.of(key.getBytes(StandardCharsets.UTF_8), shards) == shardId) {
                return key;
            }
        }
    }

    static void until(Callable<Boolean> condition) {
        await().atMost(PATIENCE)
                .pollDelay(Duration.ZERO)
                .pollInterval(Duration.ofMillis(20))
                .until(condition);
    }
}
