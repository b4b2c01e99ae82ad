package kvctl.e2e.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.cluster.local.ClusterDir;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.backup.DiskLossPlan.Fate;
import kvctl.e2e.backup.DiskLossPlan.KillPoint;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.Shards;
import kvctl.sim.SeedRange;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/** Runs {@code cluster recover} on real nodes, in the situations that {@link DiskLossPlan} generates. */
final class GeneratedDiskLossIT {
    private static final int SHARDS = 4;
    private static final int MOVING_SHARD = 0;
    private static final int SOAK_SEEDS = 40;
    private static final List<String> KEYS =
            IntStream.range(0, 40).mapToObj(i -> "key" + i).toList();

    @TempDir
    private Path home;

    private KvctlRunner kvctl;
    private ClusterDir dir;
    private DiskLossPlan plan;
    private Path backup;

    /** The latest acknowledged value of each key. */
    private final Map<String, String> acknowledged = new TreeMap<>();

    private long maxVersion;

    @BeforeEach
    void createRunner() throws IOException {
        kvctl = new KvctlRunner(home);
        dir = kvctl.clusterDir("lab");
        backup = home.resolve("lab.backup");
    }

    @AfterEach
    void stopNodes() throws Exception {
        kvctl.cleanUp();
    }

    static LongStream seeds() {
        return SeedRange.fromProperties(System.getProperties(), SOAK_SEEDS).seeds();
    }

    @Test
    void seedsOfSoakSetProduceEveryKindOfSituation() {
        List<DiskLossPlan> plans = LongStream.rangeClosed(1, SOAK_SEEDS)
                .mapToObj(DiskLossPlan::generate)
                .toList();
        assertThat(plans).extracting(DiskLossPlan::phase).containsNull().contains(MigrationPhase.values());
        assertThat(plans.stream().flatMap(each -> each.kills().stream())).contains(KillPoint.values());
        for (boolean isRunning : List.of(true, false)) {
            assertThat(plans.stream()
                            .filter(each -> each.isRunning() == isRunning)
                            .flatMap(each -> each.fates().values().stream()))
                    .contains(Fate.values());
        }
        assertThat(plans).anyMatch(each -> each.hasBackup() && each.laggard() != null);
    }

    @ParameterizedTest(name = "seed {0}")
    @ValueSource(longs = {1, 2})
    void D24_everyAcknowledgedWriteIsRecoveredOrItsShardIsReported(long seed) throws Exception {
        plan = DiskLossPlan.generate(seed);
        Path topology = Files.writeString(home.resolve("lab.yaml"), plan.toTopology(kvctl.basePort()));
        kvctl.startCluster("-f", topology.toString()).assertSuccess();
        try (KvClient client =
                KvctlRunner.newClient(IntStream.range(0, plan.fates().size())
                        .map(i -> kvctl.basePort() + i)
                        .toArray())) {
            writeAndMove(client);
            loseDisks();
            Map<Path, Integer> filesBefore = hashStoppedNodesAndBackup(dir.root());

            JsonNode result = recover();

            assertKeysAreRecovered(client, result);
            Path kept = Path.of(result.get("backup").asString()).getParent();
            assertThat(hashStoppedNodesAndBackup(kept)).as("%s", plan).isEqualTo(filesBefore);
            for (String node : plan.findNodes(Fate.SURVIVES)) {
                assertThat(new ClusterDir(kept).dataDir(node).resolve("promises"))
                        .exists();
            }
        }
        run("wait healthy");
        assertThat(kvctl.run("cluster", "up", "-d", "-f", topology.toString())
                        .assertSuccess()
                        .err())
                .contains("already running");
    }

    @ParameterizedTest(name = "seed {0}")
    @MethodSource("seeds")
    @Tag("soak")
    void manySituationsAreRecovered(long seed) throws Exception {
        D24_everyAcknowledgedWriteIsRecoveredOrItsShardIsReported(seed);
    }

    private String run(String command) throws Exception {
        return kvctl.run(command.split(" ")).assertSuccess().out();
    }

    private static int shardOf(String key) {
        return Shards.forKey(key.getBytes(UTF_8), SHARDS);
    }

    private void write(KvClient client, List<String> keys, String value) {
        for (String key : keys) {
            maxVersion = Math.max(maxVersion, client.put(key, value).version());
            acknowledged.put(key, value);
        }
    }

    /** Writes each key once on all nodes, and again without the laggard and during the move. */
    private void writeAndMove(KvClient client) throws Exception {
        write(client, KEYS, "first");
        kvctl.run("backup", backup.toString()).assertSuccess();
        awaitReplication(null);
        if (plan.laggard() != null) {
            run("isolate " + plan.laggard());
        }
        write(client, KEYS, "second");
        if (plan.phase() != null) {
            run("migrate pause --at " + plan.phase().word());
            run("move " + MOVING_SHARD + " g2 --no-wait");
            await().atMost(Duration.ofMinutes(1))
                    .until(() -> run("migrations --phases -o json")
                            .contains("\"phase\":\"" + plan.phase().word() + "\""));
            boolean isFrozen = plan.phase() == MigrationPhase.FREEZE;
            write(
                    client,
                    KEYS.stream()
                            .filter(key -> !isFrozen || shardOf(key) != MOVING_SHARD)
                            .toList(),
                    "third");
        }
        awaitReplication(plan.laggard());
    }

    private void awaitReplication(String laggard) {
        plan.fates().keySet().stream()
                .filter(node -> !node.equals(laggard))
                .forEach(node -> kvctl.awaitCommittedEntriesApplied("lab", node));
    }

    private void loseDisks() throws Exception {
        List<String> killed = new ArrayList<>(plan.fates().keySet());
        if (plan.isRunning()) {
            killed.removeAll(plan.findNodes(Fate.SURVIVES));
        }
        run("kill " + String.join(" ", killed));
        for (String node : plan.findNodes(Fate.LOSES_DATA_DIRECTORY)) {
            ClusterDir.deleteTree(dir.dataDir(node));
        }
        for (String node : plan.findNodes(Fate.LOSES_RECORD_OF_VOTES)) {
            Files.write(dir.dataDir(node).resolve("promises"), new byte[0]);
        }
        List<String> emptied = plan.findNodes(Fate.RETURNS_EMPTY);
        for (String node : emptied) {
            ClusterDir.deleteTree(dir.dataDir(node).getParent());
        }
        // kvctl starts no node if all of them have lost their data directories.
        int withoutDirectory =
                emptied.size() + plan.findNodes(Fate.LOSES_DATA_DIRECTORY).size();
        if (!emptied.isEmpty() && withoutDirectory < plan.fates().size()) {
            run("start --wait 0 " + String.join(" ", emptied));
            for (String node : emptied) {
                await().atMost(Duration.ofMinutes(1))
                        .until(() -> Files.exists(dir.dataDir(node).resolve("late")));
            }
        }
        if (!plan.isRunning()) {
            run("cluster down");
        }
    }

    /** Returns the hashes of the backup and of the data of the nodes that do not run, by relative path. */
    private Map<Path, Integer> hashStoppedNodesAndBackup(Path root) throws IOException {
        Map<Path, Integer> hashes = new TreeMap<>(Map.of(backup, Arrays.hashCode(Files.readAllBytes(backup))));
        for (Map.Entry<String, Fate> node : plan.fates().entrySet()) {
            Path data = new ClusterDir(root).dataDir(node.getKey());
            boolean runs = plan.isRunning()
                    && List.of(Fate.SURVIVES, Fate.RETURNS_EMPTY).contains(node.getValue());
            if (!runs && node.getValue() != Fate.LOSES_DATA_DIRECTORY) {
                try (Stream<Path> files = Files.walk(data)) {
                    for (Path file : files.filter(Files::isRegularFile).toList()) {
                        hashes.put(root.relativize(file), Arrays.hashCode(Files.readAllBytes(file)));
                    }
                }
            }
        }
        return hashes;
    }

    private JsonNode recover() throws Exception {
        List<String> command =
                new ArrayList<>(List.of("cluster", "recover", "--yes", "--partial", "--wait", "2m", "-o", "json"));
        if (plan.hasBackup()) {
            command.addAll(List.of("--backup", backup.toString()));
        }
        String[] args = command.toArray(String[]::new);
        for (KillPoint point : plan.kills()) {
            KvctlRunner.RunningCommand running = kvctl.startCommand(args);
            await().pollInterval(Duration.ofMillis(1))
                    .atMost(Duration.ofMinutes(5))
                    .until(() -> Files.exists(dir.root().resolve(point.file))
                            || !running.process().isAlive());
            running.process().destroyForcibly();
            KvctlRunner.CommandResult killed = running.awaitExit();
            assertThat(killed.code())
                    .as("%s at %s: %s", plan, point, killed.err())
                    .isEqualTo(137);
        }
        return new ObjectMapper().readTree(kvctl.run(args).assertSuccess().out());
    }

    private static Set<Integer> parseRanges(JsonNode ranges) {
        Set<Integer> shards = new TreeSet<>();
        for (JsonNode range : ranges) {
            String[] ends = range.asString().split("-", -1);
            IntStream.rangeClosed(Integer.parseInt(ends[0]), Integer.parseInt(ends[ends.length - 1]))
                    .forEach(shards::add);
        }
        return shards;
    }

    /** The client is the one that used the old cluster, so this also shows that clients need no restart. */
    private void assertKeysAreRecovered(KvClient client, JsonNode result) {
        Set<Integer> incomplete = parseRanges(result.at("/rows/0/incomplete"));
        Set<Integer> missing = parseRanges(result.at("/rows/0/missing"));
        for (String key : KEYS) {
            int shard = shardOf(key);
            String context = "%s in shard %d, %s, %s".formatted(key, shard, plan, result);
            List<String> groups = findGroupsWithShard(shard);
            boolean isReported = incomplete.contains(shard) || missing.contains(shard);
            String value = client.get(key);
            if (!isReported || groups.stream().allMatch(this::hasCurrentSurvivor)) {
                assertThat(value).as(context).isEqualTo(acknowledged.get(key));
            }
            if (plan.keepsEveryCommit("g1") && plan.keepsEveryCommit("g2")
                    || groups.size() == 1 && plan.keepsEveryCommit(groups.get(0))) {
                assertThat(isReported).as("false alarm for %s", context).isFalse();
            }
            assertThat(value == null).as(context).isEqualTo(missing.contains(shard));
            if (plan.hasBackup()
                    || groups.stream()
                            .noneMatch(group -> plan.findSurvivors(group).isEmpty())) {
                assertThat(value).as(context).isNotNull();
            }
            Result next = value == null ? client.put(key, "new") : client.getWithVersion(key);
            assertThat(next.version()).as(context).isGreaterThan(maxVersion);
        }
    }

    private List<String> findGroupsWithShard(int shard) {
        if (shard == MOVING_SHARD && plan.phase() != null) {
            return List.of("g1", "g2");
        }
        return List.of(shard < SHARDS / 2 ? "g1" : "g2");
    }

    private boolean hasCurrentSurvivor(String group) {
        return plan.findSurvivors(group).stream().anyMatch(node -> !Objects.equals(node, plan.laggard()));
    }
}
