package kvctl.node.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import kvctl.node.memory.MemoryBudget.Share;
import kvctl.node.topology.JvmMemory;
import kvctl.protocol.Limits;
import kvctl.storage.common.OpenFileLimit;
import kvctl.storage.common.StorageConfig;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the shares fit into every heap that a topology may name, and that the largest request fits into them. */
class MemoryBudgetTest {
    /** The heap that is left when every share is full. {@code HeapReserveTest} measures what a node needs of it. */
    private static final long MIN_RESERVE_BYTES = 28 << 20;

    /** Direct memory for the reads in progress, for handshakes, and for the unused parts of the allocator's chunks. */
    private static final long MIN_DIRECT_RESERVE_BYTES = 10 << 20;

    static LongStream heapSizes() {
        return LongStream.of(32, 33, 64, 96, 128, 129, 192, 256, 512, 1024, 8192, 1 << 20)
                .map(mib -> mib << 20);
    }

    @ParameterizedTest
    @MethodSource("heapSizes")
    void A1_sharesLeaveAReserveInEveryHeap(long heapBytes) {
        MemoryBudget budget = new MemoryBudget(heapBytes);
        long onHeap = Arrays.stream(Share.values())
                .filter(share -> share != Share.PEER_OUTPUT && share != Share.READ_BUFFERS)
                .mapToLong(budget::limitBytes)
                .sum();
        long direct = Stream.of(Share.PEER_OUTPUT, Share.RESPONSES, Share.READ_BUFFERS)
                .mapToLong(budget::limitBytes)
                .sum();
        long withoutSurvivorSpace = JvmMemory.maxHeapBytes(heapBytes) * 14 / 15;

        assertThat(onHeap - budget.storageConfig().lendableBytes() + MIN_RESERVE_BYTES)
                .isLessThanOrEqualTo(withoutSurvivorSpace);
        assertThat(direct + MIN_DIRECT_RESERVE_BYTES).isLessThanOrEqualTo(JvmMemory.maxDirectBytes(heapBytes));
    }

    @ParameterizedTest
    @MethodSource("heapSizes")
    void A1_fullConnectionsAndWatchesBorrowAllThatTheStorageCanLend(long heapBytes) {
        MemoryBudget budget = new MemoryBudget(heapBytes);
        Stream.of(Share.CONNECTIONS, Share.WATCHES)
                .forEach(share -> budget.share(share).add(budget.limitBytes(share)));

        assertThat(budget.borrowedBytes())
                .isGreaterThanOrEqualTo(budget.storageConfig().lendableBytes());
    }

    @Test
    void defaultHeapHoldsThousandsOfConnectionsWithoutBorrowing() {
        MemoryBudget budget = new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES);
        budget.share(Share.CONNECTIONS).add(10 << 20);

        assertThat(budget.borrowedBytes()).isZero();
        assertThat(budget.limitBytes(Share.WATCHES)).isEqualTo(20 << 20);
    }

    @ParameterizedTest
    @ValueSource(longs = {100, 256, 1024, 4096, 65_536, Long.MAX_VALUE})
    void D23_connectionsLeaveDescriptorsForTablesAndPeers(long openFileLimit) {
        OpenFileBudget files = new OpenFileBudget(openFileLimit);
        long sockets = (long) files.maxConnections() + files.maxUnauthenticated() + files.maxReserved();

        assertThat(openFileLimit - sockets - OpenFileLimit.maxTableFiles(openFileLimit))
                .isGreaterThan(40);
        assertThat(files.maxConnections()).isGreaterThan(10);
    }

    @ParameterizedTest
    @MethodSource("heapSizes")
    void limitsDoNotGrowWithTheNumberOfGroupsOrPeers(long heapBytes) {
        MemoryBudget budget = new MemoryBudget(heapBytes);
        assertThat(budget.storageCacheBytes() + budget.coreLimits().groupCacheBytes())
                .isLessThanOrEqualTo(budget.limitBytes(Share.CACHES));
        for (int count = 1; count <= 64; count++) {
            assertThat(count * budget.peerWindowBytes(count))
                    .isPositive()
                    .isLessThanOrEqualTo(budget.fullPeerOutputBytes());
        }
    }

    @ParameterizedTest
    @MethodSource("heapSizes")
    void largestRequestFitsThroughEveryStage(long heapBytes) {
        MemoryBudget budget = new MemoryBudget(heapBytes);
        for (Share share : new Share[] {Share.REQUESTS, Share.PEER_INPUT}) {
            assertThat(budget.limitBytes(share) - budget.smallFrameBytes(share))
                    .isGreaterThan(MemoryBudget.MAX_MESSAGE_BYTES);
        }
        assertThat(budget.limitBytes(Share.GATEWAY_REQUESTS)).isGreaterThan(2L * Limits.MAX_VALUE_BYTES);
        assertThat(budget.coreLimits().fullLogBytes()).isGreaterThan(2L * MemoryBudget.MAX_MESSAGE_BYTES);
        assertThat(budget.limitBytes(Share.MEMTABLES)).isGreaterThanOrEqualTo(StorageConfig.MIN_MEMTABLE_BYTES);
        assertThat(budget.limitBytes(Share.WATCH_HISTORY)).isGreaterThan(Limits.MAX_ENTRY_BYTES);
        assertThat(budget.unreadEventBytes()).isGreaterThan(Limits.MAX_ENTRY_BYTES);
    }

    @Test
    void largerHeapBuysLargerCachesAndMemtables() {
        MemoryBudget usual = new MemoryBudget(JvmMemory.DEFAULT_HEAP_BYTES);
        MemoryBudget large = new MemoryBudget(4 * JvmMemory.DEFAULT_HEAP_BYTES);

        assertThat(large.storageCacheBytes()).isGreaterThan(4 * usual.storageCacheBytes());
        assertThat(large.limitBytes(Share.MEMTABLES)).isGreaterThan(4 * usual.limitBytes(Share.MEMTABLES));
    }
}
