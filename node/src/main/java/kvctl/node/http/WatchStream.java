package kvctl.node.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Watch;
import kvctl.node.net.EventBudget;
import kvctl.node.net.Gateway;
import kvctl.protocol.KeyEvent;

/**
 * Streams the changes of a key or prefix as server-sent events until the client disconnects. The event ids are
 * positions of the {@link Watch}, so a client that reconnects to any node with {@code Last-Event-ID} misses nothing.
 */
final class WatchStream {
    private static final List<String> PARAMETERS = List.of("key", "prefix", "after");

    /**
     * The interval at which the stream sends its current position. Otherwise the client's position could fall behind
     * the history that nodes retain. The write also detects a disconnected client.
     */
    private static final long POSITION_EVERY_S = 2;

    private final ChannelHandlerContext ctx;
    private final Watch watch;
    private final EventBudget.Account account;

    /** The events that were taken from the watch but are not completely written yet. They all have the same version. */
    private final ArrayDeque<KeyEvent> unwritten = new ArrayDeque<>();

    WatchStream(ChannelHandlerContext ctx, Gateway node, HttpRequest request) throws HttpException {
        Map<String, String> said = KeyRequest.parameters(request, PARAMETERS);
        if (said.containsKey("key") == said.containsKey("prefix")) {
            throw HttpException.bad("A watch needs either a key or a prefix. Try /v1/watch?key=city");
        }
        KeyEvent.Scope scope = said.containsKey("key") ? KeyEvent.Scope.KEY : KeyEvent.Scope.PREFIX;
        byte[] watched = said.getOrDefault("key", said.get("prefix")).getBytes(ISO_8859_1);
        this.ctx = ctx;
        this.watch = node.watcher().watch(scope, watched, request.headers().get("Last-Event-ID", said.get("after")));
        this.account = node.eventBudget().open(ctx.channel());
        watch.internEvents(event -> account.reserveShared(event, 0));
        ctx.channel().closeFuture().addListener(done -> watch.close());
    }

    /**
     * Starts the event stream once the watch is established.
     *
     * @param onRejected receives the error if the watch cannot be started
     */
    void begin(Consumer<HttpException> refused) {
        watch.begun().whenComplete((begun, failure) -> {
            if (failure != null) {
                refused.accept(refusal(KvClient.failure(failure)));
                return;
            }
            EventStream.begin(ctx);
            Future<?> clock = ctx.executor()
                    .scheduleAtFixedRate(this::tellPosition, POSITION_EVERY_S, POSITION_EVERY_S, TimeUnit.SECONDS);
            ctx.channel().closeFuture().addListener(done -> clock.cancel(false));
            String told = watch.position();
            EventStream.send(ctx, "begun", told, Map.of("position", told));
            takeNext();
        });
    }

    /**
     * Converts a failure to start the watch to an HTTP error. A position that cannot be resumed yields 410, because
     * only an error status stops a browser from reconnecting.
     */
    private static HttpException refusal(KvException failure) {
        return failure.code() == KvException.Code.CONFLICT
                ? new HttpException(HttpResponseStatus.GONE, failure.getMessage())
                : HttpException.of(failure);
    }

    private void tellPosition() {
        if (unwritten.isEmpty() && ctx.channel().isWritable()) {
            EventStream.sendId(ctx, watch.position());
        }
    }

    /**
     * Fetches the next events from the watch. It is called only after the previous events have been written, so a slow
     * client holds little memory.
     */
    private void takeNext() {
        watch.nextAsync().whenComplete((events, failure) -> {
            if (failure != null) {
                String why = KvClient.failure(failure).getMessage();
                EventStream.send(ctx, "ended", null, Map.of("error", why)).addListener(ChannelFutureListener.CLOSE);
                return;
            }
            unwritten.addAll(events);
            writeNext(watch.position());
        });
    }

    /** Writes the pending events one at a time. Only the last event of a version carries the position as its id. */
    private void writeNext(String position) {
        KeyEvent event = unwritten.element();
        String id = unwritten.size() == 1 ? position : null;
        EventStream.sendChange(ctx, event.kind().word(), id, fields(event)).addListener(done -> {
            if (!done.isSuccess()) {
                ctx.close();
                return;
            }
            unwritten.remove();
            account.releaseOldest();
            ctx.executor().execute(unwritten.isEmpty() ? this::takeNext : () -> writeNext(position));
        });
    }

    private static Map<String, Object> fields(KeyEvent event) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("key", event.key());
        if (event.kind() == KeyEvent.Kind.PUT) {
            fields.put("value", event.value());
        }
        fields.put("version", event.version());
        return fields;
    }
}
