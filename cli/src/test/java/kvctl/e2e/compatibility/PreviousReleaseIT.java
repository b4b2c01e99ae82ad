package kvctl.e2e.compatibility;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kvctl.TestSet;
import kvctl.cli.BuildArtifacts;
import kvctl.client.KvClient;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.OldRelease;
import kvctl.e2e.Release;
import kvctl.e2e.SequenceAppender;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs nodes of the previous release and of this build in one cluster. That release is built from the Git history unless
 * {@code -Dkvctl.previous=FILE} gives the path of its executable.
 */
@Timeout(value = 30, unit = TimeUnit.MINUTES)
final class PreviousReleaseIT {
    private static final String OLD_COMMIT = Release.previous().commit();

    private static final int SHORT_HASH_LENGTH = 8;

    /** Each group gets enough writes to compact its log, so that a new replica needs a snapshot. */
    private static final int KEYS = 24_000;

    @TempDir
    Path home;

    private KvctlRunner current;
    private KvctlRunner old;

    @BeforeEach
    void createRunners() throws Exception {
        current = new KvctlRunner(home);
        old = new KvctlRunner(home, OldRelease.findOrBuild(OLD_COMMIT, "kvctl.previous"), BuildArtifacts.cdsCacheDir());
    }

    private void startMixedCluster(String groups) throws Exception {
        Path topology = Files.writeString(home.resolve("mixed.yaml"), """
                cluster: mixed
                base_port: %d
                shards: 2
                nodes: 4
                groups: %s
                """.formatted(current.basePort(), groups));
        old.startCluster("-f", topology.toString()).assertSuccess();
        run(current, "restart n3 n4");
        run(current, "wait healthy");
    }

    @AfterEach
    void stopCluster() throws Exception {
        current.cleanUp();
    }

    private static String run(KvctlRunner kvctl, String command) throws Exception {
        return kvctl.run(command.split(" ")).assertSuccess().out();
    }

    /** Returns for each node whether it runs the previous release. */
    private List<Boolean> findOldNodes(int nodeCount) {
        try (KvClient client = KvctlRunner.newClient(current.basePort())) {
            return IntStream.rangeClosed(1, nodeCount)
                    .mapToObj(id -> client.await(client.admin().versionAsync(id, Duration.ofSeconds(60))))
                    .map(version -> version.contains(OLD_COMMIT.substring(0, SHORT_HASH_LENGTH)))
                    .toList();
        }
    }

    private double countReceivedSnapshots(int nodeId) throws IOException {
        URI metrics = URI.create("http://127.0.0.1:" + (current.basePort() + nodeId - 1) + "/metrics");
        try (InputStream in = metrics.toURL().openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith("kvctl_snapshots_received_total"))
                    .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' '))))
                    .sum();
        }
    }

    static List<String> placements() {
        return TestSet.sample(List.of("balanced", "ring"), 2);
    }

    @ParameterizedTest
    @MethodSource("placements")
    void rollingUpgradeAndRollbackUnderLoadLoseNoWriteAndFailNoRequest(String placement) throws Exception {
        String topology =
                "{ nodes: 3, shards: 16, placement: %s, base_port: %d }".formatted(placement, current.basePort());
        old.startCluster(
                "-f", Files.writeString(home.resolve("demo.yaml"), topology).toString());
        assertThat(findOldNodes(3)).containsOnly(true);
        try (KvClient client = KvctlRunner.newClient(current.basePort())) {
            List<SequenceAppender> writers = IntStream.range(0, 8)
                    .mapToObj(i -> SequenceAppender.start(client, "log" + i, 50))
                    .toList();
            writers.forEach(SequenceAppender::awaitNextAppend);

            run(current, "backup " + home.resolve("before-upgrade.backup"));
            run(current, "cluster restart --wait 120s");
            assertThat(findOldNodes(3)).containsOnly(false);
            run(old, "put city Delhi --ttl 1h");
            run(current, "leave g2 --wait");
            for (String command :
                    List.of("migrate pause", "join g3 n1 n2 n3 --no-wait", "migrate cancel", "migrate resume")) {
                run(current, command);
            }
            assertThat(run(current, "doctor")).contains("Release 12 can read the data.");
            assertThat(run(old, "doctor")).doesNotContain("no health report");
            writers.forEach(SequenceAppender::awaitNextAppend);

            run(old, "cluster restart --wait 120s");
            assertThat(findOldNodes(3)).containsOnly(true);
            writers.forEach(SequenceAppender::awaitNextAppend);

            // The new replicas decode the entries that this build has logged, which a restart alone does not.
            run(old, "node replace n3 --yes");
            run(old, "wait healthy --timeout 120s");
            writers.forEach(SequenceAppender::awaitNextAppend);
            writers.forEach(SequenceAppender::stopAndVerify);
        }
        assertThat(run(current, "get city")).isEqualTo("Delhi");
        run(old, "cluster verify");
    }

    @Test
    void pipelinedSetsTakeEffectInOrderUnderALeaderOfEitherRelease() throws Exception {
        startMixedCluster("{ g1: [n1, n3] }");
        for (String leader : List.of("n1", "n3")) {
            run(current, "transfer g1 " + leader);
            String pipeline = IntStream.range(0, 200)
                    .mapToObj(i -> "SET key%d %s-%d\r\n".formatted(i % 10, leader, i))
                    .collect(Collectors.joining());
            try (Socket gateway = new Socket(InetAddress.getLoopbackAddress(), current.basePort() + 3)) {
                gateway.getOutputStream().write(pipeline.getBytes(StandardCharsets.US_ASCII));
                BufferedReader replies =
                        new BufferedReader(new InputStreamReader(gateway.getInputStream(), StandardCharsets.US_ASCII));
                assertThat(replies.lines().limit(200)).hasSize(200).containsOnly("+OK");
            }
            assertThat(run(old, "export --no-header").lines().map(row -> row.split("\t")[2]))
                    .containsExactlyElementsOf(IntStream.range(190, 200)
                            .mapToObj(i -> leader + "-" + i)
                            .toList());
        }
        run(old, "cluster verify");
    }

    /** The shard is large enough for several DROP entries, which must delete the same rows in both releases. */
    @Test
    @Tag("soak")
    void replicasOfBothReleasesAreEqualAfterAMigration() throws Exception {
        startMixedCluster("{ g1: [n1, n3], g2: [n2, n4] }");
        run(current, "bench --fill --value-size 200 --clients 256 --keys " + KEYS);
        run(current, "transfer g1 n3");
        run(current, "transfer g2 n2");

        for (String group : List.of("g2", "g1")) {
            run(current, "move 0 " + group + " --wait");
            run(old, "cluster verify");
        }
        assertThat(run(old, "export --no-header").lines()).hasSize(KEYS);
    }

    /** The round trip is long enough to make the chunks grow. */
    @Tag("soak")
    @Test
    void shardsAndReplicasMoveBetweenReleasesInBothDirections() throws Exception {
        startMixedCluster("{ old: [n1, n2], new: [n3, n4] }");
        assertThat(findOldNodes(4)).containsExactly(true, true, false, false);
        run(current, "bench --fill --value-size 200 --clients 256 --keys " + KEYS);
        List<String> rows = run(old, "export --no-header").lines().toList();
        assertThat(rows).hasSize(KEYS);
        run(current, "delay all 30ms");

        for (String group : List.of("new", "old")) {
            run(current, "move 0 " + group);
            run(current, "wait migrated");
            assertThat(run(current, "export --no-header").lines().toList()).isEqualTo(rows);
        }
        for (String replica : List.of("old n3", "new n1")) {
            run(current, "replica add " + replica);
            run(current, "wait migrated");
        }

        run(current, "heal");
        assertThat(countReceivedSnapshots(1)).as("from the new release").isPositive();
        assertThat(countReceivedSnapshots(3)).as("from the old release").isPositive();
        run(old, "cluster verify");
    }
}
