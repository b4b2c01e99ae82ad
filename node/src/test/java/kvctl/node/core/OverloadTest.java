package kvctl.node.core;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import kvctl.node.control.ControlMessage;
import kvctl.node.flow.PendingRequest;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.topology.JvmMemory;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import kvctl.raft.Message;
import kvctl.storage.MemoryDisk;
import kvctl.storage.Storage;
import kvctl.storage.common.DiskWaitTimer;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import kvctl.storage.engine.SimulatedReads;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests a node's core with more work than it can do at once. The node is its group's only replica, and time is virtual.
 */
class OverloadTest {
    private static final Topology TOPOLOGY =
            Topology.parse("t", "cluster: test\nshards: 1\nnodes: { n1: }\ngroups: { g1: [n1] }");
    private static final int MIB = 1 << 20;
    private static final long LONG_TIMEOUT_MS = 60_000;
    private static final long SLOW_READ_NS = DiskWaitTimer.MAX_WAIT_NS / 4;
    private static final int COLD_KEYS = 100;

    private final MemoryBudget memory = new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES);
    private final byte[] largeValue = new byte[MIB];
    private final MemoryDisk disk = new MemoryDisk();
    private Storage storage;
    private long maxIterationWaitNs;
    private NodeCore core;
    private long nowMs;
    private long seq;
    private long iterationMs = 10;
    private boolean isClientReading = true;
    private boolean areReadsStalled;

    /** A request's response, and the time at which it was sent. */
    private final class Reply implements PendingRequest.ResponseSink {
        Response response;
        long atMs;

        @Override
        public void respond(PendingRequest pending, Response sent) {
            assertThat(response).as("an earlier response").isNull();
            response = sent;
            atMs = nowMs;
        }

        @Override
        public boolean isFull() {
            return !isClientReading;
        }

        @Override
        public boolean isExhausted() {
            return false;
        }

        boolean isBusy() {
            return response instanceof Response.Refused refused && refused.code() == Response.Code.BUSY;
        }
    }

    @BeforeEach
    void startNode() {
        NodeCore.PeerTransport transport = new NodeCore.PeerTransport() {
            @Override
            public void send(int groupId, int to, Message message) {}

            @Override
            public void send(int to, ControlMessage message) {}
        };
        disk.setReadDevice(new SimulatedReads.Device() {
            @Override
            public long nowMs() {
                return nowMs;
            }

            @Override
            public long readDelayMs() {
                return areReadsStalled ? LONG_TIMEOUT_MS : 0;
            }

            @Override
            public void schedule(long delayMs, Runnable task) {}
        });
        storage = Storage.openSimulated(disk, new StorageIdentity("test", "n1", 1), 1, StorageConfig.DEFAULT);
        core = new NodeCore(
                TOPOLOGY,
                1,
                new NodeCore.Dependencies(storage, transport, new SplittableRandom(1), () -> null, memory),
                nowMs);
        runUntil(() -> nowMs > 2000);
        await(send(put("small", new byte[1])));
    }

    @AfterEach
    void sharesWereNotExceeded() {
        assertThat(memory.usage()).allMatch(share -> share.peakBytes() <= share.limitBytes());
    }

    @Test
    void A1_largeWritesWaitInOrderAndSmallOnesOvertakeThem() {
        List<Reply> large = IntStream.range(0, 60)
                .mapToObj(i -> send(put("k" + i % 4, largeValue)))
                .toList();
        Reply small = await(send(put("small", new byte[1])));

        assertThat(large).filteredOn(reply -> reply.response != null).hasSizeLessThan(10);
        large.forEach(this::await);
        assertThat(small.response).isInstanceOf(Response.Written.class);
        assertThat(large)
                .extracting(reply -> ((Response.Written) reply.response).index())
                .isSorted();
    }

    @Test
    void A4_writeThatCannotStartInTimeFailsEarlyAndWithoutEffect() {
        IntStream.range(0, 60).forEach(i -> send(put("k", largeValue)));
        long deadlineMs = nowMs + 5 * iterationMs;

        Reply late = await(send(put("late", largeValue), deadlineMs - nowMs));

        assertThat(late.isBusy()).isTrue();
        assertThat(late.atMs).isLessThanOrEqualTo(deadlineMs);
        await(send(put("k", largeValue)));
        assertThat(await(send(new Request.Get(bytes("late")))).response).isInstanceOf(Response.NotFound.class);
    }

    @Test
    void A4_waitingWriteKeepsTimeForItsLatencyAndTransitEvenIfEarlierOnesFail() {
        await(send(put("full", new byte[Limits.MAX_VALUE_BYTES])));
        List<Reply> appends = IntStream.range(0, 60)
                .mapToObj(i -> send(new Request.Append(nextRequestId(), bytes("full"), new byte[1])))
                .toList();
        assertThat(await(appends.get(0)).response).isInstanceOf(Response.Refused.class);
        long deadlineMs = nowMs + 20 * iterationMs;

        Reply late = await(send(put("late", largeValue), deadlineMs - nowMs));

        assertThat(late.isBusy()).isTrue();
        assertThat(late.atMs).isLessThanOrEqualTo(deadlineMs - 3 * iterationMs);
    }

    @Test
    void A4_stallOfTheEventLoopCountsAgainstTheDeadlineOfAWaitingWrite() {
        IntStream.range(0, 60).forEach(i -> send(put("k", largeValue)));
        Reply waiting = send(put("late", largeValue), 5000);

        core.reportProcessPauseTime(4900);

        assertThat(await(waiting).isBusy()).isTrue();
    }

    @Test
    void smallAppendsToALargeValueCountAsLargeWrites() {
        await(send(put("log", largeValue)));
        List<Reply> appends = IntStream.range(0, 100)
                .mapToObj(i -> send(new Request.Append(nextRequestId(), bytes("log"), new byte[1])))
                .toList();

        await(send(put("small", new byte[1])));

        assertThat(appends).filteredOn(reply -> reply.response != null).hasSizeLessThan(10);
        appends.forEach(this::await);
    }

    @Test
    void waitingAppendsCannotTakeAllMemoryForSmallRequests() {
        await(send(put("log", largeValue)));
        byte[] suffix = new byte[10_000];

        List<Reply> appends = IntStream.range(0, 200)
                .mapToObj(i -> send(new Request.Append(nextRequestId(), bytes("log"), suffix)))
                .toList();

        long waiting = appends.stream().filter(reply -> !reply.isBusy()).count();
        assertThat(waiting * suffix.length)
                .isBetween(
                        memory.coreLimits().maxWaitingSmallWriteBytes() / 2,
                        memory.coreLimits().maxWaitingSmallWriteBytes() * 11 / 10);
    }

    @Test
    void smallPutsOverLargeValuesWithATtlDoNotShareAnEntry() {
        for (int i = 0; i < 12; i++) {
            Txn putWithTtl = new Txn(List.of(), List.of(Txn.Write.put(bytes("page" + i), largeValue, 3_600_000)));
            await(send(new Request.Transact(nextRequestId(), putWithTtl)));
        }

        List<Reply> puts = IntStream.range(0, 12)
                .mapToObj(i -> send(put("page" + i, new byte[1])))
                .toList();

        assertThat(puts)
                .extracting(reply -> ((Response.Written) await(reply).response).index())
                .doesNotHaveDuplicates();
    }

    @Test
    void iterationReadsOnlyAFewLargeValuesAndSmallReadsOvertakeThem() {
        await(send(put("large", largeValue)));
        List<Reply> large = IntStream.range(0, 40)
                .mapToObj(i -> send(new Request.Get(bytes("large"))))
                .toList();
        Reply small = send(new Request.Get(bytes("small")));

        List<Long> times = new ArrayList<>();
        large.forEach(reply -> times.add(await(reply).atMs));

        assertThat(large).allMatch(reply -> reply.response instanceof Response.Value);
        assertThat(times).isSorted().allMatch(atMs -> Collections.frequency(times, atMs) <= 5);
        assertThat(small.atMs).isEqualTo(times.get(0));
    }

    @Test
    void A2_largeReadWaitsUntilItsClientReadsOrItsTimeRunsOut() {
        await(send(put("large", largeValue)));
        isClientReading = false;
        Reply patient = send(new Request.Get(bytes("large")));

        assertThat(await(send(new Request.Get(bytes("large")), 1000)).isBusy()).isTrue();
        assertThat(patient.response).isNull();
        isClientReading = true;

        assertThat(await(patient).response).isInstanceOf(Response.Value.class);
    }

    @Test
    void A9_stopAnswersWaitingRequests() {
        await(send(put("large", largeValue)));
        isClientReading = false;
        List<Reply> replies = new ArrayList<>(List.of(send(new Request.Get(bytes("large")))));
        IntStream.range(0, 40).forEach(i -> replies.add(send(put("k", largeValue))));
        await(replies.get(1));

        core.stop();

        assertThat(replies).allMatch(reply -> reply.response != null);
    }

    @Test
    void A1_getsThatWaitForASlowDiskAreSpreadOverIterationsAndCachedOnesOvertakeThem() {
        storeKeysOnSlowDisk();
        List<Reply> cold = IntStream.range(0, COLD_KEYS)
                .mapToObj(i -> send(new Request.Get(bytes("cold" + i))))
                .toList();
        Reply cached = send(new Request.Get(bytes("small")));

        assertThat(cold).allMatch(reply -> await(reply).response instanceof Response.Value);
        assertThat(cached.atMs).isLessThan(cold.get(0).atMs);
        assertIterationsWereShort();
    }

    @Test
    void A2_smallPrefetchedGetDoesNotWaitForClientsThatReadSlowly() {
        storeKeysOnSlowDisk();
        isClientReading = false;

        assertThat(await(send(new Request.Get(bytes("cold1")), 1000)).response).isInstanceOf(Response.Value.class);
    }

    @Test
    void A15_backupPageWaitsUntilABusyLoopHasBeenIdle() {
        IntStream.range(0, 300).forEach(i -> await(send(put("k" + i, new byte[10_000]))));
        Response.ViewPage withoutClients = (Response.ViewPage) readBackupPage(0);
        useUpBackgroundBudget();

        Reply page = send(new Request.ReadSnapshot(0, withoutClients.viewId(), new byte[0]));
        await(send(put("small", new byte[1])));
        assertThat(page.response).isNull();

        core.backgroundBudget().beginIteration(Integer.MAX_VALUE, nowMs);
        assertThat(((Response.ViewPage) await(page).response).page().rows())
                .isNotEmpty()
                .hasSizeLessThan(withoutClients.page().rows().size() / 2);
    }

    @Test
    void A15_backlogOfExpiredKeysWaitsUntilABusyLoopHasBeenIdle() {
        useUpBackgroundBudget();
        for (int i = 0; i < 100; i++) {
            Txn putWithTtl = new Txn(List.of(), List.of(Txn.Write.put(bytes("k" + i), new byte[1], 1000)));
            send(new Request.Transact(nextRequestId(), putWithTtl));
        }
        long endMs = nowMs + 1500;
        runUntil(() -> nowMs > endMs);
        assertThat(core.stateMachine(1).keyCount()).isBetween(2L, 99L);

        core.backgroundBudget().beginIteration(Integer.MAX_VALUE, nowMs);
        runUntil(() -> core.stateMachine(1).keyCount() == 1);
    }

    /** A reader that repeats its first page has confirmed nothing. */
    @ParameterizedTest
    @CsvSource({"k1, true", "'', false"})
    void A15_backupStopsWaitingForTheBudgetIfTheDataGrowsFasterThanItIsRead(String nextKey, boolean isPreferred) {
        IntStream.range(0, 1000).forEach(i -> await(send(put("k" + i, new byte[10_000]))));
        core.backgroundBudget().beginIteration(Integer.MAX_VALUE, nowMs);
        long viewId = ((Response.ViewPage) readBackupPage(0)).viewId();
        IntStream.range(0, 200).forEach(i -> await(send(put("new" + i, new byte[10_000]))));
        core.backgroundBudget().beginIteration(Integer.MAX_VALUE, nowMs);
        await(send(new Request.ReadSnapshot(0, viewId, bytes(nextKey))));
        useUpBackgroundBudget();

        Reply page = send(new Request.ReadSnapshot(0, viewId, new byte[0]));
        await(send(put("small", new byte[1])));

        assertThat(page.response instanceof Response.ViewPage).isEqualTo(isPreferred);
    }

    @ParameterizedTest
    @CsvSource({"false, 400", "true, 64"})
    void T3_roundOfExpiryGrowsWithTheTimeToCommitUnlessTheDiskIsSlow(boolean isDiskSlow, long expectedRows) {
        for (int i = 0; i < 1000; i++) {
            Txn putWithTtl = new Txn(List.of(), List.of(Txn.Write.put(bytes("k" + i), new byte[1], 1000)));
            send(new Request.Transact(nextRequestId(), putWithTtl));
        }
        runUntil(() -> core.stateMachine(1).keyCount() > 1000);
        disk.setReadLatencyNs(isDiskSlow ? 1 : 0);
        iterationMs = 100;
        runUntil(() -> core.stateMachine(1).keyCount() <= 1000);
        long keys = core.stateMachine(1).keyCount();
        runUntil(() -> core.stateMachine(1).keyCount() < keys);

        assertThat(keys - core.stateMachine(1).keyCount()).isEqualTo(expectedRows);
    }

    @Test
    void getThatHasWaitedForTheDiskInVainNamesTheDisk() {
        storeKeysOnSlowDisk();
        areReadsStalled = true;

        Reply get = await(send(new Request.Get(bytes("cold1")), 1000));

        assertThat(((Response.Refused) get.response).message()).contains("disk has not returned the data");
    }

    private void useUpBackgroundBudget() {
        core.backgroundBudget().endIteration(Integer.MAX_VALUE);
        core.backgroundBudget().beginIteration(0, nowMs);
    }

    @Test
    void A1_scanOfASlowDiskReturnsAllKeysInShortPages() {
        storeKeysOnSlowDisk();
        List<Response.Row> rows = new ArrayList<>();
        byte[] from = new byte[0];

        do {
            Request scan = new Request.MergedScan(List.of(0), bytes("cold"), from, Limits.MAX_PAGE_ROWS);
            Response.MergedPage page = (Response.MergedPage) await(send(scan)).response;
            rows.addAll(page.rows());
            from = page.next();
        } while (from.length > 0);

        assertThat(rows)
                .extracting(row -> new String(row.key(), UTF_8))
                .hasSize(COLD_KEYS)
                .doesNotHaveDuplicates();
        assertIterationsWereShort();
    }

    @Test
    void A1_writesThatReadASlowDiskAreAppliedOverSeveralIterations() {
        storeKeysOnSlowDisk();
        List<Reply> appends = IntStream.range(0, COLD_KEYS)
                .mapToObj(i -> send(new Request.Append(nextRequestId(), bytes("cold" + i), new byte[1])))
                .toList();

        assertThat(appends).allMatch(reply -> await(reply).response instanceof Response.Written);
        assertIterationsWereShort();
    }

    @Test
    void D16_slowBackupIsEndedOnceWritesHaveUsedHalfOfTheFreeSpace() {
        IntStream.range(0, 8).forEach(i -> await(send(put("old" + i, largeValue))));
        long viewId = ((Response.ViewPage) readBackupPage(0)).viewId();
        long capacityBytes = storage.diskUsage().bytes() + NodeFiles.DISK_LOW_WATERMARK_BYTES + 200 * MIB;

        fillDiskUntil(capacityBytes, 110 * MIB);
        assertThat(readBackupPage(viewId)).isInstanceOf(Response.ViewPage.class);

        fillDiskUntil(capacityBytes, 90 * MIB);
        assertThat(readBackupPage(viewId))
                .isInstanceOfSatisfying(
                        Response.Refused.class,
                        refused -> assertThat(refused.message()).contains("half of the free space"));
        assertThat(readBackupPage(0)).as("a new backup").isInstanceOf(Response.ViewPage.class);
    }

    private Response readBackupPage(long viewId) {
        return await(send(new Request.ReadSnapshot(0, viewId, new byte[0]))).response;
    }

    /** Writes new keys until only the given space remains above the low watermark. */
    private void fillDiskUntil(long capacityBytes, long remainingBytes) {
        while (storage.freeBytes() > NodeFiles.DISK_LOW_WATERMARK_BYTES + remainingBytes) {
            await(send(put("new" + seq, largeValue)));
            disk.setFreeBytes(capacityBytes - storage.diskUsage().bytes());
            core.runMaintenance(nowMs);
        }
    }

    /** Stores keys that are in no cache, and caches the key {@code small}. */
    private void storeKeysOnSlowDisk() {
        IntStream.range(0, COLD_KEYS).forEach(i -> await(send(put("cold" + i, new byte[1]))));
        runUntil(() -> {
            storage.runMaintenance(nowMs);
            disk.runBackgroundStep();
            return storage.memtableBytes() == 0;
        });
        await(send(new Request.Get(bytes("small"))));
        disk.setReadLatencyNs(SLOW_READ_NS);
    }

    /** Reading and applying each have their own timer, and each finishes the operation that it has started. */
    private void assertIterationsWereShort() {
        assertThat(maxIterationWaitNs).isBetween(SLOW_READ_NS, 3 * DiskWaitTimer.MAX_WAIT_NS);
    }

    private Reply send(Request request) {
        return send(request, LONG_TIMEOUT_MS);
    }

    private Reply send(Request request, long timeoutMs) {
        Reply reply = new Reply();
        core.handleRequest(
                new PendingRequest(reply, 0, request, nowMs + timeoutMs, 200 + request.payloadBytes()), nowMs, nowMs);
        return reply;
    }

    private Reply await(Reply reply) {
        runUntil(() -> reply.response != null);
        return reply;
    }

    private void runUntil(BooleanSupplier condition) {
        for (long endMs = nowMs + LONG_TIMEOUT_MS; !condition.getAsBoolean(); ) {
            nowMs += iterationMs;
            assertThat(nowMs).isLessThan(endMs);
            long waitNs = disk.readWaitNs();
            core.beginIteration(nowMs);
            core.persistState();
            core.finishIteration(nowMs);
            maxIterationWaitNs = Math.max(maxIterationWaitNs, disk.readWaitNs() - waitNs);
        }
    }

    private Request.Put put(String key, byte[] value) {
        return new Request.Put(nextRequestId(), bytes(key), value);
    }

    private Request.WriteId nextRequestId() {
        return new Request.WriteId(1, 1, ++seq, 1);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
