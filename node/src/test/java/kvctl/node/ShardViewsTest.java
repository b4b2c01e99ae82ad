package kvctl.node;

import static kvctl.node.TestCluster.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.protocol.Response;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests paginated reads from a point-in-time snapshot of a shard while the nodes keep processing writes. */
@Timeout(600)
class ShardViewsTest {
    private static final int KEYS = 1500;
    private static final int SHARD = 3;
    private static final byte[] NOTHING = new byte[0];

    @TempDir
    Path directory;

    private TestCluster cluster;
    private KvClient client;

    @BeforeEach
    void start() throws IOException {
        cluster = TestCluster.ofThree(directory, TestCluster.CALM).startAll();
        client = cluster.client(20_000);
        write("before");
    }

    @AfterEach
    void stop() {
        client.close();
        cluster.close();
        assertThat(cluster.fatal).isEmpty();
    }

    /** Sets all test keys to the given value. The keys share a hash tag, so they are all in one shard. */
    private void write(String value) {
        List<java.util.concurrent.CompletableFuture<Result>> all = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            all.add(client.putAsync(bytes("{" + tagOfShard() + "}" + i), bytes(value)));
        }
        all.forEach(client::await);
    }

    private static String tagOfShard() {
        int tag = 0;
        while (kvctl.protocol.Shards.forKey(bytes("" + tag), 8) != SHARD) {
            tag++;
        }
        return "" + tag;
    }

    private Result page(int nodeId, long viewId, byte[] from) {
        return client.await(client.viewAsync(SHARD, nodeId, viewId, from));
    }

    private static byte[] behind(Response.ViewPage page) {
        byte[] last = page.page().rows().get(page.page().rows().size() - 1).key();
        return Arrays.copyOf(last, last.length + 1);
    }

    @Test
    void pagesFitTogetherWhileTheShardIsWrittenAndItsLeaderChanges() {
        Result first = page(0, 0, NOTHING);
        Response.ViewPage begin = (Response.ViewPage) first.response();
        assertThat(begin.page().more()).isTrue();
        write("after");
        int groupId = begin.page().groupId();
        int other = 1 + first.nodeId() % 3;
        client.await(client.transferAsync(groupId, other));
        write("later");
        Response.ViewPage end = (Response.ViewPage)
                page(first.nodeId(), begin.viewId(), behind(begin)).response();
        assertThat(begin.page().rows().size() + end.page().rows().size()).isEqualTo(KEYS);
        assertThat(end.page().rows()).allSatisfy(row -> assertThat(row.value()).isEqualTo(bytes("before")));
        assertThat(end.page().more()).isFalse();
        KvException gone =
                catchThrowableOfType(KvException.class, () -> page(first.nodeId(), begin.viewId(), behind(begin)));
        assertThat(gone.code()).isEqualTo(KvException.Code.CONFLICT);
    }

    @Test
    void eachReplicaShowsWhatWasAcknowledgedBefore() {
        write("after");
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            Response.ViewPage page =
                    (Response.ViewPage) page(nodeId, 0, NOTHING).response();
            assertThat(page.page().rows())
                    .allSatisfy(row -> assertThat(row.value()).isEqualTo(bytes("after")));
        }
    }

    @Test
    void A1_aNodeKeepsFewMoments() {
        int leader = page(0, 0, NOTHING).nodeId();
        for (int i = 1; i < 8; i++) {
            page(leader, 0, NOTHING);
        }
        KvException full = catchThrowableOfType(KvException.class, () -> page(leader, 0, NOTHING));
        assertThat(full.code()).isEqualTo(KvException.Code.BUSY);
    }
}
