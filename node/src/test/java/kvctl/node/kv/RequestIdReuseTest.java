package kvctl.node.kv;

import static kvctl.node.kv.KvBox.append;
import static kvctl.node.kv.KvBox.bytes;
import static kvctl.node.kv.KvBox.cas;
import static kvctl.node.kv.KvBox.command;
import static kvctl.node.kv.KvBox.delete;
import static kvctl.node.kv.KvBox.put;
import static kvctl.node.kv.KvBox.tag;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import kvctl.node.kv.command.DeduplicatedCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.UpgradeCommand;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.Test;

/** Verifies that a retry gets the original result, and that a different write with the same request id is rejected. */
class RequestIdReuseTest {
    private static final int SHARD = KvBox.shardOf("{a}");
    private static final byte[] KEY = bytes("{a}k");
    private static final Request.Tag ID = tag(1, 1);

    private final KvBox box = new KvBox();

    private static byte[] txn(Request.Tag id, long stampMs, Txn txn) {
        return new TxnCommand(SHARD, id, stampMs, txn).encode();
    }

    /** Returns writes that differ from each other in as little as one field. */
    private static List<byte[]> differentWrites(Request.Tag id, long stampMs) {
        Txn.Write put = Txn.Write.put(KEY, bytes("1"));
        return List.of(
                command(put(id, "{a}k", "1")),
                command(put(id, "{a}k", "2")),
                command(put(id, "{a}j", "1")),
                command(append(id, "{a}k", "1")),
                command(delete(id, "{a}k")),
                command(cas(id, "{a}k", 0, "1")),
                command(cas(id, "{a}k", 7, "1")),
                txn(id, stampMs, Txn.of(put)),
                txn(id, stampMs, Txn.of(Txn.Write.put(KEY, bytes("1"), 60_000))),
                txn(id, stampMs, Txn.when(Txn.Condition.absent(KEY)).then(put)),
                txn(id, stampMs, Txn.when(Txn.Condition.exists(KEY)).then(put)),
                txn(id, stampMs, Txn.of(Txn.Write.incr(KEY, 1))),
                txn(id, stampMs, Txn.of(Txn.Write.incr(KEY, 2))));
    }

    private static void assertRefused(Response response) {
        assertThat(response).isInstanceOfSatisfying(Response.Refused.class, refused -> {
            assertThat(refused.code()).isEqualTo(Response.Code.BAD_REQUEST);
            assertThat(refused.message()).contains("already used for another write");
        });
    }

    @Test
    void E14_onlyTheSameWriteGetsTheOriginalResult() {
        for (int first = 0; first < differentWrites(ID, 1).size(); first++) {
            for (Request.Tag id : List.of(tag(1, first + 1), Request.Tag.named(first, 0, 1000))) {
                Response original =
                        box.applyOne(UpgradeCommand.wrap(differentWrites(id, 1).get(first)));
                long version = box.machine().version(SHARD);
                List<byte[]> others = new ArrayList<>(differentWrites(id, 2));
                byte[] retry = others.remove(first);
                others.forEach(other -> assertRefused(box.applyOne(other)));
                assertThat(box.applyOne(retry)).isEqualTo(original);
                assertThat(box.machine().version(SHARD)).isEqualTo(version);
            }
        }
    }

    @Test
    void fingerprintsSurviveARestartASnapshotAndAShardMove() {
        for (int seq = 9; seq > 0; seq--) {
            // Write out of order, and write more results than a session's initial capacity.
            box.applyOne(UpgradeCommand.wrap(command(put(tag(1, seq), "{a}k", "" + seq))));
        }
        box.restart();
        KvBox follower = new KvBox();
        follower.installFrom(box, 1 << 20);
        KvBox target = new KvBox(2, KvMachine.SESSIONS_PER_SHARD, new TreeSet<>());
        follower.applyOne(KvMachine.copy(SHARD, 2, 2));
        follower.applyOne(KvMachine.freeze(SHARD, 2));
        target.applyOne(KvMachine.install(follower.machine().chunk(SHARD, 2, new byte[0], 1 << 20), KvBox.GROUP));

        for (KvBox replica : List.of(box, target)) {
            for (int seq = 1; seq <= 9; seq++) {
                assertRefused(replica.applyOne(put(tag(1, seq), "{a}k", "x")));
                Response retried = replica.applyOne(put(tag(1, seq), "{a}k", "" + seq));
                assertThat(((Response.Written) retried).version()).isEqualTo(10 - seq);
            }
            replica.applyOne(put(tag(2, 1), "{a}k", "y"));
            assertRefused(replica.applyOne(put(tag(2, 1), "{a}k", "z")));
        }
    }

    @Test
    void resultsFromBeforeTheUpgradeStillAnswerRetries() {
        int count = differentWrites(ID, 1).size();
        List<Response> originals = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            originals.add(box.applyOne(differentWrites(tag(1, i + 1), 1).get(i)));
        }
        box.applyOne(UpgradeCommand.wrap(command(put(tag(1, count + 1), "{a}k", "new"))));
        box.restart();
        for (int i = 0; i < count; i++) {
            assertThat(box.applyOne(differentWrites(tag(1, i + 1), 2).get(i))).isEqualTo(originals.get(i));
        }
        assertRefused(box.applyOne(txn(ID, 3, Txn.of(Txn.Write.incr(KEY, 5)))));
        assertRefused(box.applyOne(put(ID, "{a}k", "of another size")));
        assertRefused(box.applyOne(put(tag(1, count), "{a}k", "1")));
    }

    @Test
    void theLeaderDoesNotAcknowledgeAUsedRequestIdAlone() {
        assertThat(box.machine().isSure(put(ID, "{a}k", "1"), SHARD)).isTrue();
        box.applyOne(put(ID, "{a}k", "1"));
        assertThat(box.machine().isSure(put(ID, "{a}k", "2"), SHARD)).isFalse();
        assertThat(box.machine().isSure(put(tag(1, 2), "{a}k", "2"), SHARD)).isTrue();
    }

    /** Fingerprints are stored on disk, so changing the hash function would cause genuine retries to be rejected. */
    @Test
    void fingerprintsAreStable() {
        assertThat(differentWrites(ID, 1).stream()
                        .map(DeduplicatedCommand::decode)
                        .map(Fingerprints::of))
                .startsWith(-952563550)
                .endsWith(-464363654);
    }
}
