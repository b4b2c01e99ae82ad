package kvctl.node;

import static kvctl.Rounds.FULL;
import static kvctl.node.TestCluster.bytes;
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
import kvctl.storage.StorageException;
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
class DamagedFilesTest {
    private static final Freshness HERE = new Freshness(Freshness.Level.LINEARIZABLE, true, 0, 0);
    private static final int VALUE_BYTES = 600_000;

    private enum Damage {
        FIRST_BYTE,
        MIDDLE_BYTE,
        LAST_BYTE,
        HALF,
        EMPTY,
        DELETED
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
        cluster = TestCluster.ofThree(directory, TestCluster.CALM).startAll();
        client = cluster.client(20_000);
        data = cluster.dataDirectory(3);
        put(3);
        awaitWhole();
        cluster.stop(3);
        wipe(data);
        cluster.start(3);
        put(9);
        awaitWhole();
        assertThat(data.resolve("founded")).as("the cluster began before it").doesNotExist();
    }

    @AfterEach
    void stop() {
        client.close();
        cluster.close();
    }

    private void put(int count) {
        SplittableRandom random = new SplittableRandom(values.size());
        for (int i = 0; i < count; i++) {
            byte[] value = new byte[VALUE_BYTES];
            random.nextBytes(value);
            client.put(bytes("k" + values.size()), value);
            values.put("k" + values.size(), value);
        }
    }

    /** Waits until all replicas on node 3 have caught up with their leaders and can vote. */
    private void awaitWhole() {
        await().atMost(Duration.ofSeconds(30))
                .ignoreExceptions()
                .untilAsserted(() -> assertThat(cluster.status(3).replicas())
                        .hasSize(3)
                        .allMatch(replica -> replica.role().matches("leader|follower")
                                && replica.leaderId() != 0
                                && replica.lastApplied() == replica.lastLogIndex()));
    }

    private static void wipe(Path top) throws IOException {
        try (Stream<Path> files = Files.walk(top)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        }
    }

    /** Node 3 is started alone, so no other node can tell it what state it has lost. */
    @Test
    void D4_D5_D11_noDamagedFileMakesANodeForgetAndNotKnowIt() throws Exception {
        List<NodeStatus.Replica> before = cluster.status(3).replicas();
        cluster.close();
        List<Path> files;
        try (Stream<Path> all = Files.walk(data)) {
            files = all.filter(Files::isRegularFile)
                    .map(data::relativize)
                    .sorted()
                    .toList();
        }
        List<String> wrong = new ArrayList<>();
        for (int i = 0; i < files.size(); i++) {
            for (Damage damage : Damage.values()) {
                if (FULL || damage.ordinal() % 3 == i % 3) {
                    Path copy = directory.resolve("copy-" + i + damage);
                    new ProcessBuilder("cp", "-a", data.toString(), copy.toString())
                            .start()
                            .waitFor();
                    damage(copy.resolve(files.get(i)), damage);
                    String found = startAlone(copy, files.get(i).getName(0).toString(), before);
                    String line = "%-20s %-12s %s".formatted(files.get(i), damage, found.replace(copy + "", "DATA"));
                    System.out.println(line);
                    if (found.startsWith("WRONG")) {
                        wrong.add(line);
                    }
                    wipe(copy);
                }
            }
        }
        assertThat(wrong).isEmpty();
        Files.delete(data.resolve("map"));
        Files.delete(data.resolve("map.copy"));
        assertThat(startAlone(data, "map", before)).startsWith("refused: ").contains("'kvctl node replace n3'");
    }

    private static void damage(Path file, Damage damage) throws IOException {
        if (damage == Damage.DELETED) {
            Files.delete(file);
            return;
        }
        try (RandomAccessFile each = new RandomAccessFile(file.toFile(), "rw")) {
            switch (damage) {
                case HALF -> each.setLength(each.length() / 2);
                case EMPTY -> each.setLength(0);
                case FIRST_BYTE -> flip(each, 0);
                case MIDDLE_BYTE -> flip(each, used(file) / 2);
                default -> flip(each, Math.max(1, used(file)) - 1);
            }
        }
    }

    private static void flip(RandomAccessFile file, long at) throws IOException {
        file.seek(at);
        int old = file.read();
        file.seek(at);
        file.write(old ^ 1);
    }

    /** Returns the length of the file without its trailing zero bytes. */
    private static int used(Path file) throws IOException {
        byte[] all = Files.readAllBytes(file);
        int end = all.length;
        while (end > 0 && all[end - 1] == 0) {
            end--;
        }
        return end;
    }

    private String startAlone(Path copy, String file, List<NodeStatus.Replica> before) throws Exception {
        ConcurrentLinkedQueue<Throwable> fatal = new ConcurrentLinkedQueue<>();
        Node node;
        try {
            node = Node.start(cluster.topology, "n3", copy, fatal::add);
        } catch (StorageException | NodeException e) {
            return isHelpful(e, file) ? "refused: " + e.getMessage() : "WRONG, refused: " + e.getMessage();
        }
        try {
            Map<Integer, NodeStatus.Replica> now = new TreeMap<>();
            cluster.status(3).replicas().forEach(replica -> now.put(replica.groupId(), replica));
            List<String> roles = new ArrayList<>();
            for (NodeStatus.Replica old : before) {
                NodeStatus.Replica replica = now.get(old.groupId());
                boolean holds = replica != null
                        && (replica.role().equals("forgetful")
                                || replica.term() >= old.term() && replica.lastLogIndex() >= old.lastLogIndex());
                if (!holds) {
                    return "WRONG, " + old + " is now " + replica;
                }
                roles.add(replica.role().equals("forgetful") ? "forgetful" : "whole");
            }
            return "starts: " + String.join(", ", roles);
        } finally {
            node.stop(TestCluster.STOP_MS);
        }
    }

    /**
     * Returns true if the error message is a single line that names the file, or its directory, and a repair command.
     */
    private static boolean isHelpful(Throwable e, String file) {
        // The dot in the pattern does not match a line feed, so the message must be a single line.
        return e.getMessage().contains(file) && e.getMessage().matches(".*'kvctl (cluster repair|node replace) n3'.*");
    }

    @Tag("long")
    @Test
    void D5_D11_aDamagedNodeIsMendedAsItSaysWhileTheOthersGoOn() throws Exception {
        Path env = data.resolve("env");
        mend("cluster repair", Damage.FIRST_BYTE, oldest(env));
        mend("", Damage.EMPTY, data.resolve("journal/0"));
        mend("", Damage.MIDDLE_BYTE, data.resolve("map"), data.resolve("peers"), data.resolve("origin"));
        mend("node replace", Damage.EMPTY, data.resolve("promises"));
        assertThat(cluster.fatal).isEmpty();

        cluster.stop(3);
        cluster.start(3);
        awaitWhole();
        try (Stream<Path> files = Files.list(env)) {
            // Corrupt parts of the table files that the node has not read since it started.
            for (Path file :
                    files.filter(each -> each.toString().endsWith(".xd")).toList()) {
                try (RandomAccessFile each = new RandomAccessFile(file.toFile(), "rw")) {
                    for (int at = 1_000; at < used(file); at += 60_000) {
                        flip(each, at);
                    }
                }
            }
        }
        try (RawClient asking = RawClient.to(cluster.node(3))) {
            for (String key : values.keySet()) {
                asking.ask(new Request.ReadAs(new Request.Get(bytes(key)), HERE), 5_000);
            }
            await().atMost(Duration.ofSeconds(30)).until(() -> !cluster.fatal.isEmpty());
        }
        assertThat(cluster.fatal).singleElement().matches(e -> isHelpful(e, ".xd is damaged near byte "));
        values.forEach((key, value) ->
                assertThat(client.get(bytes(key)).value()).as(key).isEqualTo(value));
    }

    /** Returns the oldest table file, which the node reads first on every startup. */
    private static Path oldest(Path env) throws IOException {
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
    private void mend(String command, Damage damage, Path... files) throws Exception {
        cluster.stop(3);
        put(1);
        for (Path file : files) {
            damage(file, damage);
        }
        String said = "";
        try {
            cluster.start(3);
        } catch (StorageException | NodeException e) {
            said = e.getMessage();
            if (command.equals("cluster repair")) {
                Files.move(data.resolve("env"), directory.resolve("damaged"));
            } else {
                wipe(data);
            }
            cluster.start(3);
        }
        assertThat(said).as("%s %s", files[0], damage).contains(command);
        assertThat(said.isEmpty()).as(said).isEqualTo(command.isEmpty());
        awaitWhole();
        try (RawClient asking = RawClient.to(cluster.node(3))) {
            for (Map.Entry<String, byte[]> each : values.entrySet()) {
                Request read = new Request.ReadAs(new Request.Get(bytes(each.getKey())), HERE);
                Response answer = await().atMost(
                                Duration.ofSeconds(30)) // On a busy machine, a leader election may be in progress.
                        .until(() -> asking.call(read), found -> !isTooOld(found));
                assertThat(answer).as("%s after %s", each.getKey(), files[0]).isInstanceOf(Response.Value.class);
                assertThat(((Response.Value) answer).value()).isEqualTo(each.getValue());
            }
        }
    }

    private static boolean isTooOld(Response answer) {
        return answer instanceof Response.Refused refused && refused.code() == Response.Code.TOO_OLD;
    }
}
