package kvctl.e2e.compatibility;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.InputStream;
import java.net.BindException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import redis.clients.jedis.Jedis;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Checks that clusters written by older releases start with all their data.
 *
 * <p>{@code killed-under-load.zip} is a three-node cluster in storage format 2. The five keys {@code city1} to
 * {@code city5} were written, {@code city5} was deleted and {@code city1} was appended to. It also has 200 keys with
 * the prefix {@code old:}. All nodes were killed after a workload had written 35 keys with the prefix {@code load:}.
 * Each {@code release-*} resource directory has a README that describes its files.
 */
final class OldReleaseDataIT {
    private static final String APPEND_REQUEST_ID = "19a2b3c4d5e-7c1e9a0b12345678-1";

    /** Ends the keys that have an absolute expiry time, whose remaining TTL depends on the date. */
    private static final String ABSOLUTE_SUFFIX = ":absolute";

    private static final Path DA4996AD_DIR =
            Path.of("src/test/resources/release-da4996ad").toAbsolutePath();
    private static final ObjectMapper JSON = new ObjectMapper();

    @TempDir
    Path temp;

    @AutoClose
    private final Socket portReservation = new Socket();

    private KvctlRunner kvctl;

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    @Test
    void format2ClusterKilledUnderLoadRecoversItsData() throws Exception {
        unzipHome("/format2/killed-under-load.zip");
        startCluster();
        assertThat(kvctl.run("get", "city1").assertSuccess().out()).isEqualTo("Delhi1!");
        kvctl.run("append", "city1", "!", "--request-id", APPEND_REQUEST_ID).assertSuccess();
        assertThat(kvctl.run("get", "city1").assertSuccess().out())
                .as("a retried write takes effect once, even across an upgrade")
                .isEqualTo("Delhi1!");
        kvctl.run("get", "city5").assertExitCode(3);
        assertThat(kvctl.run("scan", "old:", "--count").assertSuccess().out().strip())
                .endsWith("200");
        assertThat(kvctl.run("scan", "load:", "--count").assertSuccess().out().strip())
                .endsWith("35");
    }

    @Test
    void clusterFromBeforeTransactionsKeepsItsValuesAndVersions() throws Exception {
        Path home = unzipHome("/release-28bc628d/home.zip");
        startCluster();
        assertKeysMatchListing(home.resolve("keys.ndjson"));

        for (String prefix : List.of("flushed", "logged")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run(
                        "restore",
                        Path.of("src/test/resources/release-28bc628d/keys.backup")
                                .toAbsolutePath()
                                .toString())
                .assertSuccess();
        assertKeysMatchListing(home.resolve("keys.ndjson"), "version");
    }

    @Test
    void flushedAndLoggedWritesKeepTheirValuesVersionsTtlsAndRequestIds() throws Exception {
        unzipHome("/release-da4996ad/home.zip");
        startCluster();
        await().atMost(Duration.ofSeconds(60))
                .until(() -> kvctl.run("get", "logged:expiring").code() == 3);
        assertKeysMatchListing(DA4996AD_DIR.resolve("keys.ndjson"));

        replayIdempotentWrites("flushed", "19a2b3c4d5e-7c1e9a0b12345678");
        replayIdempotentWrites("logged", "19a2b3c4d5f-7c1e9a0b12345678");
        assertKeysMatchListing(DA4996AD_DIR.resolve("keys.ndjson"));

        long version = keyVersionReportedBy("get", "logged:counter");
        assertThat(keyVersionReportedBy("incr", "logged:counter")).isGreaterThan(version);
        assertThat(kvctl.run("get", "logged:counter").assertSuccess().out()).isEqualTo("43");
    }

    @Test
    void backupAndCheckpointRestoreTheirValuesAndTtls() throws Exception {
        unzipHome("/release-da4996ad/home.zip");
        startCluster();

        kvctl.run("checkpoint", "restore", "flushed", "--yes", "--wait", "120s").assertSuccess();
        assertKeysMatchListing(DA4996AD_DIR.resolve("checkpoint-keys.ndjson"), "version");

        kvctl.run("delete", "--prefix", "flushed", "--yes").assertSuccess();
        kvctl.run("delete", "--prefix", "{flushed}", "--yes").assertSuccess();
        kvctl.run("restore", DA4996AD_DIR.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(DA4996AD_DIR.resolve("keys.ndjson"), "version");
    }

    @Test
    void ringClusterWithBatchedPutsKeepsItsKeysThroughJoinRestartAndRestore() throws Exception {
        Path home = unzipHome("/release-34b1ab06/home.zip");
        // Move the node to a free port with a topology file, because --base-port implies the balanced placement.
        String topology = Files.readString(home.resolve("clusters/demo/topology.yaml"))
                .replace("21001", Integer.toString(kvctl.basePort()));
        Path topologyFile = Files.writeString(temp.resolve("topology.yaml"), topology);
        startCluster("-f", topologyFile.toString());
        Path listing = home.resolve("keys.ndjson");
        assertKeysMatchListing(listing);
        assertConfigurationMatches(home.resolve("configuration.json"));

        kvctl.run("join", "g4", "n1", "--wait").assertSuccess();
        assertConfigurationMatches(home.resolve("configuration-after-join.json"));
        kvctl.run("restart", "n1", "--wait", "120s").assertSuccess();
        assertKeysMatchListing(listing);

        for (String key : List.of("{flushed}:document", "{logged}:document")) {
            String document = kvctl.run("get", key).assertSuccess().out();
            kvctl.run("append", key, "!").assertSuccess();
            kvctl.run("put", key + ":new", "x").assertSuccess();
            assertThat(kvctl.run("get", key).assertSuccess().out()).isEqualTo(document + "!");
        }

        for (String prefix : List.of("flushed", "logged", "{")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void tablesOfOwnTreeWriterAndCleanerKeepTheirKeysThroughRewriteRestartAndRestore() throws Exception {
        Path home = unzipHome("/release-6df877c9/home.zip");
        Path listing = home.resolve("keys.ndjson");
        startCluster();
        assertKeysMatchListing(listing);

        // The restart flushes these changes, which rewrites the tree nodes above them.
        for (String key : List.of("{cleaned}:document:new", "{flushed}:byte:new")) {
            kvctl.run("put", key, "x").assertSuccess();
        }
        kvctl.run("restart", "n1", "--wait", "120s").assertSuccess();
        kvctl.run("delete", "{cleaned}:document:new", "{flushed}:byte:new").assertSuccess();
        assertKeysMatchListing(listing);

        for (String prefix : List.of("cleaned", "flushed", "logged", "{")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void sessionsAndIdempotencyKeysDeduplicateRetriesThroughJoinAndRestart() throws Exception {
        Path home = unzipHome("/release-059082ca/home.zip");
        Path listing = home.resolve("keys.ndjson");
        startCluster();
        assertKeysMatchListing(listing);
        assertRetriesChangeNothing(listing);

        // The new group receives every shard, with its sessions.
        kvctl.run("-e", "join g3 n1 --wait", "-e", "leave g1 g2 --wait --yes").assertSuccess();
        kvctl.run("restart", "n1", "--wait", "120s").assertSuccess();
        assertRetriesChangeNothing(listing);
        assertIncrementReturns("key=flushed:orders&request-id=order-51", 51);

        for (String prefix : List.of("flushed", "logged", "{")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void clusterWithZonesKeepsMovedReplicaAndAdmitsReplacedNodes() throws Exception {
        Path home = unzipHome("/release-5ef4c032/home.zip");
        reservePort(41004); // The added node n4 keeps its port.
        startClusterOnFreePorts(home);
        Path listing = home.resolve("keys.ndjson");
        assertKeysMatchListing(listing);
        assertConfigurationMatches(home.resolve("configuration.json"));

        // A node with an empty disk must be admitted by peers whose data the older release wrote.
        kvctl.run("node", "replace", "n3", "--yes", "--wait", "120s").assertSuccess();
        kvctl.run("wait", "healthy").assertSuccess();
        kvctl.run("cluster", "verify").assertSuccess();

        for (String prefix : List.of("before", "after")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void clusterWithDeletedReplicaKeepsItsKeysAndLifetimeId() throws Exception {
        Path home = unzipHome("/release-e324afd5/home.zip");
        startClusterOnFreePorts(home);
        Path listing = home.resolve("keys.ndjson");
        assertKeysMatchListing(listing);
        assertConfigurationMatches(home.resolve("configuration.json"));

        String hint = Files.readString(home.resolve("watch.txt"));
        assertThat(kvctl.run("watch", "--prefix", "after", "--for", "2s")
                        .assertSuccess()
                        .err())
                .as("the lifetime id at the end of the position")
                .contains(hint.substring(hint.lastIndexOf('.')).strip());

        for (String prefix : List.of("before", "after")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void clusterWithCancelledMigrationKeepsItsKeysAndFinishesTheNextOne() throws Exception {
        Path home = unzipHome("/release-dd0a4565/home.zip");
        startClusterOnFreePorts(home);
        Path listing = home.resolve("keys.ndjson");
        assertKeysMatchListing(listing);
        assertConfigurationMatches(home.resolve("configuration.json"));

        kvctl.run("-e", "migrate resume", "-e", "wait migrated", "-e", "move 0 g2 --wait")
                .assertSuccess();
        assertKeysMatchListing(listing);

        for (String prefix : List.of("before", "after")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void clusterWithCompactedLogsKeepsItsKeys() throws Exception {
        Path home = unzipHome("/release-a79a1d0e/home.zip");
        startClusterOnFreePorts(home);
        Path listing = home.resolve("keys.ndjson");
        assertKeysMatchListing(listing);
        assertConfigurationMatches(home.resolve("configuration.json"));

        for (String prefix : List.of("before", "after")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void writesOfAllProtocolsSurviveInTheDataTheCheckpointAndTheBackup() throws Exception {
        Path home = unzipHome("/release-746c5c7b/home.zip");
        startClusterOnFreePorts(home);
        Path listing = home.resolve("keys.ndjson");
        assertConfigurationMatches(home.resolve("configuration.json"));
        replayIdempotentWrites("flushed", "19a2b3c4d5e-7c1e9a0b12345678");
        replayIdempotentWrites("logged", "19a2b3c4d5f-7c1e9a0b12345678");
        assertKeysMatchListing(listing);

        kvctl.run("checkpoint", "restore", "flushed", "--yes", "--wait", "120s").assertSuccess();
        assertKeysMatchListing(home.resolve("checkpoint-keys.ndjson"), "version");

        for (String prefix : List.of("flushed", "{")) {
            kvctl.run("delete", "--prefix", prefix, "--yes").assertSuccess();
        }
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertKeysMatchListing(listing, "version");
    }

    @Test
    void absoluteExpiryTimesAndRestoredSessionsSurviveInTheDataAndTheBackup() throws Exception {
        Path home = unzipHome("/release-756e77117/home.zip");
        startClusterOnFreePorts(home);
        assertConfigurationMatches(home.resolve("configuration.json"));
        assertAbsoluteTimesAndSessionsAreKept(home.resolve("keys.ndjson"));

        kvctl.run("cluster", "down", "--purge", "--yes").assertSuccess();
        startCluster("-f", temp.resolve("topology.yaml").toString(), "--name", "demo");
        kvctl.run("restore", home.resolve("keys.backup").toString()).assertSuccess();
        assertAbsoluteTimesAndSessionsAreKept(home.resolve("keys.ndjson"), "version");
    }

    private void assertAbsoluteTimesAndSessionsAreKept(Path listing, String... ignoredFields) throws Exception {
        replayIdempotentWrites("flushed", "19a2b3c4d5e-7c1e9a0b12345678");
        replayIdempotentWrites("logged", "19a2b3c4d5f-7c1e9a0b12345678");
        assertKeysMatchListing(listing, ignoredFields);
        try (Jedis redis = new Jedis("127.0.0.1", kvctl.basePort(), 60_000)) {
            assertThat(List.of("flushed", "{flushed}", "logged", "{logged}"))
                    .allMatch(prefix -> redis.expireTime(prefix + ABSOLUTE_SUFFIX) == 4_000_000_000L);
        }
    }

    /** Starts a cluster that was created with the base port 41001, and changes only its ports. */
    private void startClusterOnFreePorts(Path home) throws Exception {
        String topology = Pattern.compile("port: 4100(\\d)")
                .matcher(Files.readString(home.resolve("clusters/demo/topology.yaml")))
                .replaceAll(port -> "port: " + (kvctl.basePort() + Integer.parseInt(port.group(1)) - 1));
        Path file = Files.writeString(temp.resolve("topology.yaml"), topology);
        // The cluster was created in another directory, so the file needs its name to take it over.
        startCluster("-f", file.toString(), "--name", "demo");
    }

    /**
     * Waits until an ephemeral port is free, and keeps the outgoing connections of all processes from taking it. A node
     * can still listen on the port, because this socket does not.
     */
    private void reservePort(int port) throws IOException {
        portReservation.setReuseAddress(true);
        await().atMost(Duration.ofMinutes(3))
                .ignoreException(BindException.class)
                .untilAsserted(() -> portReservation.bind(new InetSocketAddress(port)));
    }

    /** Repeats every write of release 059082ca that has a request id or an idempotency key. */
    private void assertRetriesChangeNothing(Path listing) throws Exception {
        replayIdempotentWrites("flushed", "19a2b3c4d5e-7c1e9a0b12345678");
        replayIdempotentWrites("logged", "19a2b3c4d5f-7c1e9a0b12345678");
        for (int order = 1; order <= 50; order++) {
            assertIncrementReturns("key=flushed:orders&request-id=order-" + order, order);
            assertIncrementReturns("key=logged:orders&request-id=order-" + order, order);
        }
        assertKeysMatchListing(listing);
    }

    /** Unzips a home directory, creates the runner for it and returns its path. */
    private Path unzipHome(String resource) throws IOException {
        Path home = temp.resolve("home");
        kvctl = new KvctlRunner(home);
        unzipResource(resource, home);
        return home;
    }

    private void startCluster(String... args) throws Exception {
        kvctl.startCluster(args);
        kvctl.run("wait", "healthy").assertSuccess();
    }

    /** Compares the groups and their shards with the output of {@code query} in the older release. */
    private void assertConfigurationMatches(Path expected) throws Exception {
        JsonNode actual =
                JSON.readTree(kvctl.run("query", "-o", "json").assertSuccess().out());
        JsonNode released = JSON.readTree(expected.toFile());
        for (String field : List.of("group", "nodes", "shards", "vnodes", "pinned_shards")) {
            assertThat(actual.findValues(field)).as(field).isEqualTo(released.findValues(field));
        }
    }

    /** Repeats the writes that have a request id. Each must report its original result. */
    private void replayIdempotentWrites(String prefix, String session) throws Exception {
        String script = """
                incr PREFIX:counter 2 --request-id SESSION-1
                append PREFIX:appended once --request-id SESSION-2
                txn if {PREFIX}:lock absent then put {PREFIX}:lock owner --ttl 3000d incr {PREFIX}:balance 90 --request-id SESSION-3
                """.replace("PREFIX", prefix).replace("SESSION", session);
        Path file = Files.writeString(temp.resolve("repeat.kv"), script);
        assertThat(kvctl.run("-f", file.toString()).assertSuccess().out()).startsWith("42\n");
        assertIncrementReturns("key=" + prefix + ":http-counter&by=7&request-id=order-1", 7);
    }

    private void assertIncrementReturns(String query, int expectedSum) {
        URI incr = URI.create("http://127.0.0.1:" + kvctl.basePort() + "/incr?" + query);
        await().atMost(Duration.ofSeconds(60))
                .pollDelay(Duration.ZERO)
                .ignoreExceptionsInstanceOf(IOException.class)
                .untilAsserted(() -> {
                    try (InputStream sum = incr.toURL().openStream()) {
                        assertThat(sum).hasContent(Integer.toString(expectedSum));
                    }
                });
    }

    /**
     * Compares all keys with a listing that the older release produced. TTLs only count down while a node runs, so the
     * current date does not matter.
     */
    private void assertKeysMatchListing(Path listing, String... ignoredFields) throws Exception {
        List<String> expected = Files.readAllLines(listing);
        List<String> actual =
                kvctl.run("scan", "-o", "ndjson").assertSuccess().out().lines().toList();
        assertThat(normalizeRows(actual, ignoredFields))
                .containsExactlyElementsOf(normalizeRows(expected, ignoredFields));
    }

    /**
     * Parses JSON rows and keeps only their key, value, version and TTL (rounded to hours), so that listings can be
     * compared.
     */
    private static List<JsonNode> normalizeRows(List<String> rows, String... ignoredFields) throws IOException {
        List<JsonNode> normalized = new ArrayList<>();
        for (String line : rows) {
            ObjectNode row = (ObjectNode) JSON.readTree(line);
            boolean isAbsolute = row.path("key").asString("").endsWith(ABSOLUTE_SUFFIX);
            long ttlHours = isAbsolute ? -1 : Math.round(row.path("ttl_ms").asDouble() / 3_600_000);
            row.retain("key", "key_base64", "value", "value_base64", "version").remove(List.of(ignoredFields));
            normalized.add(row.put("ttl_hours", ttlHours));
        }
        return normalized;
    }

    private long keyVersionReportedBy(String command, String key) throws Exception {
        return JSON.readTree(
                        kvctl.run(command, key, "-o", "json").assertSuccess().out())
                .get("version")
                .asLong();
    }

    static void unzipResource(String name, Path to) throws IOException {
        try (InputStream in = OldReleaseDataIT.class.getResourceAsStream(name);
                ZipInputStream zip = new ZipInputStream(in)) {
            for (ZipEntry each = zip.getNextEntry(); each != null; each = zip.getNextEntry()) {
                Path file = to.resolve(each.getName());
                Files.createDirectories(each.isDirectory() ? file : file.getParent());
                if (!each.isDirectory()) {
                    Files.copy(zip, file);
                }
            }
        }
    }
}
