package kvctl.node;

import static kvctl.node.TestCluster.utf8Bytes;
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
import kvctl.protocol.SavedSessions;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests paginated reads from a point-in-time snapshot of a shard while the nodes keep processing writes. */
@Timeout(600)
@Tag("ci")
class ShardSnapshotReadTest {
    private static final int KEY_COUNT = 1500;
    private static final int SHARD = 3;
    private static final byte[] EMPTY_KEY = new byte[0];

    @TempDir
    Path directory;

    private TestCluster cluster;
    private KvClient client;

    @BeforeEach
    void start() throws IOException {
        cluster = TestCluster.ofThreeNodes(directory, TestCluster.STABLE_LEADER_SETTINGS)
                .startAll();
        client = cluster.createClient(20_000);
        writeAllKeys("before");
    }

    @AfterEach
    void stop() {
        client.close();
        cluster.close();
        assertThat(cluster.fatalErrors).isEmpty();
    }

    /** Sets all test keys to the given value. The keys share a hash tag, so they are all in one shard. */
    private void writeAllKeys(String value) {
        List<java.util.concurrent.CompletableFuture<Result>> all = new ArrayList<>();
        for (int i = 0; i < KEY_COUNT; i++) {
            all.add(client.putAsync(utf8Bytes("{" + hashTagOfShard() + "}" + i), padded(value)));
        }
        all.forEach(client::await);
    }

    /** Returns a value that is long enough for the keys to need two pages. */
    private static byte[] padded(String value) {
        return Arrays.copyOf(utf8Bytes(value), 1000);
    }

    private static String hashTagOfShard() {
        int tag = 0;
        while (kvctl.protocol.Shards.forKey(utf8Bytes("" + tag), 8) != SHARD) {
            tag++;
        }
        return "" + tag;
    }

    private Result readPage(int nodeId, long viewId, byte[] from) {
        return client.await(client.admin().snapshotPageAsync(SHARD, nodeId, viewId, from));
    }

    private static byte[] nextStartKey(Response.ViewPage page) {
        byte[] last = page.page().rows().get(page.page().rows().size() - 1).key();
        return Arrays.copyOf(last, last.length + 1);
    }

    @Test
    void snapshotPagesStayConsistentAcrossWritesAndLeaderChange() {
        Result first = readPage(0, 0, EMPTY_KEY);
        Response.ViewPage firstPage = (Response.ViewPage) first.response();
        assertThat(firstPage.page().more()).isTrue();
        writeAllKeys("after");
        int groupId = firstPage.page().groupId();
        int other = 1 + first.nodeId() % 3;
        client.await(client.admin().transferLeadershipAsync(groupId, other));
        writeAllKeys("later");
        Response.ViewPage lastPage =
                (Response.ViewPage) readPage(first.nodeId(), firstPage.viewId(), nextStartKey(firstPage))
                        .response();
        assertThat(firstPage.page().rows().size() + lastPage.page().rows().size())
                .isEqualTo(KEY_COUNT);
        assertThat(lastPage.page().rows())
                .allSatisfy(row -> assertThat(row.value()).isEqualTo(padded("before")));
        assertThat(lastPage.page().more()).isFalse();
        KvException closedError = catchThrowableOfType(
                KvException.class, () -> readPage(first.nodeId(), firstPage.viewId(), nextStartKey(firstPage)));
        assertThat(closedError.code()).isEqualTo(KvException.Code.CONFLICT);
    }

    @Test
    void snapshotOnEveryReplicaIncludesAcknowledgedWrites() {
        writeAllKeys("after");
        for (int nodeId = 1; nodeId <= 3; nodeId++) {
            Response.ViewPage page =
                    (Response.ViewPage) readPage(nodeId, 0, EMPTY_KEY).response();
            assertThat(page.page().rows())
                    .allSatisfy(row -> assertThat(row.value()).isEqualTo(padded("after")));
        }
    }

    @Test
    void A1_numberOfOpenSnapshotsIsLimited() {
        int leader = readPage(0, 0, EMPTY_KEY).nodeId();
        for (int i = 1; i < 8; i++) {
            readPage(leader, 0, EMPTY_KEY);
        }
        KvException limitError = catchThrowableOfType(KvException.class, () -> readPage(leader, 0, EMPTY_KEY));
        assertThat(limitError.code()).isEqualTo(KvException.Code.BUSY);
    }

    @Test
    void backupClosesAnotherReadersSnapshotButNotThatOfABackup() {
        List<Response.ViewPage> others = new ArrayList<>();
        List<Response.ViewPage> backups = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            others.add((Response.ViewPage) readPage(1, 0, EMPTY_KEY).response());
        }
        for (int i = 0; i < 8; i++) {
            backups.add(openForBackup());
        }

        assertThat(catchThrowableOfType(KvException.class, this::openForBackup).code())
                .isEqualTo(KvException.Code.BUSY);
        backups.forEach(page -> readPage(1, page.viewId(), nextStartKey(page)));
        KvException closed = catchThrowableOfType(
                KvException.class, () -> readPage(1, others.getFirst().viewId(), EMPTY_KEY));
        assertThat(closed.code()).isEqualTo(KvException.Code.CONFLICT);
    }

    private Response.ViewPage openForBackup() {
        Result first = client.await(client.admin().sessionPageAsync(SHARD, 1, 0, SavedSessions.Id.ZERO));
        return ((Response.SessionPage) first.response()).keys();
    }
}
