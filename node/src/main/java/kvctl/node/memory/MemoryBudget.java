package kvctl.node.memory;

import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import kvctl.node.topology.JvmMemory;
import kvctl.protocol.Limits;
import kvctl.protocol.MemoryUsage;
import kvctl.storage.common.StorageConfig;

/**
 * Divides a node's memory into shares, and derives the limits of all its queues and caches from them (HAZARDS A1). The
 * rest of the heap is a reserve for small requests and for the copies that decoding, applying and flushing make.
 *
 * <p>Each share has a minimum, which fits the largest request. From there it grows in proportion to the heap.
 *
 * <p>Most nodes have few connections and watches, so these two shares overlap with the memtables and the row cache,
 * which shrink by {@link #borrowedBytes}.
 */
public final class MemoryBudget {

    /** A request or response up to this size is small, and has its own queues. */
    public static final int MAX_SMALL_BYTES = 16 << 10;

    /** The size of the largest log entry, message or page of rows, with its headers. */
    public static final int MAX_MESSAGE_BYTES = Limits.MAX_VALUE_BYTES + Limits.TARGET_PAGE_BYTES + (64 << 10);

    /** The part of the heap's reserve that unfinished requests use first, so that a full node still serves its clients. */
    public static final long RESERVED_REQUEST_BYTES = 4 << 20;

    /** No share grows beyond this size, which keeps the addresses in a memtable within 31 bits. */
    private static final long MAX_SHARE_BYTES = 1L << 30;

    /** The part of the memory for responses that large ones leave to small ones. */
    private static final int SMALL_RESPONSE_RESERVE_BYTES = 1 << 20;

    /** Longer queues than this do not raise throughput, and only delay the small messages behind them. */
    private static final long MAX_WINDOW_BYTES = 4 << 20;

    private static final long MIN_WINDOW_BYTES = 256 << 10;

    private static final int MAX_SMALL_VALUE_BYTES = 4 << 10;

    /** Reading this much takes some tens of milliseconds. */
    private static final long ITERATION_READ_BYTES = 4 << 20;

    private static final int LOOKUPS_PER_REPORT = 512;

    private static final long BORROW_STEP_BYTES = 1 << 20;

    /** The uses of a node's memory. Their names, in lower case, are labels of metrics. */
    public enum Share {
        /** Applied changes that have not been flushed to the tables yet. */
        MEMTABLES(14, 38),

        /** Cached rows, pages and client sessions. */
        CACHES(9, 32),

        /** The log entries of all groups. */
        RAFT_LOGS(16, 26),

        /** Requests in the native protocol, from the first byte of their body until their response. */
        REQUESTS(8, 16),

        /** Large HTTP and RESP requests. They have their own share, or two nodes could wait for each other's. */
        GATEWAY_REQUESTS(9, 16),

        /** Responses and events that clients have not read yet. */
        RESPONSES(14, 30),

        /** Messages from other nodes that the event loop has not processed yet. */
        PEER_INPUT(11, 12),

        /** Unsent messages for other nodes. This share is in direct memory, outside the heap. */
        PEER_OUTPUT(24, 36),

        /** Recent changes, from which watches are served. */
        WATCH_HISTORY(5, 12),

        /** The subscriptions of RESP clients, and the targets and positions of HTTP watches. */
        SUBSCRIPTIONS(1, 8),

        /** The watches that are registered with this node as a group's leader. */
        WATCHES(1, 20),

        /** The state of client connections, including TLS sessions and HTTP watches. */
        CONNECTIONS(7, 42),

        /** Input that client connections have read but cannot process yet. This share is in direct memory. */
        READ_BUFFERS(48, 84);

        private final long minBytes;
        private final long defaultBytes;

        Share(long minMib, long defaultMib) {
            this.minBytes = minMib << 20;
            this.defaultBytes = defaultMib << 20;
        }

        private long bytesFor(long heapBytes) {
            double steps = (double) (JvmMemory.maxHeapBytes(heapBytes) - JvmMemory.MIN_SAFE_HEAP_BYTES)
                    / (JvmMemory.DEFAULT_HEAP_BYTES - JvmMemory.MIN_SAFE_HEAP_BYTES);
            return Math.min(MAX_SHARE_BYTES, minBytes + (long) (steps * (defaultBytes - minBytes)));
        }
    }

    private final Map<Share, MemoryShare> shares = new EnumMap<>(Share.class);

    /** The memory that connections and watches use before they borrow from the storage. */
    private final long unborrowedBytes;

    /** Creates the budget of a node with the given heap setting. */
    public MemoryBudget(long heapBytes) {
        for (Share share : Share.values()) {
            shares.put(share, new MemoryShare(share.bytesFor(heapBytes)));
        }
        unborrowedBytes = limitBytes(Share.CONNECTIONS)
                + limitBytes(Share.WATCHES)
                - storageConfig().lendableBytes();
    }

    public MemoryShare share(Share share) {
        return shares.get(share);
    }

    public long limitBytes(Share share) {
        return share(share).limitBytes();
    }

    /** Returns the use of all shares. Any thread may call this. */
    public List<MemoryUsage> usage() {
        return shares.entrySet().stream()
                .map(each -> new MemoryUsage(
                        each.getKey().name().toLowerCase(Locale.ROOT),
                        each.getValue().usedBytes(),
                        each.getValue().peakBytes(),
                        each.getValue().limitBytes()))
                .toList();
    }

    /** Returns the part of {@link Share#CACHES} for the storage's rows, tree nodes and pages. */
    public long storageCacheBytes() {
        return limitBytes(Share.CACHES) * 4 / 5;
    }

    public StorageConfig storageConfig() {
        return StorageConfig.DEFAULT.withMemory(storageCacheBytes(), limitBytes(Share.MEMTABLES));
    }

    /**
     * Returns the memory that connections and watches have borrowed from the storage. It is rounded up, so that the
     * storage is not resized for every connection. Any thread may call this.
     */
    public long borrowedBytes() {
        long bytes = share(Share.CONNECTIONS).usedBytes() + share(Share.WATCHES).usedBytes() - unborrowedBytes;
        return bytes <= 0 ? 0 : (bytes + BORROW_STEP_BYTES - 1) / BORROW_STEP_BYTES * BORROW_STEP_BYTES;
    }

    /** Returns the limits for the node's core. */
    public CoreLimits coreLimits() {
        long logBytes = limitBytes(Share.RAFT_LOGS);
        long smallRequestBytes = smallFrameBytes(Share.REQUESTS);
        // The last entry still fits the share of the logs, and waiting requests leave memory for other small ones.
        return new CoreLimits(
                logBytes - MAX_MESSAGE_BYTES,
                Math.min(MAX_WINDOW_BYTES, logBytes / 8),
                MAX_SMALL_BYTES,
                smallRequestBytes / 4,
                MAX_SMALL_VALUE_BYTES,
                ITERATION_READ_BYTES,
                smallRequestBytes / 2,
                limitBytes(Share.CACHES) - storageCacheBytes(),
                LOOKUPS_PER_REPORT,
                limitBytes(Share.WATCH_HISTORY),
                CoreLimits.MAX_SESSIONS_PER_SHARD,
                Long.MAX_VALUE);
    }

    /** Returns the part of {@link Share#REQUESTS} or {@link Share#PEER_INPUT} that only small frames use. */
    public long smallFrameBytes(Share share) {
        return limitBytes(share) / 4;
    }

    /**
     * Returns the size of the unread responses beyond which no large one is produced. The last one still fits the
     * share.
     */
    public long fullResponseBytes() {
        return limitBytes(Share.RESPONSES) - MAX_MESSAGE_BYTES - SMALL_RESPONSE_RESERVE_BYTES;
    }

    /** Returns whether no further large response may be produced. Any thread may call this. */
    public boolean areResponsesFull() {
        return share(Share.RESPONSES).usedBytes() > fullResponseBytes();
    }

    /** Returns the size of the unread responses beyond which not even a small value is read. */
    public long exhaustedResponseBytes() {
        return limitBytes(Share.RESPONSES) - SMALL_RESPONSE_RESERVE_BYTES / 2;
    }

    /** Returns the unread responses of one connection beyond which its large reads wait. */
    public long connectionResponseBytes() {
        return Math.min(MAX_WINDOW_BYTES, fullResponseBytes() / 4);
    }

    /**
     * Returns the part of {@link Share#RESPONSES} for events that HTTP watchers and RESP subscribers have yet to read.
     */
    public long unreadEventBytes() {
        return fullResponseBytes() * 2 / 3;
    }

    /**
     * Returns the unsent messages for all peers beyond which further data is dropped. Heartbeats and votes still fit.
     */
    public long fullPeerOutputBytes() {
        return limitBytes(Share.PEER_OUTPUT) - MAX_MESSAGE_BYTES - (1 << 20);
    }

    /** Returns the unsent messages for one peer beyond which leaders hold back further entries. */
    public long peerWindowBytes(int peerCount) {
        long bytes = fullPeerOutputBytes() / Math.max(1, peerCount) - Limits.MAX_ENTRY_BYTES;
        return Math.max(MIN_WINDOW_BYTES, Math.min(MAX_WINDOW_BYTES, bytes));
    }
}
