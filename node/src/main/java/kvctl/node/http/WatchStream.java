package kvctl.node.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.WatchTarget;

/**
 * Streams the changes of a key or prefix to one client as server-sent events, until the client disconnects. The event
 * ids are watch positions, so a client that reconnects to any node with {@code Last-Event-ID} misses nothing. It is
 * confined to the gateway's event loop.
 */
final class WatchStream {
    private static final List<String> PARAMETERS = List.of("key", "prefix", "after");

    final ChannelHandlerContext ctx;

    /** The source of the stream's events, which changes when the stream joins others with the same target. */
    WatchFanout fanout;

    /** The last chunk that has been written completely. */
    WatchFanout.Chunk written;

    /** Whether the next chunk is being written, or is waiting for its turn. */
    boolean isWriting;

    WatchStream(ChannelHandlerContext ctx, WatchStreams watches, HttpRequest request) throws HttpException {
        Map<String, String> parameters = KeyRequest.parseParameters(request, PARAMETERS);
        if (parameters.containsKey("key") == parameters.containsKey("prefix")) {
            throw HttpException.badRequest("A watch needs either a key or a prefix. Try /v1/watch?key=city");
        }
        KeyEvent.Scope scope = parameters.containsKey("key") ? KeyEvent.Scope.KEY : KeyEvent.Scope.PREFIX;
        byte[] watched =
                parameters.getOrDefault("key", parameters.get("prefix")).getBytes(ISO_8859_1);
        String position = request.headers().get("Last-Event-ID", parameters.get("after"));
        this.ctx = ctx;
        watches.open(new WatchTarget(scope, watched), position).add(this);
        ctx.channel().closeFuture().addListener(done -> fanout.remove(this));
    }

    /**
     * Starts the event stream once the watch is established.
     *
     * @param onRejected receives the error if the watch cannot be started
     */
    void start(Consumer<HttpException> onRejected) {
        fanout.begun().whenComplete((ignored, failure) -> {
            if (failure == null) {
                ServerSentEvents.startStream(ctx);
                fanout.start();
            } else {
                onRejected.accept(toHttpException(KvClient.failure(failure)));
            }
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
}
