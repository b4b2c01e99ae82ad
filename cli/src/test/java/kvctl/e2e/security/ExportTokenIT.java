package kvctl.e2e.security;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.e2e.KvctlRunner;
import kvctl.protocol.Limits;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests {@code export} with the read token, which must open a snapshot of a shard that changes. */
final class ExportTokenIT {
    private static final int KEYS = Limits.MAX_PAGE_ROWS + 1;

    @Test
    void readTokenExportsLargeShardWhileItChanges(@TempDir Path temp) throws Exception {
        KvctlRunner owner = new KvctlRunner(temp.resolve("owner"));
        ClusterDir.writeAtomically(
                temp.resolve("tokens/admin.token"), "admin".repeat(8).getBytes(UTF_8));
        ClusterDir.writeAtomically(
                temp.resolve("tokens/read.token"), "read".repeat(8).getBytes(UTF_8));
        Path topology =
                Files.writeString(temp.resolve("t.yaml"), "nodes: 1\ntokens: tokens\nbase_port: " + owner.basePort());
        Path keys = Files.write(
                temp.resolve("keys"),
                IntStream.range(0, KEYS).mapToObj(i -> "{a}" + i + " 1").toList());
        KvctlRunner reader = new KvctlRunner(temp.resolve("reader"));
        String[] export = {
            "-c", "127.0.0.1:" + owner.basePort(), "--token-file", temp + "/tokens/read.token", "export", "--no-header"
        };
        AtomicBoolean isFinished = new AtomicBoolean();
        try (KvClient writer = KvctlRunner.newClient(owner.basePort())) {
            owner.startCluster("-f", topology.toString());
            owner.run("import", keys.toString()).assertSuccess();
            assertThat(reader.run(export).assertSuccess().out().lines()).hasSize(KEYS);

            CompletableFuture<Void> writes = CompletableFuture.runAsync(() -> {
                while (!isFinished.get()) {
                    writer.incr("{a}0", 1);
                }
            });
            for (int i = 0; i < 10; i++) {
                assertThat(reader.run(export).assertSuccess().out().lines()).hasSize(KEYS);
            }
            isFinished.set(true);
            writes.join();
        } finally {
            isFinished.set(true);
            owner.cleanUp();
        }
    }
}
