package kvctl.e2e.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SequenceAppender;
import kvctl.protocol.Shards;
import kvctl.storage.GroupTables;
import kvctl.storage.RowChecksum;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Backs up a cluster of three groups during writes and restores it into a cluster with a different topology. Also tests
 * replica verification and repair.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class BackupIT {
    private static final String KEYS = System.getProperty("kvctl.backup.keys", "3000");

    @TempDir
    private static Path temp;

    private static KvctlRunner kvctl;

    @BeforeAll
    static void startCluster() throws Exception {
        kvctl = new KvctlRunner(temp.resolve("home"));
        kvctl.startCluster("--name", "three", "--groups", "3");
        kvctl.run("bench", "--fill", "--keys", KEYS, "--prefix", "k:", "--clients", "64")
                .assertSuccess();
        kvctl.run("-e", "put k:7 seven", "-e", "put ending x --ttl 2h").assertSuccess();
        kvctl.run("put", "gone", "x").assertSuccess();
        kvctl.run("delete", "gone").assertSuccess();
    }

    @AfterAll
    static void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Order(2)
    @Test
    void restoresAllKeysIntoDifferentTopology() throws Exception {
        kvctl.run("-e", "start all", "-e", "wait healthy").assertSuccess();
        String file = temp.resolve("all.backup").toString();
        String saved = scanKeysAndValues();
        long deletedKeyVersion = putAndGetVersion("gone");
        try (KvClient client = KvctlRunner.newClient(kvctl.basePort())) {
            SequenceAppender writer = SequenceAppender.start(client, "log", 5);
            await().atMost(1, TimeUnit.MINUTES).until(() -> writer.acknowledgedCount() >= 3);
            assertThat(kvctl.run("-q", "backup", file).assertSuccess().out()).isEmpty();
            assertThat(kvctl.run("-q", "backup", file, "-o", "json")
                            .assertSuccess()
                            .out())
                    .startsWith("{\"schema\":\"kvctl/backup/1\"");
            writer.stopAndVerify();
        }
        assertThat(kvctl.run("cluster", "verify").assertSuccess().err()).contains("All replicas are equal: ");

        kvctl.run("cluster", "down").assertSuccess();
        Path singleNodeTopology = Files.writeString(temp.resolve("one.yaml"), """
                cluster: one
                shards: 5
                base_port: %d
                nodes: { a: }
                groups: { only: [a] }
                """.formatted(kvctl.basePort()));
        kvctl.startCluster("-f", singleNodeTopology.toString());
        byte[] bytes = Files.readAllBytes(Path.of(file));
        bytes[bytes.length / 2] ^= 1;
        Path corrupt = Files.write(temp.resolve("damaged.backup"), bytes);
        assertThat(kvctl.run("restore", corrupt.toString()).assertExitCode(8).err())
                .startsWith(corrupt + " is corrupt in block ")
                .contains("Nothing was restored.");
        assertThat(kvctl.run("scan", "--count").assertSuccess().out()).isEqualTo("0\n");

        kvctl.run("restore", file).assertSuccess();
        assertThat(scanKeysAndValues()).isEqualTo(saved);
        assertThat(new String(kvctl.run("get", "log").assertSuccess().out().getBytes(UTF_8), UTF_8))
                .startsWith("1;2;3;");
        assertThat(putAndGetVersion("gone")).isGreaterThan(deletedKeyVersion);
        assertThat(Long.parseLong(
                        kvctl.run("ttl", "ending").assertSuccess().out().strip()))
                .isBetween(3_600L, 7_199L);
        assertThat(kvctl.run("restore", file).assertExitCode(7).err())
                .contains("a restore needs an empty one", "--base-port auto");
        kvctl.run("delete", "log").assertSuccess();
        kvctl.run("restore", file, "--missing").assertSuccess();
        kvctl.run("get", "log").assertSuccess();
        assertThat(scanKeysAndValues()).isEqualTo(saved);
    }

    /** Returns the output of a scan without its version column, because restored keys get new versions. */
    private static String scanKeysAndValues() throws Exception {
        return kvctl.run("scan", "k:").assertSuccess().out().replaceAll("(?m)^(k:[^\t]*)\t\\d+\t", "$1\t");
    }

    /**
     * Covers two kinds of corruption: first a row that has a valid checksum but differs from the other replicas, then a
     * row with an invalid checksum.
     */
    @Order(1)
    @Test
    void divergentReplicaIsReportedAndRepairedFromPeers() throws Exception {
        overwriteStoredRow("n3", "k:7", true);
        KvctlRunner.CommandResult mismatch = kvctl.run("cluster", "verify").assertExitCode(11);
        assertThat(mismatch.out().lines().skip(1))
                .hasSize(3)
                .allMatch(line -> line.contains("\tk:7\tn"))
                .anyMatch(line -> line.matches("g\\d\t\\d+\tk:7\tn3\t1\t7"));
        assertThat(mismatch.err()).contains("The replicas of 1 key differ.");
        assertThat(kvctl.run("cluster", "repair", "n3").assertSuccess().out()).contains("env.damaged-1");
        // If a replica cannot reach its leader when "cluster verify" starts, the command does not fail but reads that
        // replica a little later.
        kvctl.run("-e", "isolate n2 --for 3s", "-e", "cluster verify").assertSuccess();

        overwriteStoredRow("n2", "k:7", false);
        assertThat(kvctl.run("cluster", "verify").assertExitCode(4).err())
                .contains("Not compared: n2 ", "a longer --timeout", "kvctl cluster repair n2 makes it copy");
        // Like "cluster verify", "cluster repair" waits for a node that is still starting (n1), because the node being
        // repaired (n2) may have no other replica to copy from.
        kvctl.run("-e", "restart n1 --wait 0", "-e", "cluster repair n2").assertSuccess();
        kvctl.run("cluster", "verify").assertSuccess();
        kvctl.run("stop", "n1").assertSuccess();
        assertThat(kvctl.run("cluster", "verify").assertExitCode(4).err()).contains("kvctl start n1");
        assertThat(kvctl.run("cluster", "repair", "n2").assertExitCode(9).err()).contains("Nothing was done.");
    }

    /** Stops the node, overwrites the key's row directly in its storage, and starts the node again. */
    private void overwriteStoredRow(String node, String key, boolean validChecksum) throws Exception {
        kvctl.awaitCommittedEntriesApplied("three", node);
        kvctl.run("stop", node).assertSuccess();
        int groupId = Integer.parseInt(kvctl.run("locate", key, "--no-header")
                .assertSuccess()
                .out()
                .replaceFirst("(?s).*\\bg(\\d)\\b.*", "$1"));
        byte[] keyBytes = key.getBytes(UTF_8);
        int shard = Shards.forKey(keyBytes, 16);
        byte[] rowKey = ByteBuffer.allocate(2 + keyBytes.length)
                .putShort((short) shard)
                .put(keyBytes)
                .array();
        byte[] row = ByteBuffer.allocate(12 + 7)
                .putInt(0)
                .putLong(1)
                .put("another".getBytes(UTF_8))
                .array();
        StorageIdentity identity = new StorageIdentity("three", node, node.charAt(1) - '0');
        try (Storage storage = Storage.open(kvctl.clusterDir("three").dataDir(node), identity, StorageConfig.DEFAULT)) {
            storage.loadRaftState(groupId);
            GroupTables tables = storage.groupTables(groupId);
            assertThat(tables.table("kv").get(rowKey)).isNotNull();
            storage.applyAtomically(() ->
                    tables.table("kv").put(rowKey, validChecksum ? new RowChecksum().writeChecksum(rowKey, row) : row));
        }
        kvctl.run("start", node).assertSuccess();
    }

    /** Writes the key and returns the version that the write was assigned. */
    private long putAndGetVersion(String key) throws IOException, InterruptedException {
        String json = kvctl.run("put", key, "x", "-o", "json").assertSuccess().out();
        return Long.parseLong(json.replaceFirst("(?s).*\"version\":(\\d+).*", "$1"));
    }
}
