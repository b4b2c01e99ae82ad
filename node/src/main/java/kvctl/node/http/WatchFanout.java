package kvctl.node.http;

import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import java.io.ByteArrayOutputStream;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import kvctl.client.KvClient;
import kvctl.client.Watch;
import kvctl.node.gateway.WatchEventMemoryBudget;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.WatchTarget;
import org.jspecify.annotations.Nullable;

/**
 * Encodes the events of one {@link Watch} once, for all {@link WatchStream}s that follow it. The encoded events form a
 * list of chunks, in which each stream has its own place. The list grows only while some stream is at its end, and a
 * chunk is released when the slowest stream has written it.
 *
 * <p>Every stream starts with a fan-out of its own, so that it starts exactly where it has asked to. It joins the shared
 * one of its target as soon as both are at the same position. A fan-out is confined to the gateway's event loop.
 */
final class WatchFanout {
    /** The size at which a chunk is complete. A stream writes one chunk at a time. */
    private static final int CHUNK_BYTES = 4 << 10;

    /**
     * The interval at which streams are sent the watch's position if it has changed. Otherwise a client's position could
     * fall behind the event history that nodes retain.
     */
    private static final long POSITION_INTERVAL_SECONDS = 2;

    /** After this many intervals an unchanged position is sent too, so that proxies do not close an idle stream. */
    private static final int KEEP_ALIVE_INTERVALS = 5;

    /** Consecutive server-sent events. */
    static final class Chunk {
        private byte[] text;

        /** The data of a large event that {@link #text} begins, or null. It is encoded for each stream as it is read. */
        private @Nullable StreamedJsonDocument largeData;

        private int eventCount;

        /** The number of streams that have yet to write this chunk. */
        private int unwrittenCount;

        @Nullable
        Chunk next;

        ChannelFuture writeTo(ChannelHandlerContext ctx) {
            return ServerSentEvents.send(ctx, text, largeData);
        }
    }

    private final WatchStreams all;
    private final WatchTarget target;
    private final Watch watch;
    private final WatchEventMemoryBudget.ClientMemoryAccount account;
    private final Set<WatchStream> streams = new LinkedHashSet<>(2);

    /** The newest chunk that all streams have written. Its content has been released. */
    private Chunk head = new Chunk();

    private Chunk tail = head;

    /** The number of streams that have written all chunks. */
    private int streamsAtTail;

    /** The read of the watch whose events have not been encoded yet, or null. */
    private @Nullable CompletableFuture<List<KeyEvent>> read;

    private @Nullable Future<?> timer;
    private int sentPositionHash;
    private int quietIntervals;

    /** Whether the last chunk reports that the watch has failed, or the fan-out has been closed. */
    private boolean hasEnded;

    WatchFanout(WatchStreams all, WatchTarget target, Watch watch, WatchEventMemoryBudget budget) {
        this.all = all;
        this.target = target;
        this.watch = watch;
        this.account = budget.openAccount(this::disconnectSlowestStreams);
        watch.setEventInterner(event -> account.reserveForSharedEvent(event, 0));
    }

    CompletableFuture<Void> begun() {
        return watch.begun();
    }

    /** Sends the first event, after the watch has been established. */
    void start() {
        if (hasEnded) {
            return;
        }
        String position = watch.position();
        sentPositionHash = position.hashCode();
        append(ServerSentEvents.encodeEvent("begun", position, Map.of("position", position)), null, 0);
        timer = all.executor()
                .scheduleWithFixedDelay(
                        this::sendPosition, POSITION_INTERVAL_SECONDS, POSITION_INTERVAL_SECONDS, TimeUnit.SECONDS);
    }

    // --- Streams ---

    /** Adds a stream that receives the chunks from now on. */
    void add(WatchStream stream) {
        streams.add(stream);
        stream.fanout = this;
        stream.written = tail;
        streamsAtTail++;
    }

    boolean contains(WatchStream stream) {
        return streams.contains(stream);
    }

    /** Removes a stream, if it is still there, and closes the watch after the last one. */
    void remove(WatchStream stream) {
        if (!streams.remove(stream)) {
            return;
        }
        streamsAtTail -= stream.written == tail ? 1 : 0;
        for (Chunk chunk = stream.written.next; chunk != null; chunk = chunk.next) {
            chunk.unwrittenCount--;
        }
        stream.written = null; // The list must not stay reachable through a stream whose connection is still closing.
        releaseWrittenChunks();
        if (streams.isEmpty()) {
            hasEnded = true;
            if (timer != null) {
                timer.cancel(false);
            }
            account.close();
            watch.close();
            all.onClosed(target, this);
        }
    }

    void onChunkWritten(WatchStream stream) {
        if (!streams.contains(stream)) {
            return;
        }
        stream.written = stream.written.next;
        stream.written.unwrittenCount--;
        releaseWrittenChunks();
        if (stream.written != tail) {
            all.scheduleWrite(stream);
            return;
        }
        streamsAtTail++;
        if (hasEnded) {
            stream.ctx.close();
        } else if (streamsAtTail == 1 || head == tail) {
            encodeAvailableEvents();
            tryJoinSharedFanout();
        }
    }

    private void releaseWrittenChunks() {
        while (head.next != null && head.next.unwrittenCount == 0) {
            head = head.next;
            account.adjustEncodedBytes(-head.text.length);
            for (int i = 0; i < head.eventCount; i++) {
                account.releaseOldest();
            }
            head.text = null;
            head.largeData = null;
        }
    }

    private void disconnectSlowestStreams() {
        Chunk oldest = head;
        for (WatchStream stream :
                streams.stream().filter(each -> each.written == oldest).toList()) {
            remove(stream);
            WatchEventMemoryBudget.disconnect(stream.ctx.channel());
        }
    }

    /** Returns whether the other's streams should join this fan-out: it must be larger, and not stalled altogether. */
    boolean shouldAbsorb(WatchFanout other) {
        return !hasEnded && streamsAtTail > 0 && streams.size() >= other.streams.size();
    }

    private void tryJoinSharedFanout() {
        if (head != tail || !isPositionEncoded()) {
            return;
        }
        WatchFanout shared = all.sharedFanout(target, this);
        if (shared != this
                && shared.isPositionEncoded()
                && shared.watch.position().equals(watch.position())) {
            for (WatchStream stream : List.copyOf(streams)) {
                remove(stream);
                shared.add(stream);
            }
        }
    }

    // --- Events ---

    /** Returns whether the chunks have all events up to the watch's position. */
    private boolean isPositionEncoded() {
        return !hasEnded && (read == null || !read.isDone());
    }

    /** Appends about one chunk of the events that have arrived, or waits for the next one. */
    private void encodeAvailableEvents() {
        if (hasEnded || streamsAtTail == 0) {
            return;
        }
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        Chunk previousTail = tail;
        int eventCount = 0;
        while (!hasEnded
                && tail == previousTail
                && text.size() < CHUNK_BYTES
                && startRead().isDone()) {
            List<KeyEvent> events = takeEvents(text);
            String position = watch.position();
            sentPositionHash = position.hashCode();
            for (int i = 0; i < events.size(); i++) {
                // Only the last event of a version has the position as its id.
                StreamedJsonDocument large = encode(events.get(i), i == events.size() - 1 ? position : null, text);
                eventCount++;
                if (large != null || text.size() >= CHUNK_BYTES) {
                    append(text.toByteArray(), large, eventCount);
                    text.reset();
                    eventCount = 0;
                }
            }
        }
        if (text.size() > 0) {
            append(text.toByteArray(), null, eventCount);
        }
    }

    private CompletableFuture<List<KeyEvent>> startRead() {
        if (read == null) {
            read = watch.nextAsync();
            if (!read.isDone()) {
                read.whenComplete((events, failure) -> all.executor().execute(this::encodeAvailableEvents));
            }
        }
        return read;
    }

    /** Returns the events of the completed read. If the watch has failed, it writes the final event to {@code text}. */
    private List<KeyEvent> takeEvents(ByteArrayOutputStream text) {
        CompletableFuture<List<KeyEvent>> completed = read;
        read = null;
        return completed
                .exceptionally(failure -> {
                    hasEnded = true;
                    String reason = KvClient.failure(failure).getMessage();
                    text.writeBytes(ServerSentEvents.encodeEvent("ended", null, Map.of("error", reason)));
                    return List.of();
                })
                .join();
    }

    /** Encodes an event, except for its data if that is large. Returns that data, or null. */
    private static @Nullable StreamedJsonDocument encode(
            KeyEvent event, @Nullable String id, ByteArrayOutputStream text) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("key", event.key());
        if (event.kind() == KeyEvent.Kind.PUT) {
            fields.put("value", event.value());
        }
        fields.put("version", event.version());
        StreamedJsonDocument large = Json.toStreamedJsonIfLarge(fields);
        text.writeBytes(
                large == null
                        ? ServerSentEvents.encodeEvent(event.kind().word(), id, fields)
                        : ServerSentEvents.encodeEventPrefix(event.kind().word(), id));
        return large;
    }

    private void sendPosition() {
        tryJoinSharedFanout();
        if (streamsAtTail > 0 && isPositionEncoded()) {
            String position = watch.position();
            if (position.hashCode() != sentPositionHash || ++quietIntervals >= KEEP_ALIVE_INTERVALS) {
                sentPositionHash = position.hashCode();
                append(ServerSentEvents.encodeId(position), null, 0);
            }
        }
    }

    private void append(byte[] text, @Nullable StreamedJsonDocument largeData, int eventCount) {
        Chunk chunk = new Chunk();
        chunk.text = text;
        chunk.largeData = largeData;
        chunk.eventCount = eventCount;
        chunk.unwrittenCount = streams.size();
        account.adjustEncodedBytes(text.length);
        tail.next = chunk;
        tail = chunk;
        streamsAtTail = 0;
        quietIntervals = 0;
        streams.forEach(all::scheduleWrite);
    }
}
