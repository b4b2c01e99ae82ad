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
import kvctl.node.net.Gateway;
import kvctl.node.net.WatchEventMemoryBudget;
import kvctl.protocol.KeyEvent;

/**
 * Streams the changes of a key or prefix as server-sent events until the client disconnects. The event ids are
 * positions of the {@link Watch}, so a client that reconnects to any node with {@code Last-Event-ID} misses nothing.
 */
final class WatchStream {
    private static final List<String> PARAMETERS = List.of("key", "prefix", "after");

    /**
     * The interval at which the stream sends the watch's current resume position. Otherwise the client's position could
     * fall behind the event history that nodes retain. The write also detects a disconnected client.
     */
    private static final long POSITION_INTERVAL_SECONDS = 2;

    private final ChannelHandlerContext ctx;
    private final Watch watch;
    private final WatchEventMemoryBudget.ClientMemoryAccount account;

    /** The events that were taken from the watch but are not completely written yet. They all have the same version. */
    private final ArrayDeque<KeyEvent> pendingEvents = new ArrayDeque<>();

    WatchStream(ChannelHandlerContext ctx, Gateway gateway, HttpRequest request) throws HttpException {
        Map<String, String> parameters = KeyRequest.parseParameters(request, PARAMETERS);
        if (parameters.containsKey("key") == parameters.containsKey("prefix")) {
            throw HttpException.badRequest("A watch needs either a key or a prefix. Try /v1/watch?key=city");
        }
        KeyEvent.Scope scope = parameters.containsKey("key") ? KeyEvent.Scope.KEY : KeyEvent.Scope.PREFIX;
        byte[] watched =
                parameters.getOrDefault("key", parameters.get("prefix")).getBytes(ISO_8859_1);
        this.ctx = ctx;
        this.watch = gateway.clients()
                .watchClient()
                .watch(scope, watched, request.headers().get("Last-Event-ID", parameters.get("after")));
        this.account = gateway.memory().watchEventBudget().openAccount(ctx.channel());
        watch.setEventInterner(event -> account.reserveForSharedEvent(event, 0));
        ctx.channel().closeFuture().addListener(done -> watch.close());
    }

    /**
     * Starts the event stream once the watch is established.
     *
     * @param onRejected receives the error if the watch cannot be started
     */
    void start(Consumer<HttpException> onRejected) {
        watch.begun().whenComplete((ignored, failure) -> {
            if (failure != null) {
                onRejected.accept(toHttpException(KvClient.failure(failure)));
                return;
            }
            ServerSentEvents.startStream(ctx);
            Future<?> timer = ctx.executor()
                    .scheduleAtFixedRate(
                            this::sendResumePosition,
                            POSITION_INTERVAL_SECONDS,
                            POSITION_INTERVAL_SECONDS,
                            TimeUnit.SECONDS);
            ctx.channel().closeFuture().addListener(done -> timer.cancel(false));
            String position = watch.position();
            ServerSentEvents.sendEvent(ctx, "begun", position, Map.of("position", position));
            fetchNextEvents();
        });
    }

    /**
     * Converts a failure to start the watch to an HTTP error. A position that cannot be resumed yields 410, because
     * only an error status stops a browser from reconnecting.
     */
    private static HttpException toHttpException(KvException failure) {
        return failure.code() == KvException.Code.CONFLICT
                ? new HttpException(HttpResponseStatus.GONE, failure.getMessage())
                : HttpException.of(failure);
    }

    private void sendResumePosition() {
        if (pendingEvents.isEmpty() && ctx.channel().isWritable()) {
            ServerSentEvents.sendId(ctx, watch.position());
        }
    }

    /**
     * Fetches the next events from the watch. It is called only after the previous events have been written, so a slow
     * client holds little memory.
     */
    private void fetchNextEvents() {
        watch.nextAsync().whenComplete((events, failure) -> {
            if (failure != null) {
                String reason = KvClient.failure(failure).getMessage();
                ServerSentEvents.sendEvent(ctx, "ended", null, Map.of("error", reason))
                        .addListener(ChannelFutureListener.CLOSE);
                return;
            }
            pendingEvents.addAll(events);
            writeNextEvent(watch.position());
        });
    }

    /**
     * Writes the pending watch events one at a time. Of the events with the same version, only the last carries the
     * watch's resume position as its event id.
     */
    private void writeNextEvent(String position) {
        KeyEvent event = pendingEvents.element();
        String id = pendingEvents.size() == 1 ? position : null;
        ServerSentEvents.sendChangeEvent(ctx, event.kind().word(), id, toJsonFields(event))
                .addListener(done -> {
                    if (!done.isSuccess()) {
                        ctx.close();
                        return;
                    }
                    pendingEvents.remove();
                    account.releaseOldest();
                    ctx.executor()
                            .execute(pendingEvents.isEmpty() ? this::fetchNextEvents : () -> writeNextEvent(position));
                });
    }

    private static Map<String, Object> toJsonFields(KeyEvent event) {
        Map<String, Object> fields = new LinkedHashMap<>();
        fields.put("key", event.key());
        if (event.kind() == KeyEvent.Kind.PUT) {
            fields.put("value", event.value());
        }
        fields.put("version", event.version());
        return fields;
    }
}
