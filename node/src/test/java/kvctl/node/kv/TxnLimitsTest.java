package kvctl.node.kv;

import static kvctl.node.kv.KvFixture.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.node.kv.command.ClockTickCommand;
import kvctl.node.kv.command.RestoreCommand;
import kvctl.node.kv.command.TxnCommand;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.raft.Entry;
import org.junit.jupiter.api.Test;

/** Tests the limits and edge cases of transactions, key expiry and watch events. */
class TxnLimitsTest {
    private static final int SHARD = KvFixture.shardOf("{a}");
    private static final byte[] KEY = bytes("{a}");
    private static final byte[] EMPTY = new byte[0];
    private static final Request.Watch WATCH_ALL = new Request.Watch(SHARD, KeyEvent.Scope.PREFIX, EMPTY, 0, 0);

    private final KvFixture replica = new KvFixture();
    private long seq;

    private Response applyTxn(Txn.Write... writes) {
        seq++;
        long timestampMs = replica.machine().shardClocks().issueTimestamp(SHARD);
        return replica.applyOne(
                new TxnCommand(SHARD, KvFixture.requestId(1, seq, seq), timestampMs, Txn.of(writes)).encode());
    }

    private static Txn.Write[] createPuts(String prefix, int count, byte[] value, long ttlMs) {
        return IntStream.range(0, count)
                .mapToObj(i -> Txn.Write.put(bytes("{a}" + prefix + i), value, ttlMs))
                .toArray(Txn.Write[]::new);
    }

    @Test
    void T3_keysExpireTogetherButRowsAreDeletedIncrementally() {
        for (int i = 0; i < 11; i++) {
            applyTxn(createPuts(i + "-", 1000, KEY, 100));
        }
        applyTxn(Txn.Write.put(bytes("{a}last"), KEY));
        replica.advanceClock(200);
        replica.applyOne(replica.machine().shardClocks().encodeClockTick(SHARD, 256));
        assertThat(replica.machine().keyCount(SHARD)).isEqualTo(11_001 - 256);
        assertThat(replica.getString("{a}9-999")).isNull();
        Request.Scan scan = new Request.Scan(SHARD, EMPTY, EMPTY, 10);
        assertThat(((Response.Counted) replica.machine().reader().scan(scan)).next())
                .isNotEmpty();
        assertThat(replica.machine().shardClocks().shardsDueForClockTick()).containsExactly(SHARD);
    }

    /**
     * Deleted rows slow down scans until they are flushed to disk, so the expiry sweep must not scan over them again.
     */
    @Test
    void T3_deletingKeysWithSameExpiryDoesNotSlowDown() {
        for (int i = 0; i < 30; i++) {
            applyTxn(createPuts(i + "-", 1000, KEY, 100));
        }
        replica.advanceClock(200);
        long baselineNs = measureClockTickCpuNs(500);
        assertThat(measureClockTickCpuNs(7000)).isLessThan(3 * baselineNs);
        assertThat(replica.machine().keyCount(SHARD)).isZero();
    }

    /**
     * Applies the given number of tick commands in one batch and returns the average CPU time per tick, in nanoseconds.
     */
    private long measureClockTickCpuNs(int ticks) {
        List<Entry> entries = replica.entriesForCommands(
                Collections.nCopies(ticks, replica.machine().shardClocks().encodeClockTick(SHARD, 4)));
        long startNs = ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime();
        replica.apply(entries);
        return (ManagementFactory.getThreadMXBean().getCurrentThreadCpuTime() - startNs) / ticks;
    }

    @Test
    void T3_expirySweepFindsKeyInsertedBeforeItsResumePosition() {
        applyTxn(Txn.Write.put(bytes("{a}z"), KEY, 100), Txn.Write.put(bytes("{a}soon"), KEY, 1));
        replica.advanceClock(50);
        replica.applyOne(replica.machine().shardClocks().encodeClockTick(SHARD, 4));
        applyTxn(Txn.Write.put(bytes("{a}b"), KEY, 50));
        replica.advanceClock(50);
        replica.applyOne(replica.machine().shardClocks().encodeClockTick(SHARD, 4));
        assertThat(replica.machine().keyCount(SHARD)).isZero();
    }

    @Test
    void T2_shardClockDoesNotLagOnLeaderOrRunAheadOnFollower() {
        applyTxn(Txn.Write.put(KEY, KEY));
        byte[] tick = replica.machine().shardClocks().encodeClockTick(SHARD, 1);
        long timestampMs = replica.machine().shardClocks().issueTimestamp(SHARD);
        replica.advanceClock(30);
        replica.applyOne(tick);
        assertThat(replica.machine().shardClocks().issueTimestamp(SHARD)).isEqualTo(timestampMs + 30);

        replica.setTerm(2);
        replica.applyOne(new ClockTickCommand(SHARD, timestampMs + 10, 1).encode());
        replica.advanceClock(5);
        assertThat(replica.machine().shardClocks().issueTimestamp(SHARD)).isEqualTo(timestampMs + 15);
    }

    @Test
    void T4_failedWriteRollsBackWholeTransaction() {
        applyTxn(Txn.Write.incr(KEY, Long.MAX_VALUE));
        Txn.Write first = Txn.Write.put(bytes("{a}first"), KEY);
        assertThat(((Response.Refused) applyTxn(first, Txn.Write.incr(KEY, 1))).message())
                .isEqualTo(Txn.OVERFLOW);
        assertThat(((Response.Refused) applyTxn(first, Txn.Write.append(KEY, new byte[Limits.MAX_VALUE_BYTES])))
                        .message())
                .contains("limit is 4 MiB");

        applyTxn(Txn.Write.put(KEY, new byte[Limits.MAX_VALUE_BYTES - 10]));
        Txn.Write append = Txn.Write.append(KEY, bytes("x"));
        assertThat(((Response.Refused) applyTxn(first, append, append, append)).message())
                .contains("12 MiB of values at most");
        assertThat(replica.getString("{a}first")).isNull();
    }

    @Test
    void A1_batchEndsEarlyWhenSmallEntriesRewriteLargeRows() {
        applyTxn(Txn.Write.put(KEY, new byte[1 << 20]));
        List<byte[]> renewals = IntStream.rangeClosed(1, 200)
                .mapToObj(i -> new TxnCommand(
                                SHARD, KvFixture.requestId(2, i), 1, Txn.of(Txn.Write.expire(KEY, 1000L * i)))
                        .encode())
                .toList();
        assertThat(replica.apply(replica.entriesForCommands(renewals)))
                .as("each reads and writes 1 MiB")
                .hasSize(2);
        assertThat(replica.machine().lastApplied()).isEqualTo(3);
    }

    @Test
    void restoreWithExcessiveVersionIsRejected() {
        Request.Restore restore = new Request.Restore(KvFixture.requestId(2, 1), SHARD, Long.MAX_VALUE, List.of());
        assertThatThrownBy(() -> RestoreCommand.encode(restore, KvFixture.SHARDS, 0, 0))
                .hasMessageContaining("its request id or version is invalid");
    }

    @Test
    void T5_watchFromFutureVersionIsRejected() {
        applyTxn(Txn.Write.put(KEY, KEY));
        assertThat(((Response.Refused) replica.machine().reader().readWatchEvents(WATCH_ALL, 5000)).message())
                .contains("is only at version 1");
    }

    @Test
    void restoredKeyKeepsItsRemainingTtl() {
        Request.Restore restore =
                new Request.Restore(KvFixture.requestId(2, 1), SHARD, 9, List.of(new Response.Row(KEY, KEY, 9, 500)));
        replica.applyOne(RestoreCommand.encode(restore, KvFixture.SHARDS, 7000, 0));
        replica.advanceClock(100);
        try (ShardSnapshot view = replica.machine().reader().openShardView(SHARD)) {
            assertThat(view.readPage(EMPTY, Limits.TARGET_PAGE_BYTES)
                            .rows()
                            .get(0)
                            .ttlMs())
                    .isEqualTo(400);
        }
    }

    @Test
    void T5_watchPagesNeverSplitTransactionsOrSkipEvents() {
        replica.machine().reader().readWatchEvents(WATCH_ALL, 0);
        byte[] large = new byte[100_000];
        for (int i = 0; i < 5; i++) {
            applyTxn(createPuts("k", 6, large, 0));
        }
        List<Integer> pages = new ArrayList<>();
        for (long after = 0; after < 5; ) {
            Response.Events page = (Response.Events) replica.machine().reader().readWatchEvents(WATCH_ALL, after);
            pages.add(page.events().size());
            after = page.shardVersion();
        }
        assertThat(pages).containsExactly(12, 12, 6);

        applyTxn(createPuts("k", 15, large, 0));
        assertThat(((Response.Refused) replica.machine().reader().readWatchEvents(WATCH_ALL, 0)).code())
                .isEqualTo(Response.Code.CONFLICT);
        assertThat(((Response.Events) replica.machine().reader().readWatchEvents(WATCH_ALL, 1)).events())
                .hasSize(12);
    }
}
