package kvctl.cluster.local;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import kvctl.cluster.local.NodeRun.State;
import kvctl.node.topology.KeyVersionFloor;
import kvctl.node.topology.Topology;
import kvctl.text.UserException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests saving and restoring checkpoints at the file level, without running any node. */
final class CheckpointTest {
    private static final Topology TOPOLOGY = Topology.defaults("demo", 2, 1, 7101);
    private static final List<String> NODES = List.of("n1", "n2");

    @TempDir
    Path home;

    private ClusterDir dir;

    @BeforeEach
    void createCluster() throws IOException {
        dir = ClusterDir.of(home, "demo");
        StoredTopology.write(dir, TOPOLOGY);
        dir.write(StoredTopology.toEndpoints(TOPOLOGY, 1));
        writeNodeFiles("then");
        Files.writeString(Files.createDirectories(dir.logDir("n1")).resolve("node.log"), "1");
    }

    private void writeNodeFiles(String content) throws IOException {
        for (String node : NODES) {
            Path env = Files.createDirectories(dir.dataDir(node).resolve("env"));
            Files.writeString(env.resolve("0.xd"), content + " " + node);
            Files.writeString(dir.nodeDir(node).resolve("origin"), content);
        }
    }

    private Checkpoint saveCheckpoint(String name) throws IOException {
        Checkpoint checkpoint = Checkpoint.forName(dir, name);
        try (CheckpointStagingDir staging = new CheckpointStagingDir(dir, () -> {})) {
            staging.copyNodeFiles(NODES);
            staging.commitAsCheckpoint(
                    checkpoint,
                    TOPOLOGY,
                    new CheckpointManifest(
                            1, staging.sizeBytes(), Launch.PLAIN, Map.of("n1", State.RUNNING), Map.of(), List.of()));
        }
        return checkpoint;
    }

    private void assertNodeFilesContain(String content) throws IOException {
        for (String node : NODES) {
            assertThat(dir.dataDir(node).resolve("env").resolve("0.xd")).hasContent(content + " " + node);
            assertThat(dir.nodeDir(node).resolve("origin")).hasContent(content);
        }
    }

    @Test
    void restoreReplacesNodeDataButKeepsLogFiles() throws IOException {
        Checkpoint checkpoint = saveCheckpoint("a");
        writeNodeFiles("now");
        Files.writeString(dir.dataDir("n2").resolve("later"), "");
        Files.writeString(dir.logDir("n1").resolve("node.log"), "12");
        for (int round = 0; round < 2; round++) {
            try (CheckpointRestore restore = new CheckpointRestore(checkpoint, TOPOLOGY, () -> {})) {
                assertNodeFilesContain("now");
                restore.commit();
            }
            assertNodeFilesContain("then");
            assertThat(dir.dataDir("n2").resolve("later")).doesNotExist();
            assertThat(dir.logDir("n1").resolve("node.log")).hasContent("12");
            assertThat(dir.restoredMs()).isPositive();
            writeNodeFiles("now");
        }
        assertThat(Checkpoint.listAll(dir)).containsExactly(checkpoint);
        checkpoint.delete();
        assertThat(Checkpoint.listAll(dir)).isEmpty();
    }

    @Test
    void eachRestoreRaisesMinKeyVersionEvenIfClockWasSetBack() throws IOException {
        Checkpoint checkpoint = saveCheckpoint("a");
        long previous = 1L << 51;
        Files.writeString(KeyVersionFloor.filePath(dir.dataDir("n2")), previous + "\n");
        for (int round = 0; round < 2; round++) {
            try (CheckpointRestore restore = new CheckpointRestore(checkpoint, TOPOLOGY, () -> {})) {
                restore.commit();
            }
            long floor = KeyVersionFloor.read(dir.dataDir("n1"));
            assertThat(floor).isGreaterThan(previous).isEqualTo(KeyVersionFloor.read(dir.dataDir("n2")));
            previous = floor;
        }
    }

    /** Simulates a crash between each pair of steps of a {@link CheckpointRestore}. */
    @Test
    void interruptedRestoreIsCompletedByNextCommand() throws IOException {
        Path incoming = dir.root().resolve("restoring");
        Path nodes = dir.root().resolve("nodes");
        for (int steps = 0; steps <= 3; steps++) {
            writeNodeFiles("then");
            Checkpoint checkpoint = saveCheckpoint("at-" + steps);
            writeNodeFiles("now");
            CheckpointStagingDir staging = new CheckpointStagingDir(dir, () -> {});
            staging.fillFromCheckpoint(checkpoint, TOPOLOGY);
            assertThat(CheckpointRestore.completePending(dir))
                    .as("the restore is not committed yet")
                    .isEmpty();
            assertNodeFilesContain("now");
            staging.moveTo(incoming);
            Files.writeString(incoming.resolve("checkpoint"), checkpoint.name());
            if (steps > 0) {
                Files.move(
                        dir.logDir("n1"),
                        incoming.resolve("nodes").resolve("n1").resolve("log"));
            }
            if (steps > 1) {
                Files.move(nodes, incoming.resolve("old"));
            }
            if (steps > 2) {
                Files.move(incoming.resolve("nodes"), nodes);
            }
            assertThat(CheckpointRestore.completePending(dir)).contains(checkpoint.name());
            assertNodeFilesContain("then");
            assertThat(dir.logDir("n1").resolve("node.log")).hasContent("1");
            assertThat(incoming).doesNotExist();
            assertThat(CheckpointRestore.completePending(dir)).isEmpty();
        }
    }

    @Test
    void partialCheckpointIsIgnoredAndDoesNotBlockNextSave() throws IOException {
        new CheckpointStagingDir(dir, () -> {}).copyNodeFiles(NODES);
        assertThat(Checkpoint.listAll(dir)).isEmpty();
        assertThat(Checkpoint.stagingPath(dir)).exists();
        assertThat(saveCheckpoint("a").topology()).isEqualTo(TOPOLOGY);
        assertThat(Checkpoint.stagingPath(dir)).doesNotExist();
    }

    @Test
    void secondCopyOfNodeFilesPicksUpChangesSinceFirst() throws IOException {
        Path env = dir.dataDir("n1").resolve("env");
        Path large = env.resolve("large");
        byte[] content = new byte[3 << 20];
        Arrays.fill(content, 1 << 20, 2 << 20, (byte) 7);
        Files.write(large, content);
        Files.setLastModifiedTime(large, FileTime.fromMillis(1_000_000));
        Checkpoint checkpoint = Checkpoint.forName(dir, "a");
        try (CheckpointStagingDir staging = new CheckpointStagingDir(dir, () -> {})) {
            staging.copyNodeFiles(NODES);
            assertThat(staging.sizeBytes()).as("holes use no disk space").isBetween(1L << 20, (1L << 20) + 1_000);
            Files.delete(env.resolve("0.xd"));
            Files.writeString(env.resolve("1.xd"), "new");
            try (RandomAccessFile file = new RandomAccessFile(large.toFile(), "rw")) {
                file.seek(5);
                file.write(9);
            }
            content[5] = 9;
            staging.copyNodeFiles(NODES);
            staging.commitAsCheckpoint(
                    checkpoint, TOPOLOGY, new CheckpointManifest(1, 1, Launch.PLAIN, Map.of(), Map.of(), List.of()));
        }
        Path copy = checkpoint
                .directory()
                .resolve("nodes")
                .resolve("n1")
                .resolve("data")
                .resolve("env");
        assertThat(copy.resolve("large")).hasBinaryContent(content);
        assertThat(copy.resolve("1.xd")).hasContent("new");
        assertThat(copy.resolve("0.xd")).doesNotExist();
    }

    @Test
    void missingOrCorruptCheckpointIsNamedInError() throws IOException {
        Checkpoint checkpoint = saveCheckpoint("a");
        assertThatThrownBy(() -> Checkpoint.requireExisting(dir, "b"))
                .isInstanceOf(UserException.class)
                .hasMessage("Cluster 'demo' has no checkpoint 'b', only a.");
        assertThatThrownBy(() -> Checkpoint.forName(dir, "../a")).isInstanceOf(UserException.class);
        Path file = Checkpoint.manifestFile(checkpoint.directory());
        Files.write(file, "format=1".getBytes(UTF_8));
        assertThat(checkpoint.manifest().savedMs())
                .as("the backup copy is used")
                .isEqualTo(1);
        Files.write(file, new byte[0]);
        Files.write(MirroredFile.backupPath(file), new byte[0]);
        assertThatThrownBy(checkpoint::manifest).hasMessageContaining("Checkpoint 'a' is corrupt");
    }
}
