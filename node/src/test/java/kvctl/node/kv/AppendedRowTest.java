package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.appendRequest;
import static kvctl.node.kv.KvFixture.bytes;
import static kvctl.node.kv.KvFixture.decodeUtf8;
import static kvctl.node.kv.KvFixture.deleteRequest;
import static kvctl.node.kv.KvFixture.putRequest;
import static kvctl.node.kv.KvFixture.requestId;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.SplittableRandom;
import kvctl.node.kv.command.ClockTickCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.memory.MemoryBudget;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests that appends to a large value have the same effect although its row is built only when it is needed. */
final class AppendedRowTest {
    private static final String KEY = "key";
    private static final int SHARD = KvFixture.shardOf(KEY);
    private static final String LARGE = "v".repeat(MemoryBudget.MAX_SMALL_BYTES + 1);

    private final KvFixture replica = new KvFixture();
    private long seq;

    @BeforeEach
    void keepRowsInMemtable() {
        replica.disableAutomaticMaintenance();
    }

    @Test
    void everyVersionHasTheBytesOfACopiedRow() {
        KvRowCodec rows = new KvRowCodec();
        for (long expiryMs : new long[] {KvRowCodec.NO_EXPIRY, 77}) {
            byte[] copied = rows.encodeRow(bytes(KEY), 1, expiryMs, bytes(LARGE));
            AppendedRow row = new AppendedRow(bytes(KEY), copied);
            for (int version = 2; version < 100; version++) {
                byte[] suffix = bytes(String.valueOf(version).repeat(version % 40));
                AppendedRow next = row.append(rows, version, suffix);
                assertThat(row.length()).isEqualTo(copied.length);
                assertThat(row.bytes()).isEqualTo(copied);
                copied = rows.appendToRow(bytes(KEY), version, copied, suffix);
                row = next;
            }
        }
    }

    @Test
    void corruptBaseDoesNotGetANewChecksum() {
        KvRowCodec rows = new KvRowCodec();
        byte[] base = rows.encodeRow(bytes(KEY), 1, KvRowCodec.NO_EXPIRY, bytes(LARGE));
        AppendedRow row = new AppendedRow(bytes(KEY), base).append(rows, 2, bytes("!"));
        base[100] ^= 1;

        assertThatThrownBy(row::bytes).hasMessageContaining("corrupt");
    }

    @Test
    void valueAndSizeFollowWritesAcrossFlushesRestartsAndSnapshots() {
        SplittableRandom random = new SplittableRandom(1);
        String expected = null;
        for (int step = 0; step < 600; step++) {
            switch (random.nextInt(20)) {
                case 0, 1 -> {
                    expected = random.nextInt(4) == 0 ? "small" : LARGE;
                    replica.applyOne(putRequest(nextId(), KEY, expected));
                }
                case 2 -> {
                    expected = null;
                    replica.applyOne(deleteRequest(nextId(), KEY));
                }
                case 3, 4 -> replica.runStorageMaintenance();
                case 5 -> replica.restart();
                case 6 -> {
                    KvFixture follower = new KvFixture();
                    follower.installSnapshotFrom(replica, 1 << 16);
                    assertThat(follower.getString(KEY)).isEqualTo(expected);
                }
                case 7, 8, 9 -> {
                    assertThat(replica.getString(KEY)).isEqualTo(expected);
                    assertThat(replica.machine().shardSizeBytes(SHARD))
                            .isEqualTo(expected == null ? 0 : KEY.length() + expected.length());
                }
                default -> {
                    String suffix = String.valueOf(step).repeat(random.nextInt(150));
                    expected = expected == null ? suffix : expected + suffix;
                    assertThat(((Response.Written) append(suffix)).valueBytes()).isEqualTo(expected.length());
                }
            }
        }
    }

    @Test
    void eachWatchEventHasTheValueOfItsVersion() {
        replica.applyOne(putRequest(nextId(), KEY, LARGE));
        append("a");
        append("b");
        Request.Watch watch = new Request.Watch(SHARD, KeyEvent.Scope.KEY, bytes(KEY), 0, 0);

        assertThat(((Response.Events) replica.machine().reader().readWatchEvents(watch, 1)).events())
                .extracting(event -> event.version() + decodeUtf8(event.value()))
                .containsExactly(2 + LARGE + "a", 3 + LARGE + "ab");
    }

    @Test
    void appendAfterExpiryStartsANewValue() {
        Txn txn =
                Txn.of(Txn.Write.put(bytes("{key}earlier"), bytes(""), 5), Txn.Write.put(bytes(KEY), bytes(LARGE), 9));
        replica.applyOne(new TxnCommand(SHARD, nextId(), 1, txn).encode());
        append("a");
        replica.applyOne(new ClockTickCommand(SHARD, 100, 1).encode()); // Deletes only the earlier key's row.
        append("b");

        assertThat(replica.getString(KEY)).isEqualTo("b");
    }

    @Test
    void appendBeyondTheSizeLimitIsRefused() {
        replica.applyOne(putRequest(nextId(), KEY, "v".repeat(Limits.MAX_VALUE_BYTES - 2)));

        assertThat(append("a")).isInstanceOf(Response.Written.class);
        assertThat(append("b")).isInstanceOf(Response.Written.class);
        assertThat(append("c")).isInstanceOf(Response.Refused.class);
    }

    private Response append(String suffix) {
        return replica.applyOne(appendRequest(nextId(), KEY, suffix));
    }

    private Request.WriteId nextId() {
        return requestId(1, ++seq);
    }
}
