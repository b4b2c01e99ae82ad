package kvctl.node.kv;

import static kvctl.node.kv.KvBox.SHARDS;
import static kvctl.node.kv.KvBox.bytes;
import static kvctl.node.kv.KvBox.delete;
import static kvctl.node.kv.KvBox.put;
import static kvctl.node.kv.KvBox.shardOf;
import static kvctl.node.kv.KvBox.tag;
import static kvctl.node.kv.KvBox.unchanged;
import static kvctl.node.kv.KvBox.written;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.ShardChunk;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;

/** Tests restoring rows from a backup, and the point-in-time shard views from which backups are read. */
class RestoreTest {
    private static final int SHARD = shardOf("{a}");

    private final KvBox box = new KvBox();

    private static Response.Row row(String key, String value, long version) {
        return new Response.Row(bytes(key), bytes(value), version);
    }

    private static byte[] restore(Request.Tag tag, long version, Response.Row... rows) {
        return RestoreCommand.encode(new Request.Restore(tag, SHARD, version, List.of(rows)), SHARDS, 0);
    }

    private long version(String key) {
        return ((Response.Value) box.get(key)).version();
    }

    @Test
    void restoredKeysGetNewVersionsAndLaterWritesGetHigherOnes() {
        assertThat(box.applyOne(restore(tag(1, 1), 50))).isEqualTo(written(50, 0, 1));
        assertThat(box.applyOne(restore(tag(1, 2), 50, row("{a}1", "x", 7), row("{a}2", "", 50))))
                .isEqualTo(written(52, 2, 2));
        assertThat(box.text("{a}1")).isEqualTo("x");
        assertThat(version("{a}1")).isEqualTo(51);
        assertThat(version("{a}2")).isEqualTo(52);
        assertThat(box.machine().keys(SHARD)).isEqualTo(2);
        assertThat(box.machine().bytes(SHARD)).isEqualTo(9);
        assertThat(box.applyOne(put(tag(2, 1), "{a}3", "new"))).isEqualTo(written(53, 3, 3));
        box.restart();
        assertThat(version("{a}1")).isEqualTo(51);
    }

    @Test
    void T6_aWatchFromBeforeARestoreFailsAndALaterOneSeesTheRestoredKeys() {
        Request.Watch watch = new Request.Watch(SHARD, KeyEvent.Scope.PREFIX, new byte[0], 0, 0);
        box.apply(put(tag(2, 1), "{a}1", "mine"));
        box.applyOne(restore(tag(1, 1), 50));
        box.applyOne(restore(tag(1, 2), 50, row("{a}1", "old", 7), row("{a}2", "old", 8)));
        assertThat(((Response.Refused) box.machine().events(watch, 1)).code()).isEqualTo(Response.Code.CONFLICT);
        assertThat(((Response.Events) box.machine().events(watch, 50)).events())
                .extracting(event -> event.version() + " " + KvBox.string(event.key()))
                .containsExactly("51 {a}2");
    }

    @Test
    void whatWasWrittenSinceStays() {
        box.apply(put(tag(2, 1), "{a}1", "mine"));
        assertThat(box.applyOne(restore(tag(1, 1), 50))).isEqualTo(unchanged(1, 50, 2));
        assertThat(box.applyOne(restore(tag(1, 2), 50, row("{a}1", "old", 7), row("{a}2", "old", 8))))
                .isEqualTo(written(51, 1, 3));
        assertThat(box.text("{a}1")).isEqualTo("mine");
        assertThat(box.text("{a}2")).isEqualTo("old");
    }

    @Test
    void E1_aRepeatDoesNotBringBackWhatWasDeletedSince() {
        byte[] rows = restore(tag(1, 1), 50, row("{a}1", "x", 7));
        Response first = box.applyOne(rows);
        box.apply(delete(tag(2, 1), "{a}1"));
        assertThat(box.applyOne(rows)).isEqualTo(first);
        assertThat(box.text("{a}1")).isNull();
    }

    @Test
    void G6_whatIsRestoredIntoAShardOnItsWayGoesAlong() {
        KvBox target = new KvBox(2, KvMachine.SESSIONS_PER_SHARD, new TreeSet<>());
        box.apply(put(tag(2, 1), "{a}1", "before"));
        box.applyOne(KvMachine.copy(SHARD, 2, 2));
        ShardChunk chunk = box.machine().chunk(SHARD, 2, new byte[0], 1 << 20);
        target.applyOne(KvMachine.install(chunk, KvBox.GROUP));
        box.applyOne(restore(tag(1, 1), 50, row("{a}2", "restored", 7)));
        box.applyOne(KvMachine.freeze(SHARD, 2));
        target.applyOne(KvMachine.install(box.machine().chunk(SHARD, 2, chunk.after(), 1 << 20), KvBox.GROUP));
        assertThat(target.text("{a}1")).isEqualTo("before");
        assertThat(target.text("{a}2")).isEqualTo("restored");
        assertThat(target.machine().version(SHARD)).isEqualTo(51);
    }

    @Test
    void whatCanNotBeInTheShardIsRefusedBeforeItIsInTheLog() {
        for (Response.Row wrong : Arrays.asList(
                row("{b}", "of another shard", 1),
                row("{a}", "too new", 51),
                row("{a}", "without a version", 0),
                row("", "without a key", 1),
                row("{a}", "x".repeat(Limits.MAX_VALUE_BYTES + 1), 1))) {
            assertThatThrownBy(() -> restore(tag(1, 1), 50, wrong))
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageStartingWith("Shard " + SHARD + " can't be restored: ");
        }
        Response.Row large = row("{a}1", "x".repeat(3 << 20), 1);
        assertThatThrownBy(() -> restore(tag(1, 1), 50, large, large)).hasMessageContaining("the limit is");
        assertThat(restore(tag(1, 1), 50, row("{a}1", "x".repeat(Limits.MAX_VALUE_BYTES), 1)))
                .hasSizeGreaterThan(Limits.MAX_VALUE_BYTES);
    }

    @Test
    void aViewShowsTheShardAsItWasWhateverIsWrittenSince() {
        for (int i = 0; i < 10; i++) {
            box.apply(put(tag(1, i + 1), "{a}" + i, "before"));
        }
        try (ShardView view = box.machine().view(SHARD)) {
            for (int i = 0; i < 10; i++) {
                box.apply(put(tag(2, 2 * i + 1), "{a}" + i, "after"), put(tag(2, 2 * i + 2), "{a}new" + i, "after"));
                box.maintain();
            }
            box.apply(delete(tag(3, 1), "{a}3"));
            Response.Page page = view.read(new byte[0]);
            assertThat(page.shardVersion()).isEqualTo(10);
            assertThat(page.more()).isFalse();
            assertThat(page.rows())
                    .hasSize(10)
                    .allSatisfy(row -> assertThat(KvBox.string(row.value())).isEqualTo("before"));
            assertThat(view.read(bytes("{a}5")).rows()).hasSize(5);
        }
        box.applyOne(KvMachine.copy(SHARD, 2, 2));
        box.applyOne(KvMachine.freeze(SHARD, 2));
        assertThat(box.machine().view(SHARD)).as("served no more").isNull();
    }
}
