package kvctl.node.kv;

import static kvctl.node.kv.KvBox.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.TickCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.node.kv.command.UpgradeCommand;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.raft.Entry;
import org.junit.jupiter.api.Test;

/** Tests the limits and edge cases of transactions, key expiry and watch events. */
class TxnLimitsTest {
    private static final int SHARD = KvBox.shardOf("{a}");
    private static final byte[] KEY = bytes("{a}");
    private static final byte[] NOTHING = new byte[0];
    private static final Request.Watch ALL = new Request.Watch(SHARD, KeyEvent.Scope.PREFIX, NOTHING, 0, 0);

    private final KvBox box = new KvBox();
    private long seq;

    private Response txn(Txn.Write... writes) {
        seq++;
        long stampMs = box.machine().clocks().stamp(SHARD);
        return box.applyOne(new TxnCommand(SHARD, KvBox.tag(1, seq, seq), stampMs, Txn.of(writes)).encode());
    }

    private static Txn.Write[] puts(String prefix, int count, byte[] value, long ttlMs) {
        return IntStream.range(0, count)
                .mapToObj(i -> Txn.Write.put(bytes("{a}" + prefix + i), value, ttlMs))
                .toArray(Txn.Write[]::new);
    }

    @Test
    void T3_manyKeysAreGoneAtOnceAndTheirRowsAFewAtATime() {
        for (int i = 0; i < 11; i++) {
            txn(puts(i + "-", 1000, KEY, 100));
        }
        txn(Txn.Write.put(bytes("{a}last"), KEY));
        box.pass(200);
        box.applyOne(box.machine().clocks().tick(SHARD, 256));
        assertThat(box.machine().keys(SHARD)).isEqualTo(11_001 - 256);
        assertThat(box.text("{a}9-999")).isNull();
        Request.Scan scan = new Request.Scan(SHARD, NOTHING, NOTHING, 10);
        assertThat(((Response.Counted) box.machine().scan(scan)).next()).isNotEmpty();
        assertThat(box.machine().clocks().due()).containsExactly(SHARD);
    }

    /**
     * Deleted rows slow down scans until they are flushed to disk, so the expiry sweep must not scan over them again.
     */
    @Test
    void T3_theLastRowsOfOneEndAreAsCheapToDeleteAsTheFirst() {
        for (int i = 0; i < 30; i++) {
            txn(puts(i + "-", 1000, KEY, 100));
        }
        box.pass(200);
        long amongFewNs = tickNs(500);
        assertThat(tickNs(7000)).isLessThan(3 * amongFewNs);
        assertThat(box.machine().keys(SHARD)).isZero();
    }

    /**
     * Applies the given number of tick commands in one batch and returns the average CPU time per tick, in nanoseconds.
     */
    private long tickNs(int ticks) {
        List<Entry> entries =
                box.entriesOf(Collections.nCopies(ticks, box.machine().clocks().tick(SHARD, 4)));
        long beganNs = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
        box.apply(entries);
        return (ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - beganNs) / ticks;
    }

    @Test
    void T3_anEndThatComesLaterIsFoundBeforeTheFirstOneThatWasKnown() {
        txn(Txn.Write.put(bytes("{a}z"), KEY, 100), Txn.Write.put(bytes("{a}soon"), KEY, 1));
        box.pass(50);
        box.applyOne(box.machine().clocks().tick(SHARD, 4));
        txn(Txn.Write.put(bytes("{a}b"), KEY, 50));
        box.pass(50);
        box.applyOne(box.machine().clocks().tick(SHARD, 4));
        assertThat(box.machine().keys(SHARD)).isZero();
    }

    @Test
    void T2_aLeaderLosesNoTimeByItsOwnStampsAndAFollowerIsNeverAhead() {
        txn(Txn.Write.put(KEY, KEY));
        byte[] tick = box.machine().clocks().tick(SHARD, 1);
        long stampedMs = box.machine().clocks().stamp(SHARD);
        box.pass(30);
        box.applyOne(tick);
        assertThat(box.machine().clocks().stamp(SHARD)).isEqualTo(stampedMs + 30);

        box.term(2);
        box.applyOne(new TickCommand(SHARD, stampedMs + 10, 1).encode());
        box.pass(5);
        assertThat(box.machine().clocks().stamp(SHARD)).isEqualTo(stampedMs + 15);
    }

    @Test
    void T4_aWriteThatCannotBeMadeTakesTheOthersBack() {
        txn(Txn.Write.incr(KEY, Long.MAX_VALUE));
        Txn.Write first = Txn.Write.put(bytes("{a}first"), KEY);
        assertThat(((Response.Refused) txn(first, Txn.Write.incr(KEY, 1))).message())
                .isEqualTo(Txn.OVERFLOW);
        assertThat(((Response.Refused) txn(first, Txn.Write.append(KEY, new byte[Limits.MAX_VALUE_BYTES]))).message())
                .contains("limit is 4 MiB");

        txn(Txn.Write.put(KEY, new byte[Limits.MAX_VALUE_BYTES - 10]));
        Txn.Write more = Txn.Write.append(KEY, bytes("x"));
        assertThat(((Response.Refused) txn(first, more, more, more)).message()).contains("12 MiB of values at most");
        assertThat(box.text("{a}first")).isNull();
    }

    @Test
    void A1_smallEntriesThatRewriteLargeRowsMakeShortBatches() {
        txn(Txn.Write.put(KEY, new byte[1 << 20]));
        List<byte[]> renewals = IntStream.rangeClosed(1, 200)
                .mapToObj(i ->
                        new TxnCommand(SHARD, KvBox.tag(2, i), 1, Txn.of(Txn.Write.expire(KEY, 1000L * i))).encode())
                .toList();
        assertThat(box.apply(box.entriesOf(renewals))).hasSize(4);
        assertThat(box.machine().lastApplied()).isEqualTo(5);
    }

    @Test
    void aVersionThatNoShardReachesIsNotRestored() {
        Request.Restore restore = new Request.Restore(KvBox.tag(2, 1), SHARD, Long.MAX_VALUE, List.of());
        assertThatThrownBy(() -> RestoreCommand.encode(restore, KvBox.SHARDS, 0))
                .hasMessageContaining("makes no sense");
    }

    @Test
    void T5_aPositionFromTheFutureIsRefused() {
        txn(Txn.Write.put(KEY, KEY));
        assertThat(((Response.Refused) box.machine().events(ALL, 5000)).message())
                .contains("has only come to version 1");
    }

    @Test
    void aTtlUpdateThatChangesNothingReturnsTheVersionOfItsKey() {
        Txn.Write other = Txn.Write.put(KvBox.bytes(KvBox.string(KEY) + "other"), KEY);
        List<Txn.Write> writes = List.of(
                Txn.Write.put(KEY, KEY, 500),
                other,
                Txn.Write.expire(KEY, 500),
                Txn.Write.persist(KEY),
                other,
                Txn.Write.persist(KEY));
        List<Long> versions = new ArrayList<>();
        for (Txn.Write write : writes) {
            byte[] command = new TxnCommand(SHARD, KvBox.tag(9, versions.size() + 1), 1, Txn.of(write)).encode();
            versions.add(((Response.Committed) box.applyOne(UpgradeCommand.wrap(command))).version());
        }
        assertThat(versions).containsExactly(1L, 2L, 1L, 3L, 4L, 3L);
    }

    @Test
    void aRestoredKeyHasTheTimeThatWasLeftOfIt() {
        Request.Restore restore =
                new Request.Restore(KvBox.tag(2, 1), SHARD, 9, List.of(new Response.Row(KEY, KEY, 9, 500)));
        box.applyOne(RestoreCommand.encode(restore, KvBox.SHARDS, 7000));
        box.pass(100);
        try (ShardView view = box.machine().view(SHARD)) {
            assertThat(view.read(NOTHING).rows().get(0).ttlMs()).isEqualTo(400);
        }
    }

    @Test
    void T5_eventsComeInPagesThatSplitNoTransactionAndAGapIsRefused() {
        box.machine().events(ALL, 0);
        byte[] large = new byte[100_000];
        for (int i = 0; i < 5; i++) {
            txn(puts("k", 6, large, 0));
        }
        List<Integer> pages = new ArrayList<>();
        for (long after = 0; after < 5; ) {
            Response.Events page = (Response.Events) box.machine().events(ALL, after);
            pages.add(page.events().size());
            after = page.shardVersion();
        }
        assertThat(pages).containsExactly(12, 12, 6);

        txn(puts("k", 15, large, 0));
        assertThat(((Response.Refused) box.machine().events(ALL, 0)).code()).isEqualTo(Response.Code.CONFLICT);
        assertThat(((Response.Events) box.machine().events(ALL, 1)).events()).hasSize(12);
    }
}
