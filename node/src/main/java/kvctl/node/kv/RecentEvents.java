package kvctl.node.kv;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * A bounded buffer of the recent key events of all shards on a node, from which watches are served. The events are held
 * only in memory and are not part of the replicated state. Every replica records them as it applies entries, so a new
 * leader has them too. Each shard tracks the version after which its events are complete, so a watch never silently
 * skips a gap (HAZARDS T5).
 */
public final class RecentEvents {
    /** The estimated memory use of an event, excluding its key and value. */
    private static final int EVENT_BYTES = 96;

    /** The factor by which the buffer's capacity grows once a client has started a watch on this node. */
    private static final int WATCHED_TIMES = 4;

    private final ArrayDeque<Kept> all = new ArrayDeque<>();
    private final long usualBytes;
    private boolean isWatched;
    private long bytes;

    /**
     * A buffered event. To avoid copying, it shares the arrays that the write has already allocated.
     *
     * @param rowKey the key, including the shard prefix
     * @param row an array that contains the value, starting at {@code valueOffset}
     */
    private record Kept(OfShard shard, KeyEvent.Kind kind, byte[] rowKey, byte[] row, int valueAt, long version) {
        int bytes() {
            return EVENT_BYTES + rowKey.length + row.length;
        }

        KeyEvent event() {
            byte[] key = Arrays.copyOfRange(rowKey, Shard.KEY_BYTES, rowKey.length);
            return new KeyEvent(kind, key, Arrays.copyOfRange(row, valueAt, row.length), version);
        }
    }

    /**
     * The most recent events of a shard, in version order.
     *
     * @param completeAfter the version after which no event is missing
     */
    record Tail(List<KeyEvent> events, long completeAfter) {}

    /**
     * Creates an empty event buffer.
     *
     * @param baseCapacityBytes the capacity until the first watch is started
     */
    public RecentEvents(long usualBytes) {
        this.usualBytes = usualBytes;
    }

    /**
     * Records an event, and evicts the node's oldest events if the buffer is over capacity. The newest event is always
     * retained, however large it is.
     */
    void add(Shard shard, KeyEvent.Kind kind, byte[] rowKey, byte[] row, int valueAt, long version) {
        Kept kept = new Kept(shard.events, kind, rowKey, row, valueAt, version);
        shard.events.kept.add(kept);
        shard.events.lastVersion = version;
        all.add(kept);
        bytes += kept.bytes();
        while (bytes > (isWatched ? WATCHED_TIMES : 1) * usualBytes && all.size() > 1) {
            Kept oldest = all.remove();
            bytes -= oldest.bytes();
            oldest.shard.completeAfter = oldest.shard.kept.remove().version;
        }
    }

    void watched() {
        isWatched = true;
    }

    /** The buffered watch events of one shard. */
    static final class OfShard {
        private final ArrayDeque<Kept> kept = new ArrayDeque<>(0);

        /** All events with a version higher than this one are buffered. */
        private long completeAfter;

        private long lastVersion;

        /**
         * Creates an empty buffer for a shard that reached this version without producing events on this node, that is,
         * through a restart, a snapshot, a migration or a restore.
         */
        OfShard(long version) {
            completeAfter = version;
            lastVersion = version;
        }

        long completeAfter() {
            return completeAfter;
        }

        long lastVersion() {
            return lastVersion;
        }

        /**
         * Returns about one page of the events after {@code version} that match the watch, or a CONFLICT rejection if
         * that version is outside the buffered range.
         */
        Response answer(Request.Watch watch, long version, int groupId, long index) {
            if (version < completeAfter || version > lastVersion) {
                String problem = version > lastVersion
                        ? "has only come to version %d, so version %d is of another cluster, or of this one before a restore"
                                .formatted(lastVersion, version)
                        : "was restored, or no longer keeps the events after version %d, only those after %d"
                                .formatted(version, completeAfter);
                String message = "Shard %d %s. Start a new watch first, and then read the keys again."
                        .formatted(watch.shardId(), problem);
                return new Response.Refused(Response.Code.CONFLICT, message, 0);
            }
            List<KeyEvent> events = new ArrayList<>();
            long found = 0;
            long upTo = version;
            for (Kept each : newest(version, Long.MAX_VALUE)) {
                if (found >= Limits.TARGET_PAGE_BYTES && each.version != upTo) {
                    break;
                }
                upTo = each.version;
                if (watch.scope().covers(watch.watched(), each.kind, each.rowKey, Shard.KEY_BYTES)) {
                    events.add(each.event());
                    found += each.bytes();
                }
            }
            return new Response.Events(events, upTo, groupId, index);
        }

        /**
         * Returns the newest events that fit into {@code maxBytes}, to be sent to the group to which the shard
         * migrates.
         */
        Tail tail(int mostBytes) {
            ArrayDeque<Kept> tail = newest(completeAfter, mostBytes);
            // If the tail was truncated, its oldest version may be missing some events, so that version is left out.
            boolean isAll = tail.size() == kept.size();
            long after = isAll ? completeAfter : tail.isEmpty() ? lastVersion : tail.element().version;
            return new Tail(
                    tail.stream()
                            .filter(each -> each.version > after)
                            .map(Kept::event)
                            .toList(),
                    after);
        }

        private ArrayDeque<Kept> newest(long afterVersion, long mostBytes) {
            ArrayDeque<Kept> newest = new ArrayDeque<>();
            long left = mostBytes;
            for (Iterator<Kept> back = kept.descendingIterator(); back.hasNext(); ) {
                Kept each = back.next();
                left -= each.bytes();
                if (each.version <= afterVersion || left < 0) {
                    break;
                }
                newest.addFirst(each);
            }
            return newest;
        }
    }
}
