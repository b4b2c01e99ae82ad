package kvctl.node.kv;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.BiPredicate;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.storage.common.CodeProbe;
import org.jspecify.annotations.Nullable;

/**
 * A bounded buffer of the recent key events of all shards on a node, from which watches are served. The events are held
 * only in memory and are not part of the replicated state. Every replica records them as it applies entries, so a new
 * leader has them too. Each shard tracks the version after which its events are complete, so a watch never silently
 * skips a gap (HAZARDS T5).
 */
public final class WatchEventBuffer {
    /** The estimated memory use of an event, excluding its key and value. */
    private static final int EVENT_OVERHEAD_BYTES = 96;

    /** The factor by which the buffer's capacity grows once a client has started a watch on this node. */
    private static final int WATCHED_CAPACITY_FACTOR = 4;

    private static final int CHUNK_BYTES = 32 << 10;
    private static final int MAX_UNUSED_EVENTS = 256;

    /** A larger event is not copied to a chunk, but shares the arrays that the write has already allocated. */
    private static final int MAX_COPIED_BYTES = 4 << 10;

    private final long baseCapacityBytes;
    private boolean isWatched;
    private long bytes;
    private long totalAddedBytes;
    private long[] evictedVersionsByShard = new long[0];

    // The events are linked to each other, because an array for each shard would keep its largest size (HAZARDS A1).
    private @Nullable BufferedEvent oldestEvent;
    private @Nullable BufferedEvent newestEvent;

    // Events and chunks are reused. Otherwise every young garbage collection would have to copy the whole buffer.
    private final ArrayDeque<BufferedEvent> unusedEvents = new ArrayDeque<>();
    private Chunk currentChunk = new Chunk(0);
    private @Nullable Chunk unusedChunk;

    /** An array with the keys and values of consecutive events. */
    private static final class Chunk {
        final byte[] bytes;
        int usedBytes;
        int eventCount;

        Chunk(int capacity) {
            bytes = new byte[capacity];
        }
    }

    /** A buffered event, whose key and value are ranges of arrays. The key excludes the shard prefix. */
    private static final class BufferedEvent {
        @Nullable
        BufferedEvent nextOnNode;

        @Nullable
        BufferedEvent previousInShard;

        @Nullable
        BufferedEvent nextInShard;

        ShardEventBuffer shard;
        int shardId;
        KeyEvent.Kind kind;
        long version;
        int sizeBytes;

        @Nullable
        Chunk chunk;

        byte[] keyArray;
        int keyStart;
        int keyEnd;
        byte[] valueArray;
        int valueStart;
        int valueEnd;

        /** The row that has the value instead of {@link #valueArray}. */
        @Nullable
        AppendedRow appendedRow;

        byte[] key() {
            return Arrays.copyOfRange(keyArray, keyStart, keyEnd);
        }

        KeyEvent toKeyEvent() {
            byte[] value = appendedRow == null
                    ? Arrays.copyOfRange(valueArray, valueStart, valueEnd)
                    : KvRowCodec.value(appendedRow.bytes());
            return new KeyEvent(kind, key(), value, version);
        }
    }

    /**
     * Consecutive events of a shard, in version order.
     *
     * @param completeAfter the version after which no event is missing
     */
    record RecentEventBatch(List<KeyEvent> events, long completeAfter) {
        long lastVersion() {
            return events.isEmpty() ? completeAfter : events.getLast().version();
        }
    }

    /**
     * Creates an empty event buffer.
     *
     * @param baseCapacityBytes the capacity until the first watch is started
     */
    public WatchEventBuffer(long baseCapacityBytes) {
        this.baseCapacityBytes = baseCapacityBytes;
    }

    /** Creates an empty event buffer that has the given capacity once a watch has been started. */
    public static WatchEventBuffer withMaxCapacity(long bytes) {
        return new WatchEventBuffer(bytes / WATCHED_CAPACITY_FACTOR);
    }

    public long sizeBytes() {
        return bytes;
    }

    /** Returns the highest version of a shard that has been evicted, or 0. The simulator checks lost watches with it. */
    public long highestEvictedVersion(int shardId) {
        return shardId < evictedVersionsByShard.length ? evictedVersionsByShard[shardId] : 0;
    }

    /**
     * Returns how often new events have replaced half of the capacity that a node has before its first watch. That is
     * all the history that a new leader may have.
     */
    public long turnoverCount() {
        return totalAddedBytes / Math.max(1, baseCapacityBytes / 2);
    }

    /**
     * Records an event, and evicts the node's oldest events if the buffer is over capacity. The newest event is always
     * retained, however large it is.
     *
     * @param rowKey the key, including the shard prefix
     * @param row an array that contains the value, starting at {@code valueOffset}
     */
    void add(ShardMetadata shard, KeyEvent.Kind kind, byte[] rowKey, byte[] row, int valueOffset, long version) {
        BufferedEvent buffered = createEvent(shard, kind, rowKey, row.length, version);
        buffered.valueArray = row;
        buffered.valueStart = valueOffset;
        buffered.valueEnd = row.length;
        if (rowKey.length + row.length <= MAX_COPIED_BYTES) {
            moveToChunk(buffered);
        }
        addNewest(buffered);
    }

    /** Records an append with the shard's current version. The value is built only if a watch reads the event. */
    void addPut(ShardMetadata shard, byte[] rowKey, AppendedRow row) {
        BufferedEvent buffered = createEvent(shard, KeyEvent.Kind.PUT, rowKey, row.length(), shard.version);
        buffered.appendedRow = row;
        buffered.valueArray = rowKey; // Releases the chunk of a reused event.
        addNewest(buffered);
    }

    private BufferedEvent createEvent(
            ShardMetadata shard, KeyEvent.Kind kind, byte[] rowKey, int rowBytes, long version) {
        BufferedEvent buffered = unusedEvents.isEmpty() ? new BufferedEvent() : unusedEvents.pop();
        buffered.shard = shard.local.events;
        buffered.shardId = shard.id;
        buffered.kind = kind;
        buffered.version = version;
        buffered.sizeBytes = EVENT_OVERHEAD_BYTES + rowKey.length + rowBytes;
        buffered.keyArray = rowKey;
        buffered.keyStart = ShardMetadata.PREFIX_BYTES;
        buffered.keyEnd = rowKey.length;
        return buffered;
    }

    private void addNewest(BufferedEvent buffered) {
        buffered.shard.addNewest(buffered);
        if (newestEvent == null) {
            oldestEvent = buffered;
        } else {
            newestEvent.nextOnNode = buffered;
        }
        newestEvent = buffered;
        bytes += buffered.sizeBytes;
        totalAddedBytes += buffered.sizeBytes;
        if (buffered.shard.listener != null) {
            buffered.shard.listener.onEvent(buffered.kind, buffered.key(), buffered.version);
        }
        while (bytes > (isWatched ? WATCHED_CAPACITY_FACTOR : 1) * baseCapacityBytes && oldestEvent != newestEvent) {
            evictOldest();
        }
    }

    private void moveToChunk(BufferedEvent event) {
        int keyBytes = event.keyEnd - event.keyStart;
        int valueBytes = event.valueEnd - event.valueStart;
        if (currentChunk.usedBytes + keyBytes + valueBytes > currentChunk.bytes.length) {
            currentChunk = unusedChunk == null ? new Chunk(CHUNK_BYTES) : unusedChunk;
            currentChunk.usedBytes = 0;
            unusedChunk = null;
        }
        Chunk chunk = currentChunk;
        System.arraycopy(event.keyArray, event.keyStart, chunk.bytes, chunk.usedBytes, keyBytes);
        System.arraycopy(event.valueArray, event.valueStart, chunk.bytes, chunk.usedBytes + keyBytes, valueBytes);
        event.chunk = chunk;
        event.keyArray = chunk.bytes;
        event.keyStart = chunk.usedBytes;
        event.keyEnd = event.keyStart + keyBytes;
        event.valueArray = chunk.bytes;
        event.valueStart = event.keyEnd;
        event.valueEnd = event.valueStart + valueBytes;
        chunk.usedBytes = event.valueEnd;
        chunk.eventCount++;
    }

    private void evictOldest() {
        CodeProbe.WATCH_HISTORY_FULL.hit();
        BufferedEvent oldest = oldestEvent;
        oldestEvent = oldest.nextOnNode;
        oldest.nextOnNode = null;
        bytes -= oldest.sizeBytes;
        oldest.shard.removeOldest(oldest);
        if (oldest.shardId >= evictedVersionsByShard.length) {
            evictedVersionsByShard = Arrays.copyOf(evictedVersionsByShard, oldest.shardId + 1);
        }
        evictedVersionsByShard[oldest.shardId] = Math.max(evictedVersionsByShard[oldest.shardId], oldest.version);
        Chunk chunk = oldest.chunk;
        if (chunk == null) {
            return; // Reusing this event would keep its large arrays in memory.
        }
        if (--chunk.eventCount == 0 && chunk != currentChunk) {
            unusedChunk = chunk;
        }
        if (unusedEvents.size() < MAX_UNUSED_EVENTS) {
            oldest.chunk = null;
            unusedEvents.push(oldest);
        }
    }

    void enableLargerCapacity() {
        isWatched = true;
    }

    /** The buffered watch events of one shard. */
    public static final class ShardEventBuffer {
        /** Receives each event of a shard as it is recorded, which is in the middle of applying an entry. */
        public interface Listener {
            void onEvent(KeyEvent.Kind kind, byte[] key, long version);
        }

        /**
         * The matching events of consecutive versions.
         *
         * @param upToVersion the version up to which the list is complete
         */
        public record Page(List<KeyEvent> events, long upToVersion, long sizeBytes) {}

        private @Nullable BufferedEvent newest;

        /** All events with a version higher than this one are buffered. */
        private long completeAfter;

        private long lastVersion;

        /** No key has been deleted or has expired after this version. */
        private long lastRemovalVersion;

        private @Nullable Listener listener;

        /**
         * Creates an empty buffer for a shard that reached this version without producing events on this node, that is,
         * through a restart, a snapshot, a migration or a restore.
         */
        ShardEventBuffer(long version) {
            completeAfter = version;
            lastVersion = version;
            lastRemovalVersion = version;
        }

        private void addNewest(BufferedEvent event) {
            event.previousInShard = newest;
            if (newest != null) {
                newest.nextInShard = event;
            }
            newest = event;
            lastVersion = event.version;
            if (event.kind == KeyEvent.Kind.DELETE || event.kind == KeyEvent.Kind.EXPIRE) {
                lastRemovalVersion = event.version;
            }
        }

        private void removeOldest(BufferedEvent event) {
            if (event.nextInShard == null) {
                newest = null;
            } else {
                event.nextInShard.previousInShard = null;
                event.nextInShard = null;
            }
            completeAfter = event.version;
        }

        long historyStartVersion() {
            return completeAfter;
        }

        public long lastVersion() {
            return lastVersion;
        }

        public void setListener(@Nullable Listener newListener) {
            listener = newListener;
        }

        /** Returns whether the shard has reached this version, and no event after it is missing. */
        public boolean covers(long version) {
            return version >= completeAfter && version <= lastVersion;
        }

        /**
         * Returns false if none of the given keys, which are all missing now, has been written after {@code version}.
         * The result is true if the events that would show this have been evicted.
         */
        boolean mayHaveExistedAfter(long version, Set<ByteBuffer> missingKeys) {
            if (version >= lastRemovalVersion && version <= lastVersion) {
                return false;
            }
            for (BufferedEvent each = newest; each != null && each.version > version; each = each.previousInShard) {
                if (each.kind == KeyEvent.Kind.PUT
                        && missingKeys.contains(
                                ByteBuffer.wrap(each.keyArray, each.keyStart, each.keyEnd - each.keyStart))) {
                    return true;
                }
            }
            return !covers(version);
        }

        /** Returns whether there are events after this version, and none of them is missing. */
        public boolean hasEventsAfter(long version) {
            return covers(version) && version < lastVersion;
        }

        /**
         * Returns about one page of the events after {@code version} that match the watch, or a CONFLICT rejection if
         * that version is outside the buffered range.
         */
        Response readPage(Request.Watch watch, long version, int groupId, long index) {
            if (!covers(version)) {
                String problem = version > lastVersion
                        ? ("is only at version %d, so version %d is from another cluster, or from before a restore")
                                .formatted(lastVersion, version)
                        : "was restored, or no longer keeps the events after version %d, only those after %d"
                                .formatted(version, completeAfter);
                String message = "Shard %d %s. Start a new watch first, and then read the keys again."
                        .formatted(watch.shardId(), problem);
                return new Response.Refused(Response.Code.CONFLICT, message, 0);
            }
            Page page = read(
                    version,
                    Limits.TARGET_PAGE_BYTES,
                    (kind, key) -> watch.scope().covers(watch.watched(), kind, key, 0));
            return new Response.Events(page.events(), page.upToVersion(), groupId, index);
        }

        /**
         * Returns the matching events after a version that this buffer {@linkplain #covers covers}. The page ends with
         * the version that reaches {@code maxBytes}, which must be positive.
         */
        public Page read(long afterVersion, long maxBytes, BiPredicate<KeyEvent.Kind, byte[]> filter) {
            List<KeyEvent> events = new ArrayList<>();
            long pageBytes = 0;
            long upTo = afterVersion;
            for (BufferedEvent each : eventsAfter(afterVersion)) {
                if (pageBytes >= maxBytes && each.version != upTo) {
                    break;
                }
                upTo = each.version;
                if (filter.test(each.kind, each.key())) {
                    events.add(each.toKeyEvent());
                    pageBytes += each.sizeBytes;
                }
            }
            return new Page(events, upTo, pageBytes);
        }

        /**
         * Returns the next events to be sent to the group to which the shard migrates.
         *
         * @param afterVersion the version up to which events have been sent
         * @param totalBytes the size of the newest events, which are the only ones that migrate
         * @param pageBytes the size at which the batch ends, as in {@link #read}
         */
        RecentEventBatch eventsForMigration(long afterVersion, long totalBytes, long pageBytes) {
            long after = Math.max(afterVersion, findStartOfNewestEvents(totalBytes));
            return new RecentEventBatch(
                    read(after, pageBytes, (kind, key) -> true).events(), after);
        }

        /** Returns the version after which all events are buffered and fit into {@code maxBytes}. */
        private long findStartOfNewestEvents(long maxBytes) {
            long bytes = 0;
            for (BufferedEvent each = newest; each != null; each = each.previousInShard) {
                bytes += each.sizeBytes;
                if (bytes > maxBytes) {
                    return each.version;
                }
            }
            return completeAfter;
        }

        private ArrayDeque<BufferedEvent> eventsAfter(long version) {
            ArrayDeque<BufferedEvent> events = new ArrayDeque<>();
            for (BufferedEvent each = newest; each != null && each.version > version; each = each.previousInShard) {
                events.addFirst(each);
            }
            return events;
        }
    }
}
