package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.protocol.Placement;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that a node refuses to start if its data is missing or was created with an incompatible topology. */
final class BootstrapRecordTest {
    private static final Topology TOPOLOGY = Topology.defaults("demo", 3, 2, 7101);

    @TempDir
    Path home;

    private Path data;

    @BeforeEach
    void simulatePreviousRun() throws IOException {
        data = home.resolve("n1").resolve("data");
        Files.createDirectories(data);
        new BootstrapRecord(data, TOPOLOGY).verifyDataMatchesTopology("n1");
        Files.createFile(data.resolve("promises"));
        new BootstrapRecord(data, TOPOLOGY).persist();
        new BootstrapRecord(data, TOPOLOGY).verifyDataMatchesTopology("n1");
    }

    @Test
    void D11_emptiedDataDirectoryIsNotTreatedAsNewNode() throws IOException {
        Files.delete(data.resolve("promises"));
        assertThatThrownBy(() -> new BootstrapRecord(data, TOPOLOGY).verifyDataMatchesTopology("n1"))
                .isInstanceOf(NodeException.class)
                .hasMessageContaining("the record of the votes of n1 is missing: " + data.resolve("promises"))
                .hasMessageContaining("'kvctl node replace n1' makes the node copy all data")
                .hasMessageContaining("delete " + data + " and " + data.resolveSibling("origin"));
        Files.delete(data.resolveSibling("origin"));
        assertThatCode(() -> new BootstrapRecord(data, TOPOLOGY).verifyDataMatchesTopology("n1"))
                .doesNotThrowAnyException();
    }

    @Test
    void firstStartEndsOnceTheNodeHasData() throws IOException {
        Path marker = Files.createFile(NodeFiles.firstStartMarker(data));
        new BootstrapRecord(data, TOPOLOGY).persist();
        assertThat(marker).doesNotExist();
    }

    /** In a container, /data is a volume, so a file next to it would be lost or could not be written. */
    @Test
    void nothingIsWrittenToFileSystemRoot() {
        assertThat(NodeFiles.resolveMetadataFile(Path.of("/data"), "log")).isEqualTo(Path.of("/data/log"));
        assertThat(NodeFiles.resolveMetadataFile(Path.of("/./data"), "log")).isEqualTo(Path.of("/./data/log"));
        assertThat(NodeFiles.resolveMetadataFile(Path.of("/kvctl/data"), "log")).isEqualTo(Path.of("/kvctl/log"));
        assertThat(NodeFiles.resolveMetadataFile(Path.of("/kvctl"), "log")).isEqualTo(Path.of("/kvctl/log"));
    }

    @Test
    void M11_changedPlacementIsRejected() throws IOException {
        BootstrapRecord ring = new BootstrapRecord(data, TOPOLOGY.withPlacement(new Placement(8)));
        assertThatThrownBy(() -> ring.verifyDataMatchesTopology("n1"))
                .hasMessageContaining("now: placement ring with 8 vnodes");
        ring.persist();
        assertThatThrownBy(() -> new BootstrapRecord(data, TOPOLOGY).verifyDataMatchesTopology("n1"))
                .hasMessageContaining("now: placement balanced");
    }

    @Test
    void M11_changedGroupsOrShardsAreRejected() {
        assertThatThrownBy(() -> new BootstrapRecord(data, Topology.defaults("demo", 5, 1, 7101))
                        .verifyDataMatchesTopology("n1"))
                .isInstanceOf(NodeException.class)
                .hasMessageContaining("was created with other nodes, groups, shards or storage");
        Topology moreShards = new Topology(
                "demo", 32, TOPOLOGY.nodes(), TOPOLOGY.controller(), TOPOLOGY.groups(), TOPOLOGY.service());
        assertThatThrownBy(() -> new BootstrapRecord(data, moreShards).verifyDataMatchesTopology("n1"))
                .hasMessageContaining("now: shards 32");
        Topology otherController =
                new Topology("demo", 16, TOPOLOGY.nodes(), List.of(1), TOPOLOGY.groups(), TOPOLOGY.service());
        assertThatThrownBy(() -> new BootstrapRecord(data, otherController).verifyDataMatchesTopology("n1"))
                .hasMessageContaining("now: controller [1]");
    }

    /**
     * Starting with in-memory storage must be rejected, because it would record that the node never had any data on
     * disk.
     */
    @Test
    void M11_switchFromDiskToMemoryStorageIsRejected() throws IOException {
        Topology inMemory = Topology.parse("t", """
                cluster: demo
                storage: memory
                nodes: { n1: { port: 1 }, n2: { port: 2 }, n3: { port: 3 } }
                groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
                """);
        assertThatThrownBy(() -> new BootstrapRecord(data, inMemory).verifyDataMatchesTopology("n1"))
                .hasMessageContaining("now: storage memory");
        Path origin = data.resolveSibling("origin");
        List<String> lines = Files.readAllLines(origin);
        Files.write(origin, lines.subList(0, lines.size() - 2));
        Files.createDirectory(data.resolve("env"));
        assertThatThrownBy(() -> new BootstrapRecord(data, inMemory).verifyDataMatchesTopology("n1"))
                .hasMessageContaining("now: storage memory");
    }

    @Test
    void recordInOlderFormatIsAcceptedAndUpgraded() throws IOException {
        Path origin = data.resolveSibling("origin");
        List<String> lines = Files.readAllLines(origin);
        Files.write(origin, lines.subList(0, lines.size() - 2));
        new BootstrapRecord(data, TOPOLOGY).verifyDataMatchesTopology("n1");
        new BootstrapRecord(data, TOPOLOGY).persist();
        assertThat(Files.readAllLines(origin)).isEqualTo(lines);
    }

    /** A removed node keeps its entry in the topology, even if a node that is added later has the same name. */
    @Test
    void M11_namesOfRemovedNodesCanBeReused() throws IOException {
        Topology first = Topology.parse(
                "t", "cluster: demo\nnodes: { db.1: {}, db.2: {}, db.3: {} }\ngroups: { g: [db.1, db.2, db.3] }\n");
        Path otherData = data.resolveSibling("other").resolve("data");
        Files.createDirectories(otherData);
        Files.createFile(otherData.resolve("promises"));
        new BootstrapRecord(otherData, first).persist();
        Topology removed = first.removing(1);
        Topology readded = removed.adding(4, "db.1", "127.0.0.1", 7104);
        for (Topology each : List.of(removed, readded, Topology.parse("t", readded.toYaml()))) {
            assertThatCode(() -> new BootstrapRecord(otherData, each).verifyDataMatchesTopology("db.2"))
                    .doesNotThrowAnyException();
        }
        assertThat(readded.present()).extracting(Topology.Node::name).containsExactly("db.2", "db.3", "db.1");
    }

    @Test
    void M11_changedPortsAreAccepted() {
        assertThatCode(() -> new BootstrapRecord(data, Topology.defaults("demo", 3, 2, 9_101))
                        .verifyDataMatchesTopology("n1"))
                .doesNotThrowAnyException();
    }

    /**
     * Syncing a parent directory can fail, as it does for the root directory on macOS. A path through /proc reproduces
     * that.
     */
    @Test
    void failureToSyncParentDirectoryIsIgnored() throws IOException {
        Path pathViaProc = Path.of("/proc/self/root" + Files.createDirectories(home.resolve("n2/data")));
        assumeTrue(Files.isDirectory(pathViaProc));
        new BootstrapRecord(pathViaProc, TOPOLOGY).persist();
        assertThat(home.resolve("n2/origin")).isNotEmptyFile();
    }

    @Test
    void orderOfMembersMayChange() {
        Topology reordered = new Topology(
                "demo", TOPOLOGY.shards(), TOPOLOGY.nodes(), List.of(3, 1, 2), TOPOLOGY.groups(), TOPOLOGY.service());
        assertThatCode(() -> new BootstrapRecord(data, reordered).verifyDataMatchesTopology("n1"))
                .doesNotThrowAnyException();
    }
}
