package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.bytes;
import static kvctl.node.kv.KvFixture.putRequest;
import static kvctl.node.kv.KvFixture.requestId;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import kvctl.node.kv.command.TxnCommand;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.Test;

/**
 * Verifies that log entries written by an older release (commit da4996ad) replay to the same state as they did in that
 * release, so that old and new replicas stay identical.
 */
class LegacyLogTest {
    /** The state hash that an older release (commit da4996ad) computed for the log entries in this test. */
    private static final long RELEASED_STATE_HASH = 8404354634298398660L;

    /**
     * Two restore commands in the legacy encodings. The first restores key {a}1 with version 7 and raises the shard
     * version to 50; the second restores key {a}2 with version 8 and a TTL.
     */
    private static final String[] RESTORES = {
        "20040100000000000003e9010032047b617d31017807", "22040100000000000003e90201320a047b617d32017908f403"
    };

    @Test
    void R15_entriesOfAnOlderReleaseReplayToTheSameState() {
        KvFixture replica = new KvFixture();
        for (String restore : RESTORES) {
            replica.applyOne(HexFormat.of().parseHex(restore));
        }
        replica.apply(putRequest(requestId(2, 1), "{a}3", "x"), putRequest(requestId(2, 1), "{a}3", "reused id"));
        Txn persist = Txn.of(Txn.Write.persist(bytes("{a}1")));
        replica.applyOne(new TxnCommand(KvFixture.shardOf("{a}"), requestId(2, 2), 20, persist).encode());

        assertThat(((Response.Value) replica.get("{a}1")).version()).isEqualTo(7);
        assertThat(replica.machine().stateHash()).isEqualTo(RELEASED_STATE_HASH);
    }
}
