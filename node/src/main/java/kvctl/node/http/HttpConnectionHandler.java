package kvctl.node.http;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaderValues;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpObject;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.handler.codec.http.LastHttpContent;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.handler.codec.http.TooLongHttpLineException;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.timeout.IdleStateEvent;
import io.netty.util.ReferenceCountUtil;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.node.auth.Access;
import kvctl.node.loop.RealClock;
import kvctl.node.net.ChunkedContent;
import kvctl.node.net.Gateway;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Processes the HTTP requests of one connection sequentially. While a request is in flight, the handler buffers what
 * has already arrived but reads no further. A response that does not depend on the request body is sent without waiting
 * for it, and the rest of that body is discarded.
 */
final class HttpConnectionHandler extends ChannelInboundHandlerAdapter {
    private static final FullHttpResponse CONTINUE =
            new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.CONTINUE, Unpooled.EMPTY_BUFFER);

    /**
     * Matches the scheme and authority of an absolute request URI, which a client sends when it treats the node as a
     * proxy.
     */
    private static final Pattern PROXIED = Pattern.compile("^https?://[^/?]*/?");

    private static final String NO_TOKEN =
            "This needs a token: Authorization: Bearer TOKEN. curl -L drops it at a redirect:"
                    + " use --location-trusted, or route=proxy.";

    /** Matches the quality value {@code q=0}, with which an Accept header marks a media type as unacceptable. */
    private static final Pattern UNWANTED = Pattern.compile(";\\s*q=0(\\.0*)?\\s*(;|$)", Pattern.CASE_INSENSITIVE);

    private final Gateway node;
    private final ArrayDeque<HttpObject> waiting = new ArrayDeque<>();
    private ChannelHandlerContext ctx;

    /** True if the next queued part of a request may be processed. */
    private boolean open = true;

    private boolean taking;

    /** True once the client has shut down its output. It may still be waiting for a response. */
    private boolean halfClosed;

    /** True once the node is shutting down and starts no new requests. */
    private boolean dismissed;

    /** True once the connection is dedicated to an endless event stream. */
    private boolean streams;

    // The state of the current request. The request and body are null between requests.
    private HttpRequest request;
    private Body body;
    private Runnable whenRead;
    private boolean read;
    private boolean answered;

    HttpConnectionHandler(Gateway node) {
        this.node = node;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        ctx = added;
    }

    @Override
    public void channelRead(ChannelHandlerContext same, Object part) {
        waiting.add((HttpObject) part);
        takeAll();
    }

    private void open() {
        open = true;
        takeAll();
    }

    private void takeAll() {
        if (taking) {
            return; // Reentrant call after a request was answered synchronously; the outer loop continues.
        }
        taking = true;
        while (open && !waiting.isEmpty() && !isOver()) {
            HttpObject part = waiting.poll();
            take(part);
            ReferenceCountUtil.release(part);
        }
        taking = false;
        if (open && isOver()) {
            ctx.close();
            return;
        }
        // Keep reading while a request executes, to notice when a client gives up and closes the connection.
        ctx.channel().config().setAutoRead((open || read && !answered) && waiting.isEmpty());
    }

    private boolean isOver() {
        return waiting.isEmpty() ? halfClosed || dismissed : dismissed && waiting.peek() instanceof HttpRequest;
    }

    private void take(HttpObject part) {
        if (part.decoderResult().isFailure()) {
            refuseUnreadable(part.decoderResult().cause());
        } else if (part instanceof HttpRequest head) {
            begin(head);
        } else if (part instanceof HttpContent content) {
            if (body != null && !answered) {
                body.add(content.content());
            }
            if (part instanceof LastHttpContent) {
                read = true;
                open = false;
                if (answered) {
                    next();
                } else {
                    whenRead.run();
                }
            }
        }
    }

    private void refuseUnreadable(Throwable cause) {
        open = false;
        HttpResponseStatus status = cause instanceof TooLongHttpLineException
                ? HttpResponseStatus.REQUEST_URI_TOO_LONG
                : cause instanceof TooLongHttpHeaderException
                        ? HttpResponseStatus.REQUEST_HEADER_FIELDS_TOO_LARGE
                        : HttpResponseStatus.BAD_REQUEST;
        request = null; // No part of a malformed request can be trusted.
        write(Answer.line(status, "This HTTP request can't be read: " + cause.getMessage()), true);
    }

    private void begin(HttpRequest head) {
        request = head.setUri(PROXIED.matcher(head.uri()).replaceFirst("/"));
        open = false;
        read = false;
        answered = false;
        try {
            if (AdminRoutes.isHealth(head)) {
                health(head);
                return;
            }
            checkHost(head);
            boolean isTxn = AdminRoutes.isTxn(head);
            KeyRequest ask = isTxn || AdminRoutes.isWatch(head) ? null : KeyRequest.of(head);
            // A DNS rebinding attacker has no token, so any host name is accepted with a valid token.
            boolean hasToken = node.access().knows(token(head));
            CsrfGuard.check(head, isTls(), host -> hasToken || isNode(host), isTxn || ask != null && ask.changes());
            admit(head);
            node.met(ctx.channel());
            if (AdminRoutes.isStream(head) || AdminRoutes.isWatch(head)) {
                stream(head);
            } else if (isTxn) {
                String id = KeyRequest.parameters(head, TxnRequest.PARAMETERS).get("request-id");
                KeyRequest.checkBody(head.headers());
                readBody(() -> transact(id));
            } else if (ask == null) {
                AdminRoutes.answer(head, node).whenComplete(this::answer);
            } else if (ask.key() == null) {
                readBody(() -> placed(withBody(ask)));
            } else {
                placed(ask);
            }
        } catch (HttpException refusal) {
            answer(refusal.answer(wantsJson()));
        }
    }

    /** Validates the Host header as required by RFC 9112, section 3.2. */
    private static void checkHost(HttpRequest head) throws HttpException {
        int hosts = head.headers().getAll(HttpHeaderNames.HOST).size();
        if (hosts > 1 || hosts == 0 && head.protocolVersion().equals(HttpVersion.HTTP_1_1)) {
            throw HttpException.bad("A request of HTTP/1.1 needs exactly one header Host, such as Host: localhost");
        }
    }

    private void stream(HttpRequest head) throws HttpException {
        if (!node.mayWatch(ctx.channel())) {
            throw HttpException.busy(
                    "Too many clients are watching " + node.node().name() + ".");
        }
        if (AdminRoutes.isStream(head)) {
            streams = true;
            new StatusEventStream(ctx, node).begin();
            return;
        }
        Consumer<HttpException> refused =
                refusal -> // Close the connection on an error, because it occupies a watcher slot until it is closed.
                answer(refusal.with(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE)
                        .answer(wantsJson()));
        try {
            WatchStream watch = new WatchStream(ctx, node, head);
            streams = true;
            watch.begin(refused);
        } catch (HttpException refusal) {
            refused.accept(refusal);
        }
    }

    private void transact(String id) {
        try {
            TxnRequest ask = TxnRequest.of(body.bytes(), id, System.currentTimeMillis());
            KvClient client = node.client(ctx.channel(), RealClock.nowMs() - body.waitedMs());
            client.txnAsync(ask.txn(), ask.id())
                    .whenComplete((result, failure) -> answer(
                            failure == null
                                    ? ask.answer(result, node.map())
                                    : HttpException.of(KvClient.failure(failure), id != null)
                                            .answer(true)));
        } catch (HttpException refusal) {
            answer(refusal.answer(true));
        }
    }

    /**
     * Serves a health check. Supervisors that restart unhealthy nodes may call it without a token, under any host name,
     * and even at the connection limit. An unauthorized client gets no details, and its connection is closed, as is any
     * connection over the limit.
     */
    private void health(HttpRequest head) throws HttpException {
        boolean known = node.access().roleOf(token(head)) != Access.Role.NOBODY;
        boolean stays = known && !node.isFull();
        if (stays) {
            node.met(ctx.channel());
        }
        AdminRoutes.answer(head, node)
                .exceptionally(
                        failure -> HttpException.of(KvClient.failure(failure)).answer(wantsJson()))
                .thenAccept(answer -> {
                    boolean good = answer.status().equals(HttpResponseStatus.OK);
                    Answer told = known || good ? answer : Answer.line(answer.status(), "not ready");
                    answer(stays ? told : told.with(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE));
                });
    }

    private boolean isTls() {
        return ctx.pipeline().get(SslHandler.class) != null;
    }

    private boolean isNode(String host) {
        return node.topology().service().names().contains(host)
                || node.map().nodes().stream().anyMatch(each -> each.host().equalsIgnoreCase(host));
    }

    private void admit(HttpRequest head) throws HttpException {
        if (node.isFull()) {
            throw HttpException.busy(node.node().name() + " has too many connections.")
                    .with(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        }
        String token = token(head);
        if (node.access().roleOf(token) == Access.Role.NOBODY) {
            throw new HttpException(HttpResponseStatus.UNAUTHORIZED, token.isEmpty() ? NO_TOKEN : "The token is wrong.")
                    .with(HttpHeaderNames.WWW_AUTHENTICATE, "Bearer");
        }
    }

    /** Returns the request's bearer token, or an empty string if it has none. */
    private static String token(HttpRequest head) {
        String said = head.headers().get(HttpHeaderNames.AUTHORIZATION, "");
        return said.regionMatches(true, 0, "Bearer ", 0, 7) ? said.substring(7).strip() : "";
    }

    private boolean wantsJson() {
        return Conditions.items(request.headers(), HttpHeaderNames.ACCEPT).stream()
                .anyMatch(
                        type -> type.contains("json") && !UNWANTED.matcher(type).find());
    }

    /**
     * Executes a key request through this node, or redirects the client to the leader of the key's shard. Writes are
     * redirected only if the client asks for that, because many clients treat an unfollowed redirect as success or
     * cannot resend their body.
     */
    private void placed(KeyRequest ask) {
        if (ask == null) {
            return;
        }
        ShardMap map = node.map();
        int shardId = Shards.forKey(ask.key(), map.shardGroups().length);
        // During a migration, it is unknown which of the two groups serves the shard.
        boolean moves = map.movingTo()[shardId] != ShardMap.NO_GROUP;
        boolean redirects =
                ask.redirects() && (ask.said().containsKey("route") || CsrfGuard.isOwnAddress(request, node.node()));
        CompletableFuture<Integer> leader = !redirects || moves || KeyHandler.isForHere(ask, node)
                ? CompletableFuture.completedFuture(0)
                : node.leader(map.shardGroups()[shardId]);
        leader.thenAccept(id -> {
            if (id != 0 && id != node.node().id()) {
                String there = node.node(id).address();
                answer(Answer.line(HttpResponseStatus.TEMPORARY_REDIRECT, "Ask " + there + ".")
                        .with(HttpHeaderNames.LOCATION, (isTls() ? "https://" : "http://") + there + request.uri()));
            } else if (read) {
                run(ask);
            } else {
                readBody(() -> run(withBody(ask)));
            }
        });
    }

    private KeyRequest withBody(KeyRequest ask) {
        try {
            String type = request.headers().get(HttpHeaderNames.CONTENT_TYPE, "");
            boolean raw = request.uri().startsWith("/v1/");
            if (!raw && type.startsWith("multipart/")) {
                throw new HttpException(
                        HttpResponseStatus.UNSUPPORTED_MEDIA_TYPE,
                        "Send the value itself, not a form: curl --data-binary @FILE");
            }
            String urlEncoded = HttpHeaderValues.APPLICATION_X_WWW_FORM_URLENCODED.toString();
            boolean form = !raw && type.regionMatches(true, 0, urlEncoded, 0, urlEncoded.length());
            return ask.with(body.bytes(), form);
        } catch (HttpException refusal) {
            answer(refusal.answer(wantsJson()));
            return null;
        }
    }

    private void run(KeyRequest ask) {
        if (ask == null) {
            return;
        }
        if (!ask.changes() && node.answersFull()) {
            answer(HttpException.busy("Too many answers are waiting to be read.")
                    .answer(wantsJson()));
            return;
        }
        long sinceMs = RealClock.nowMs() - (body == null ? 0 : body.waitedMs());
        KeyHandler.run(ask, node.client(ctx.channel(), sinceMs), node).whenComplete((result, failure) -> {
            try {
                if (failure != null) {
                    throw HttpException.of(KvClient.failure(failure), ask.id() != null);
                }
                answer(KeyHandler.answer(ask, result, node.map(), wantsJson(), request.headers()));
            } catch (HttpException refusal) {
                answer(refusal.answer(wantsJson()));
            }
        });
    }

    private void readBody(Runnable then) {
        long length = HttpUtil.getContentLength(request, HttpUtil.isTransferEncodingChunked(request) ? -1L : 0L);
        if (length > Body.MAX_BYTES) {
            tooLarge();
            return;
        }
        whenRead = () -> {
            if (body.isTooLarge()) {
                tooLarge();
            } else {
                then.run();
            }
        };
        body = new Body(node, length);
        body.whenRoom(this::noRoom, this::tooLate, () -> {
            if (!ctx.channel().isActive()) {
                body.close();
                return;
            }
            if (HttpUtil.is100ContinueExpected(request)) {
                ctx.writeAndFlush(CONTINUE.retainedDuplicate());
            }
            open();
        });
    }

    private void noRoom() {
        body = null; // The body will not be read, and a client that expects 100 Continue might never send it.
        answer(HttpException.busy("Too many large requests are being processed.")
                .answer(wantsJson()));
    }

    private void tooLate() {
        if (!read) {
            answer(new HttpException(
                            HttpResponseStatus.REQUEST_TIMEOUT,
                            "The body took too long: send it again, without " + "pauses.")
                    .with(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE)
                    .answer(wantsJson()));
        }
    }

    private void tooLarge() {
        answer(new HttpException(
                        HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE,
                        "The body is too large; the limit is " + Body.MAX_BYTES + " bytes.")
                .answer(wantsJson()));
    }

    private void answer(Answer answer, Throwable failure) {
        if (failure == null) {
            answer(answer);
        } else {
            KvException known = KvClient.failure(failure);
            answer(HttpException.of(known).answer(wantsJson()));
        }
    }

    private void answer(Answer answer) {
        if (answer.status().equals(HttpResponseStatus.SERVICE_UNAVAILABLE) && isEventSource()) {
            write(EventStream.retryLater(answer), true);
            return;
        }
        // A client that expects "100 Continue" may or may not send its body after a different response. The body cannot
        // be distinguished from the next request, so the connection must be closed.
        boolean unsure = !read && body == null && HttpUtil.is100ContinueExpected(request);
        write(answer, unsure || !HttpUtil.isKeepAlive(request) || isOver());
    }

    /** Returns whether the request is for an event stream and has the Accept header that a browser's EventSource sends. */
    private boolean isEventSource() {
        return (AdminRoutes.isStream(request) || AdminRoutes.isWatch(request))
                && request.headers().containsValue(HttpHeaderNames.ACCEPT, EventStream.MEDIA_TYPE, true);
    }

    private void write(Answer answer, boolean last) {
        if (body != null) {
            body.close();
        }
        boolean head = request != null && request.method().equals(HttpMethod.HEAD);
        ByteBuf content = head ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(answer.body());
        FullHttpResponse response = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, answer.status(), content);
        Answer.guard(response.headers().set(answer.headers()));
        if (!answer.status().equals(HttpResponseStatus.NOT_MODIFIED)) {
            // In a 304 response, a cache would take Content-Length for the length of the stored value.
            // ApacheBench (ab) recognizes the header only with this capitalization.
            response.headers().setInt("Content-Length", answer.contentLength());
        }
        boolean close = last || response.headers().contains(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE, true);
        // Always send the Connection header, because HTTP/1.0 clients depend on it.
        response.headers()
                .set(HttpHeaderNames.CONNECTION, close ? HttpHeaderValues.CLOSE : HttpHeaderValues.KEEP_ALIVE);
        answered = true;
        send(response, head ? null : answer.largeBody()).addListener(done -> {
            if (close || !done.isSuccess()) {
                ctx.close();
            } else if (read) {
                next();
            } else {
                open();
            }
        });
    }

    /**
     * Writes a response, streaming its large body in chunks if it has one.
     *
     * @param largeBody the body to stream, or null if the response already contains its whole body
     */
    private ChannelFuture send(FullHttpResponse response, LargeJson largeBody) {
        if (largeBody == null) {
            return ctx.writeAndFlush(response);
        }
        int retainedBytes = largeBody.value().length;
        node.queued(retainedBytes);
        ctx.write(response);
        return ctx.writeAndFlush(largeBody.appendTo(new ChunkedContent()))
                .addListener(done -> node.queued(-retainedBytes));
    }

    private void next() {
        request = null;
        body = null;
        open();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext same, Object event) {
        if (event instanceof IdleStateEvent) {
            boolean waits = streams || read && !answered;
            if (!waits) {
                ctx.close();
            }
        } else if (event instanceof ChannelInputShutdownEvent || event == Gateway.CLOSING) {
            halfClosed |= event != Gateway.CLOSING;
            dismissed |= event == Gateway.CLOSING;
            if (streams) {
                ctx.close();
            } else {
                takeAll();
            }
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext same) {
        if (body != null) {
            body.close();
        }
        waiting.forEach(ReferenceCountUtil::release);
        waiting.clear();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext same, Throwable cause) {
        ctx.close();
    }
}
