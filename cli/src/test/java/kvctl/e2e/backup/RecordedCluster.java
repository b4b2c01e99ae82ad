package kvctl.e2e.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProcessRef;
import kvctl.e2e.KvctlRunner;
import kvctl.protocol.MigrationPhase;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Runs a {@link Workload} on real nodes, and keeps their files, of which each seed damages a copy. */
final class RecordedCluster implements AutoCloseable {
    final Workload workload;
    final WriteHistory history;

    private final KvctlRunner kvctl;
    private final ClusterDir live;
    private final Path root;
    private final KvClient client;
    private int firstRoundWrites;
    private int backedUpWrites;
    private JsonNode placement;

    /** Creates an empty recording in the directory {@code root}. */
    RecordedCluster(KvctlRunner kvctl, Workload workload, Path root) throws IOException {
        this.kvctl = kvctl;
        this.workload = workload;
        this.history = new WriteHistory(new SplittableRandom(workload.number()));
        this.root = Files.createDirectories(root);
        this.live = kvctl.clusterDir("lab");
        this.client = newClient();
        Files.writeString(topologyFile(), workload.toTopology(kvctl.basePort()));
    }

    private KvClient newClient() {
        return KvctlRunner.newClient(IntStream.range(0, workload.nodes().size())
                .map(i -> kvctl.basePort() + i)
                .toArray());
    }

    /** Runs the workload, and leaves no node running. */
    void record() throws Exception {
        start();
        for (int shard = 0; shard < Workload.SHARDS; shard++) {
            String owner = Workload.OWNERS.get(shard);
            if (!client.await(client.admin().shardMapAsync())
                    .owner(shard)
                    .name()
                    .equals(owner)) {
                run("move " + shard + " " + owner + " --wait");
            }
        }
        writeRound(0);
        firstRoundWrites = history.writes().size();
        awaitReplication(workload.nodes());
        if (workload.isCompacted()) {
            run("snapshot g1");
            run("snapshot g2");
        }
        copyRunningNodes();
        if (workload.isRestarted()) {
            run("cluster down");
            kvctl.startCluster("-f", topologyFile().toString());
        }
        if (workload.laggard() != null) {
            run("isolate " + workload.laggard());
        }
        writeRound(1);
        kvctl.run("backup", backupFile().toString()).assertSuccess();
        backedUpWrites = history.writes().size();
        if (workload.phase() != null) {
            String phase = workload.phase().word();
            run("migrate pause --at " + phase);
            run("move " + Workload.MOVING_SHARD + " g2 --no-wait");
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> run("migrations --phases -o json").contains("\"phase\":\"" + phase + "\""));
        }
        writeRound(2);
        placement = queryPlacement(kvctl);
        awaitReplication(workload.nodes().stream()
                .filter(node -> !node.equals(workload.laggard()))
                .toList());
        run(workload.isStoppedCleanly() ? "cluster down" : "kill all");
        Files.move(live.root(), latest().root());
    }

    /** Runs another cluster with the same topology, name and addresses, unless it has been recorded before. */
    void recordForeignCluster() throws Exception {
        ClusterDir foreign = foreign();
        if (Files.notExists(foreign.root())) {
            start();
            try (KvClient other = newClient()) {
                // Its logs are longer, and its versions higher.
                for (int shard = 0; shard < Workload.SHARDS; shard++) {
                    for (int i = 0; i < 80; i++) {
                        other.put(WriteHistory.keyOf(shard, i % 20), "foreign");
                    }
                }
            }
            awaitReplication(workload.nodes());
            run("kill all");
            Files.move(live.root(), foreign.root());
        }
    }

    private void start() throws Exception {
        kvctl.startCluster("-f", topologyFile().toString());
        if (workload.isJoined()) {
            run("join g2 " + String.join(" ", workload.members().get("g2")) + " --weight 3 --wait");
        }
    }

    private String run(String command) throws Exception {
        return kvctl.run(command.split(" ")).assertSuccess().out();
    }

    private void writeRound(int round) {
        for (int shard = 0; shard < Workload.SHARDS; shard++) {
            if (round < 2 || !workload.isMoving(shard) || workload.phase() != MigrationPhase.FREEZE) {
                history.writeRound(client, shard, round);
            }
        }
    }

    private void awaitReplication(List<String> nodes) {
        nodes.forEach(node -> kvctl.awaitCommittedEntriesApplied("lab", node));
    }

    private void copyRunningNodes() throws Exception {
        for (String node : workload.nodes()) {
            ProcessRef process = live.run(node).orElseThrow().process();
            process.pause();
            try {
                copyTree(live.dataDir(node), stale().dataDir(node));
            } finally {
                process.resume();
            }
        }
    }

    /** Copies a directory. Unlike the JDK, {@code cp} does not write the zeros of which most node files consist. */
    static void copyTree(Path from, Path to) throws IOException, InterruptedException {
        Files.createDirectories(to.getParent());
        Process copy = new ProcessBuilder("cp", "-a", "--sparse=always", from.toString(), to.toString())
                .redirectErrorStream(true)
                .start();
        String output = copy.inputReader().readAllAsString();
        assertThat(copy.waitFor()).as(output).isZero();
    }

    /** Returns a row for each group, with its weight, nodes and shards. */
    static JsonNode queryPlacement(KvctlRunner kvctl) throws Exception {
        return new ObjectMapper()
                .readTree(kvctl.run("query", "-o", "json").assertSuccess().out())
                .get("rows");
    }

    /** Returns the cluster's files at the end of the workload. */
    ClusterDir latest() {
        return new ClusterDir(root.resolve("latest"));
    }

    /** Returns the data directories at the end of the first round. */
    ClusterDir stale() {
        return new ClusterDir(root.resolve("stale"));
    }

    /** Returns the files of the other cluster. They outlast this recording, and serve all with the same topology. */
    ClusterDir foreign() {
        return new ClusterDir(root.resolveSibling("foreign" + workload.members().hashCode() + workload.isJoined()));
    }

    Path topologyFile() {
        return root.resolve("lab.yaml");
    }

    Path backupFile() {
        return root.resolve("lab.backup");
    }

    /** Returns the client that wrote the keys. Its later use shows that a recovery needs no restart of clients. */
    KvClient client() {
        return client;
    }

    int firstRoundWrites() {
        return firstRoundWrites;
    }

    int backedUpWrites() {
        return backedUpWrites;
    }

    JsonNode placement() {
        return placement;
    }

    @Override
    public void close() throws IOException {
        client.close();
        ClusterDir.deleteTree(root);
    }
}
