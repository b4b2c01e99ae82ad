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
 * The changes of a key or a prefix as server-sent events, until the client has gone. Their ids are positions of the {@link Watch}, so
 * a client that connects again with {@code Last-Event-ID}, to any node, misses nothing.
 */
final class WatchStream {
    private static final List<String> PARAMETERS = List.of("key", "prefix", "after");

    /** A stream tells its position so often: the client's own would fall behind what nodes keep, and only a write finds a client gone. */
    private static final long POSITION_EVERY_S = 2;

    private final ChannelHandlerContext ctx;
    private final Watch watch;
    private final EventBudget.Account account;

    /** The events that were taken from the watch and are not completely written yet. They have the same version. */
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

    /** @param refused takes the answer if the watch can't begin */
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

    /** A browser stops connecting again only at a code of failure. */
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

    /** The next events are taken when these are written, so a client that reads slowly holds little. */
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

    /** Writes one event at a time. Only the last one of a version has the position as its id. */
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
