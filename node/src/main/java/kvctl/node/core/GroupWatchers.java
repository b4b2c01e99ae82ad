package kvctl.node.core;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.WatchEventBuffer.ShardEventBuffer;
import kvctl.node.memory.MemoryShare;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Request;
import kvctl.protocol.Response.StreamUpdate.Range;
import kvctl.protocol.WatchTarget;
import kvctl.watch.WatchIndex;
import org.jspecify.annotations.Nullable;

/**
 * The watchers of one group that this node leads, indexed by their targets. Applying a write looks up its matches, so an
 * idle watcher costs memory but no time. Only the node's event loop thread uses this class.
 */
final class GroupWatchers {
    final int groupId;
    final KvStateMachine machine;
    private final MemoryShare memory;
    private final Consumer<Watcher> onUnread;
    private final Set<Watcher> watchers = new LinkedHashSet<>();
    private final Map<Long, Watcher> streams = new HashMap<>();
    private final WatchIndex<Set<Watcher>> index = new WatchIndex<>();
    private final Map<Integer, WatchedShard> shards = new TreeMap<>();
    private long statusChangeCount;

    /** The next events of a stream, and the shards that have been removed from it. */
    record Page(List<Range> ranges, List<Integer> movedShards) {}

    /**
     * Creates an empty set of watchers.
     *
     * @param memory the share to which the watchers are charged
     * @param onUnread receives each watcher that may have new events
     */
    GroupWatchers(int groupId, KvStateMachine machine, MemoryShare memory, Consumer<Watcher> onUnread) {
        this.groupId = groupId;
        this.machine = machine;
        this.memory = memory;
        this.onUnread = onUnread;
    }

    /** Returns a copy of the list of watchers. */
    List<Watcher> watchers() {
        return List.copyOf(watchers);
    }

    int size() {
        return watchers.size();
    }

    @Nullable
    Watcher stream(long streamId) {
        return streams.get(streamId);
    }

    Watcher add(@Nullable Long streamId, long serial) {
        Watcher watcher = new Watcher(this, streamId, serial);
        watchers.add(watcher);
        if (streamId != null) {
            streams.put(streamId, watcher);
        }
        memory.add(Watcher.BASE_BYTES);
        return watcher;
    }

    void remove(Watcher watcher) {
        List.copyOf(watcher.targets).forEach(target -> removeTarget(watcher, target));
        watchers.remove(watcher);
        streams.remove(watcher.streamId);
        memory.add(-Watcher.BASE_BYTES - (long) Watcher.SHARD_BYTES * watcher.cursors.size());
    }

    void addTarget(Watcher watcher, WatchTarget target) {
        if (!watcher.targets.add(target)) {
            return;
        }
        memory.add(Watcher.memoryBytes(target));
        Set<Watcher> others = index.get(target);
        if (others == null) {
            index.put(target, watcher.singleton);
        } else if (others.size() > 1) {
            others.add(watcher);
        } else {
            Set<Watcher> both = new LinkedHashSet<>(4);
            both.addAll(others);
            both.add(watcher);
            index.put(target, both);
        }
    }

    void removeTarget(Watcher watcher, WatchTarget target) {
        if (!watcher.removeTarget(target)) {
            return;
        }
        memory.add(-Watcher.memoryBytes(target));
        Set<Watcher> sharing = index.get(target);
        if (sharing.size() == 1) {
            index.remove(target);
        } else {
            sharing.remove(watcher);
            if (sharing.size() == 1) {
                index.put(target, sharing.iterator().next().singleton);
            }
        }
    }

    /** Adds a shard to a watcher, or moves the watcher's position in it. */
    void addShard(Watcher watcher, int shardId, long afterVersion) {
        WatchedShard shard = shards.computeIfAbsent(shardId, id -> new WatchedShard(id, this, machine));
        shard.refresh();
        long lastVersion = shard.history().lastVersion();
        Watcher.Cursor cursor =
                new Watcher.Cursor(shard, afterVersion == Request.Watch.NOW ? lastVersion : afterVersion);
        if (shard.isServed() && cursor.unreadAfter == lastVersion) {
            cursor.unreadAfter = Watcher.Cursor.NO_UNREAD_EVENTS;
        }
        int position = watcher.findCursor(shardId);
        if (position >= 0) {
            watcher.cursors.set(position, cursor);
        } else {
            watcher.cursors.add(-position - 1, cursor);
            memory.add(Watcher.SHARD_BYTES);
        }
    }

    void markMatchingWatchers(int shardId, KeyEvent.Kind kind, byte[] key, long afterVersion) {
        index.forEachMatch(kind, key, matching -> markWatchers(matching, shardId, afterVersion));
    }

    void markAllWatchers(int shardId, long afterVersion) {
        markWatchers(watchers, shardId, afterVersion);
    }

    private void markWatchers(Set<Watcher> candidates, int shardId, long afterVersion) {
        for (Watcher watcher : candidates) {
            if (watcher.markUnread(shardId, afterVersion)) {
                onUnread.accept(watcher);
            }
        }
    }

    /** Marks the watchers of the shards that have been frozen since the last call, so that they follow at once. */
    void detectMigrations() {
        if (statusChangeCount != machine.shardStatusChangeCount()) {
            statusChangeCount = machine.shardStatusChangeCount();
            shards.values().forEach(WatchedShard::refresh);
        }
    }

    /**
     * Reads the next events of a stream and advances its positions. For a shard that has migrated away, the events that
     * are still here are delivered before the shard is removed.
     *
     * @param maxBytes the size of the events beyond which no further version is read
     * @param reportsAll whether to include the shards that have not advanced
     */
    Page read(Watcher watcher, long maxBytes, boolean reportsAll) {
        Page page = new Page(new ArrayList<>(), new ArrayList<>());
        long remainingBytes = maxBytes;
        int count = watcher.cursors.size();
        int first = watcher.firstCursorIndex;
        for (int i = 0; i < count; i++) {
            Watcher.Cursor cursor = watcher.cursors.get((first + i) % count);
            if (remainingBytes > 0) {
                watcher.firstCursorIndex = (first + i + 1) % count;
            }
            remainingBytes -= readShard(watcher, cursor, remainingBytes, reportsAll, page);
        }
        for (int shardId : page.movedShards) {
            watcher.cursors.remove(watcher.findCursor(shardId));
            memory.add(-Watcher.SHARD_BYTES);
        }
        return page;
    }

    /** Adds the next range of one shard to the page, and returns the size of its events. */
    private long readShard(Watcher watcher, Watcher.Cursor cursor, long maxBytes, boolean reportsAll, Page page) {
        WatchedShard shard = cursor.shard;
        shard.refresh();
        ShardEventBuffer history = shard.history();
        long from = cursor.readPosition();
        long after = cursor.sentVersion;
        ShardEventBuffer.Page found = new ShardEventBuffer.Page(List.of(), from, 0);
        if (!shard.isServed() && !history.hasEventsAfter(from)) {
            page.movedShards.add(shard.id);
        } else if (!history.covers(from)) {
            // The client sees the gap between this range and the previous one.
            after = history.lastVersion();
            found = new ShardEventBuffer.Page(List.of(), after, 0);
        } else if (maxBytes > 0 && from < history.lastVersion()) {
            found = history.read(
                    from, maxBytes, (kind, key) -> index.anyMatch(kind, key, set -> set.contains(watcher)));
        }
        if (found.upToVersion() != cursor.sentVersion || reportsAll && shard.isServed()) {
            long current = shard.isServed() ? history.lastVersion() : Request.Watch.NOW;
            page.ranges.add(new Range(shard.id, after, found.upToVersion(), current, found.events()));
        }
        cursor.sentVersion = found.upToVersion();
        boolean isComplete = shard.isServed() && cursor.sentVersion == history.lastVersion();
        cursor.unreadAfter = isComplete ? Watcher.Cursor.NO_UNREAD_EVENTS : cursor.sentVersion;
        return found.sizeBytes();
    }

    /** Stops listening to the shards, after the last watcher has been removed. */
    void close() {
        shards.values().forEach(WatchedShard::stopListening);
    }
}
