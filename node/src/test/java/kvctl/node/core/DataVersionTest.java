package kvctl.node.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.UnaryOperator;
import kvctl.node.Node;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the record of the version that a node's data needs. */
final class DataVersionTest {
    private static void storeVersion(Storage storage, int version) {
        storage.nodeMetadata()
                .put(
                        DataVersion.METADATA_KEY,
                        ByteBuffer.allocate(Integer.BYTES).putInt(version).array());
    }

    @Test
    void dataOfAnEarlierReleaseGetsTheOldestSupportedVersionAtStartup() {
        SingleNodeFixture node = new SingleNodeFixture(1, UnaryOperator.identity());
        storeVersion(node.storage(), 7);
        node.crashAndRestart();

        assertThat(node.storage().nodeMetadata().get(DataVersion.METADATA_KEY))
                .containsExactly(0, 0, 0, Hello.OLDEST_VERSION);
    }

    @Test
    void nodeRefusesNewerDataAndNamesTheBuildThatWroteIt(@TempDir Path data) throws Exception {
        StorageIdentity identity = new StorageIdentity("test", "n1", 1);
        try (Storage storage = Storage.open(data, identity, StorageConfig.DEFAULT)) {
            storeVersion(storage, Hello.VERSION);
            DataVersion.checkReadable(storage.nodeMetadata(), "n1");
            storeVersion(storage, Hello.VERSION + 1);
        }
        Files.writeString(data.resolve("build"), "9.0.0+12345678\n");
        Topology topology = Topology.parse("t", "cluster: test\nnodes: 1");

        // The second attempt shows that the first has released the directory and kept the name of the build.
        for (int attempt = 0; attempt < 2; attempt++) {
            assertThatThrownBy(() ->
                            Node.start(topology, "n1", data, failure -> {}).stop())
                    .hasMessageContainingAll("start the node with the newer release", "9.0.0+12345678");
        }
    }
}
