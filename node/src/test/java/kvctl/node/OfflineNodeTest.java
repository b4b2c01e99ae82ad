package kvctl.node;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.kv.command.WriteCommand;
import kvctl.node.topology.Topology;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.raft.Entry;
import kvctl.raft.HardState;
import kvctl.raft.RaftStore.RaftStateUpdate;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the replicas on the disks of a cluster apply one log. The disks have log entries, and empty tables. */
final class OfflineNodeTest {
    private static final Topology TOPOLOGY = Topology.parse("lab.yaml", "{ nodes: 3, groups: 1, shards: 1 }");
    private static final int GROUP = 1;

    @TempDir
    private Path temp;

    private int nodeCount;

    private static Entry append(long index, long term, String text) {
        Request.WriteId id = new Request.WriteId(term, 1, index, 1);
        Request.Write write = new Request.Append(id, new byte[] {'k'}, text.getBytes(ISO_8859_1));
        return Entry.ofCommand(index, term, WriteCommand.encode(write, 0));
    }

    /** Writes the log of the next node, with a batch for each entry. */
    private Path writeDisk(Entry... entries) {
        Topology.Node node = TOPOLOGY.node(++nodeCount);
        Path dir = temp.resolve(node.name());
        StorageIdentity identity = new StorageIdentity(TOPOLOGY.cluster(), node.name(), node.id());
        try (Storage storage = Storage.open(dir, identity, StorageConfig.DEFAULT)) {
            storage.loadRaftState(GROUP);
            for (Entry entry : entries) {
                storage.save(List.of(
                        new RaftStateUpdate(GROUP, new HardState(entry.term(), 1), null, List.of(entry), null)));
            }
        }
        return dir;
    }

    private static void invert(Path dir, String text, int mask) throws IOException {
        Path file = dir.resolve("journal/0");
        byte[] content = Files.readAllBytes(file);
        content[new String(content, ISO_8859_1).indexOf(text)] ^= (byte) mask;
        Files.write(file, content);
    }

    private List<OfflineNode> applyLogs() {
        List<OfflineNode> nodes = new ArrayList<>();
        for (Topology.Node node : TOPOLOGY.nodes().subList(0, nodeCount)) {
            nodes.add(new OfflineNode(TOPOLOGY, node, temp.resolve(node.name())));
        }
        OfflineNode.applyLogs(nodes, () -> {});
        return nodes;
    }

    /** Returns the value of the key in each of a node's replicas that has the shard. */
    private static List<String> readValues(OfflineNode node) {
        return node.replicas().stream()
                .filter(replica -> !replica.shards().isEmpty())
                .map(replica ->
                        node.openKeys(GROUP, replica.lastEntry().index(), 0).next())
                .map(Response.Row::value)
                .map(value -> new String(value, ISO_8859_1))
                .toList();
    }

    @Test
    void disksFillEachOthersGaps() throws IOException {
        Entry[] entries = {append(1, 1, "one,"), append(2, 1, "two,"), append(3, 1, "three,"), append(4, 1, "four")};
        invert(writeDisk(entries), "two,", 0xff);
        invert(writeDisk(entries), "three,", 0xff);

        assertThat(applyLogs()).allSatisfy(node -> {
            assertThat(readValues(node)).containsExactly("one,two,three,four");
            assertThat(node.damage()).contains("a log has a gap");
        });
    }

    @Test
    void replacedEntriesAreNotAppliedAndAreNoDamage() {
        writeDisk(append(1, 1, "one,"), append(2, 1, "replaced,"), append(3, 1, "replaced,"));
        writeDisk(append(1, 1, "one,"), append(2, 2, "two"));

        assertThat(applyLogs()).allSatisfy(node -> {
            assertThat(readValues(node)).containsExactly("one,two");
            assertThat(node.damage()).isEmpty();
        });
    }

    @Test
    void correctedEntryOfAnotherDiskMakesAReplicaUnverified() throws IOException {
        writeDisk(append(1, 1, "one,"));
        invert(writeDisk(append(1, 1, "one,"), append(2, 1, "two,"), append(3, 1, "three")), "two,", 1);

        OfflineNode lagging = applyLogs().getFirst();

        assertThat(readValues(lagging)).containsExactly("one,two,three");
        assertThat(lagging.isVerified(GROUP)).isFalse();
    }

    @Test
    void laggingReplicaKeepsAShardThatTheOthersHaveDeleted() {
        writeDisk(append(1, 1, "last copy"));
        writeDisk(
                append(1, 1, "last copy"),
                Entry.ofCommand(2, 1, MigrationCommand.encodeCopyCommand(0, 2, GROUP + 1)),
                Entry.ofCommand(3, 1, MigrationCommand.encodeFreezeCommand(0, 2)),
                Entry.ofCommand(4, 1, MigrationCommand.encodeDropCommand(0, 2)));

        assertThat(applyLogs())
                .extracting(OfflineNodeTest::readValues)
                .containsExactly(List.of("last copy"), List.of());
    }
}
