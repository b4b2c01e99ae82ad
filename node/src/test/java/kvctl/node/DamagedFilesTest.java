package kvctl.node;

import static kvctl.TestSet.IS_SOAK;
import static kvctl.node.TestCluster.utf8Bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.protocol.Freshness;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.storage.common.StorageException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests that corrupting or deleting any single file of a stopped node never causes undetected data loss. The node must
 * either still have its hard state and log, or know that it has lost them, or fail with a one-line error that names the
 * corrupt file and the command that repairs it (HAZARDS D4, D5, D11).
 */
@Timeout(600)
@Tag("ci")
class DamagedFilesTest {
    private static final Freshness LOCAL_LINEARIZABLE = new Freshness(Freshness.Level.LINEARIZABLE, true, 0, 0);
    private static final int VALUE_BYTES = 600_000;

    private enum CorruptionType {
        FIRST_BYTE,
        MIDDLE_BYTE,
        LAST_BYTE,
        HALF,
        EMPTY,
        DELETED,
        ZEROED
    }

    @TempDir
    Path directory;

    private final Map<String, byte[]> values = new TreeMap<>();
    private TestCluster cluster;
    private KvClient client;
    private Path data;

    /**
     * Starts a cluster and wipes node 3 once, so that each group identifies its replica on that node by a replica id.
     */
    @BeforeEach
    void start() throws Exception {
        cluster = TestCluster.ofThreeNodes(directory, TestCluster.STABLE_LEADER_SETTINGS)
                .startAll();
        client = cluster.createClient(20_000);
        data = cluster.dataDirectory(3);
        putRandomValues(3);
        awaitNode3CaughtUp();
        cluster.stop(3);
        deleteRecursively(data);
        cluster.start(3);
        putRandomValues(9);
        awaitNode3CaughtUp();
        assertThat(data.resolve("founded"))
                .as("the cluster was bootstrapped before this disk existed")
                .doesNotExist();
    }

    @AfterEach
    void stop() {
        client.close();
        cluster.close();
    }

    private void putRandomValues(int count) {
        SplittableRandom random = new SplittableRandom(values.size());
        for (int i = 0; i < count; i++) {
            byte[] value = new byte[VALUE_BYTES];
            random.nextBytes(value);
            client.put(utf8Bytes("k" + values.size()), value);
            values.put("k" + values.size(), value);
        }
    }

    /** Waits until all replicas on node 3 have caught up with their leaders and can vote. */
    private void awaitNode3CaughtUp() {
        await().atMost(Duration.ofSeconds(30))
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(cluster.status(3).replicas())
                        .hasSize(3)
                        .allMatch(replica -> replica.role().matches("leader|follower")
                                && replica.leaderId() != 0
                                && replica.lastApplied() == replica.lastLogIndex()));
    }

    private static void deleteRecursively(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    /** Node 3 is started alone, so no other node can tell it what state it has lost. */
    @Test
    void D4_D5_D11_corruptFileNeverCausesUndetectedStateLoss() throws Exception {
        List<NodeStatus.Replica> before = cluster.status(3).replicas();
        cluster.close();
        List<Path> files;
        try (Stream<Path> all = Files.walk(data)) {
            files = all.filter(Files::isRegularFile)
                    .map(data::relativize)
                    // One spare file represents all of them, because they are interchangeable.
                    .filter(file -> !file.toString().matches("reserve-[1-9]"))
                    .sorted()
                    .toList();
        }
        List<String> results = new ArrayList<>();
        for (int i = 0; i < files.size(); i++) {
            for (CorruptionType corruption : CorruptionType.values()) {
                for (boolean isStale : List.of(false, true)) {
                    if (IS_SOAK || (corruption.ordinal() + (isStale ? 3 : 0)) % 6 == i % 6) {
                        results.add(damageCopyAndStart(files.get(i), corruption, isStale, before));
                    }
                }
            }
        }
        results.forEach(System.out::println);
        assertThat(results).noneMatch(result -> result.contains("WRONG"));
        Files.delete(data.resolve("map"));
        Files.delete(data.resolve("map.copy"));
        assertThat(startAloneAndDescribeResult(data, "map", before))
                .startsWith("refused: ")
                .contains("'kvctl node replace n3'");
    }

    /**
     * Starts node 3 on a damaged copy of its data, and describes the result.
     *
     * @param isStale whether the files that are written without a sync also lose their content. The mark is kept if the
     *     WAL is damaged: {@code FileDamageTest} covers that combination, because it can observe the mark's syncs.
     */
    private String damageCopyAndStart(
            Path file, CorruptionType corruption, boolean isStale, List<NodeStatus.Replica> before) throws Exception {
        Path copy = Files.createTempDirectory(directory, "copy");
        new ProcessBuilder("cp", "-a", data + "/.", copy.toString()).start().waitFor();
        for (String name : List.of("mark", "lock", "build", "last-backup")) {
            if (isStale && !(name.equals("mark") && file.startsWith("journal"))) {
                Files.write(copy.resolve(name), new byte[0]);
            }
        }
        corrupt(copy.resolve(file), corruption);
        String result = startAloneAndDescribeResult(copy, file.getName(0).toString(), before);
        deleteRecursively(copy);
        return "%-20s %-12s %-8s %s"
                .formatted(file, corruption, isStale ? "stale" : "current", result.replace(copy + "", "DATA"));
    }

    private static void corrupt(Path file, CorruptionType corruption) throws IOException {
        if (corruption == CorruptionType.DELETED) {
            Files.delete(file);
            return;
        }
        try (RandomAccessFile each = new RandomAccessFile(file.toFile(), "rw")) {
            switch (corruption) {
                case HALF -> each.setLength(each.length() / 2);
                case EMPTY -> each.setLength(0);
                case ZEROED -> each.write(new byte[(int) each.length()]);
                case FIRST_BYTE -> flipBit(each, 0);
                case MIDDLE_BYTE -> flipBit(each, lengthWithoutTrailingZeros(file) / 2);
                default -> flipBit(each, Math.max(1, lengthWithoutTrailingZeros(file)) - 1);
            }
        }
    }

    private static void flipBit(RandomAccessFile file, long offset) throws IOException {
        file.seek(offset);
        int old = file.read();
        file.seek(offset);
        file.write(old ^ 1);
    }

    /** Returns the length of the file without its trailing zero bytes. */
    private static int lengthWithoutTrailingZeros(Path file) throws IOException {
        byte[] all = Files.readAllBytes(file);
        int end = all.length;
        while (end > 0 && all[end - 1] == 0) {
            end--;
        }
        return end;
    }

    private String startAloneAndDescribeResult(Path copy, String file, List<NodeStatus.Replica> before)
            throws Exception {
        ConcurrentLinkedQueue<Throwable> fatal = new ConcurrentLinkedQueue<>();
        Node node;
        try {
            node = Node.start(cluster.topology, "n3", copy, fatal::add);
        } catch (StorageException | NodeException e) {
            return isActionableError(e, file) ? "refused: " + e.getMessage() : "WRONG, refused: " + e.getMessage();
        }
        try {
            Map<Integer, NodeStatus.Replica> now = new TreeMap<>();
            cluster.status(3).replicas().forEach(replica -> now.put(replica.groupId(), replica));
            List<String> roles = new ArrayList<>();
            for (NodeStatus.Replica old : before) {
                NodeStatus.Replica replica = now.get(old.groupId());
                boolean isSafe = replica != null
                        && (replica.role().equals("forgetful")
                                || replica.term() >= old.term() && replica.lastLogIndex() >= old.lastLogIndex());
                if (!isSafe) {
                    return "WRONG, " + old + " is now " + replica;
                }
                roles.add(replica.role().equals("forgetful") ? "forgetful" : "whole");
            }
            return "starts: " + String.join(", ", roles);
        } finally {
            node.stop(TestCluster.STOP_TIMEOUT_MS);
        }
    }

    /**
     * Returns true if the error message is a single line that names the file, or its directory, and a repair command.
     */
    private static boolean isActionableError(Throwable e, String file) {
        // The dot in the pattern does not match a line feed, so the message must be a single line.
        return e.getMessage().contains(file) && e.getMessage().matches(".*'kvctl (cluster repair|node replace) n3'.*");
    }

    @Tag("soak")
    @Test
    void D5_D11_suggestedRepairRestoresCorruptNodeInLiveCluster() throws Exception {
        Path env = data.resolve("env");
        corruptAndRepair("cluster repair", CorruptionType.FIRST_BYTE, oldestTableFile(env));
        corruptAndRepair("", CorruptionType.EMPTY, data.resolve("journal/0"));
        corruptAndRepair(
                "", CorruptionType.MIDDLE_BYTE, data.resolve("map"), data.resolve("peers"), data.resolve("origin"));
        corruptAndRepair("node replace", CorruptionType.EMPTY, data.resolve("promises"));
        assertThat(cluster.fatalErrors).isEmpty();

        cluster.stop(3);
        cluster.start(3);
        awaitNode3CaughtUp();
        try (Stream<Path> files = Files.list(env)) {
            // Corrupt parts of the table files that the node has not read since it started.
            for (Path file :
                    files.filter(each -> each.toString().endsWith(".xd")).toList()) {
                try (RandomAccessFile each = new RandomAccessFile(file.toFile(), "rw")) {
                    for (int offset = 1_000; offset < lengthWithoutTrailingZeros(file); offset += 60_000) {
                        flipBit(each, offset);
                    }
                }
            }
        }
        try (RawClient rawClient = RawClient.connect(cluster.node(3))) {
            for (String key : values.keySet()) {
                rawClient.sendRequest(new Request.ReadAs(new Request.Get(utf8Bytes(key)), LOCAL_LINEARIZABLE), 5_000);
            }
            await().atMost(Duration.ofSeconds(30)).until(() -> !cluster.fatalErrors.isEmpty());
        }
        assertThat(cluster.fatalErrors).singleElement().matches(e -> isActionableError(e, ".xd is corrupt near byte "));
        values.forEach((key, value) ->
                assertThat(client.get(utf8Bytes(key)).value()).as(key).isEqualTo(value));
    }

    /** Returns the oldest table file, which the node reads first on every startup. */
    private static Path oldestTableFile(Path env) throws IOException {
        try (Stream<Path> files = Files.list(env)) {
            return files.filter(file -> file.toString().endsWith(".xd"))
                    .min(Comparator.naturalOrder())
                    .orElseThrow();
        }
    }

    /**
     * Corrupts files of node 3, repairs the node as its error message instructs, and verifies that it serves all values
     * again.
     *
     * @param command the repair command that the error message must name, or an empty string if the node must start
     *     without a repair
     */
    private void corruptAndRepair(String command, CorruptionType corruption, Path... files) throws Exception {
        cluster.stop(3);
        putRandomValues(1);
        for (Path file : files) {
            corrupt(file, corruption);
        }
        String errorMessage = "";
        try {
            cluster.start(3);
        } catch (StorageException | NodeException e) {
            errorMessage = e.getMessage();
            if (command.equals("cluster repair")) {
                Files.move(data.resolve("env"), directory.resolve("damaged"));
            } else {
                deleteRecursively(data);
            }
            cluster.start(3);
        }
        assertThat(errorMessage).as("%s %s", files[0], corruption).contains(command);
        assertThat(errorMessage.isEmpty()).as(errorMessage).isEqualTo(command.isEmpty());
        awaitNode3CaughtUp();
        try (RawClient rawClient = RawClient.connect(cluster.node(3))) {
            for (Map.Entry<String, byte[]> each : values.entrySet()) {
                Request read = new Request.ReadAs(new Request.Get(utf8Bytes(each.getKey())), LOCAL_LINEARIZABLE);
                Response response = await().atMost(
                                Duration.ofSeconds(30)) // On a busy machine, a leader election may be in progress.
                        .until(() -> rawClient.call(read), found -> !isRejectedAsTooStale(found));
                assertThat(response).as("%s after %s", each.getKey(), files[0]).isInstanceOf(Response.Value.class);
                assertThat(((Response.Value) response).value()).isEqualTo(each.getValue());
            }
        }
    }

    private static boolean isRejectedAsTooStale(Response response) {
        return response instanceof Response.Refused refused && refused.code() == Response.Code.TOO_OLD;
    }
}
