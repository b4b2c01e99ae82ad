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
import io.netty.handler.codec.http.HttpMessageDecoderResult;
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
import kvctl.node.auth.AccessPolicy;
import kvctl.node.auth.LocalUserGuard;
import kvctl.node.gateway.ChunkedContent;
import kvctl.node.gateway.ConnectionRegistry;
import kvctl.node.gateway.Gateway;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryBudget;
import kvctl.node.net.ConnectionAccount;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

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
    private static final Pattern ABSOLUTE_URI_PREFIX = Pattern.compile("^https?://[^/?]*/?");

    private static final String MISSING_TOKEN_MESSAGE =
            "This needs a token: Authorization: Bearer TOKEN. curl -L drops it at a redirect:"
                    + " use --location-trusted, or route=proxy.";

    /** The heap that a watch adds to its connection, if no other connection watches the same key or prefix. */
    private static final int WATCH_BYTES = 2_200;

    /** The size of a request head that the charge for every connection covers. */
    private static final int USUAL_HEAD_BYTES = 512;

    /** The heap that a parsed header or a part of a body holds in addition to its bytes. */
    static final int OBJECT_BYTES = 150;

    /** The heap of the objects that represent and execute a request. */
    private static final int REQUEST_BYTES = 1_500;

    private final Gateway gateway;
    private final WatchStreams watches;
    private final ConnectionAccount account;
    private final ArrayDeque<HttpObject> queuedParts = new ArrayDeque<>(2);
    private ChannelHandlerContext ctx;
    private int chargedInputBytes;
    private int queuedHeapBytes;
    private int chargedQueueBytes;
    private int chargedRequestBytes;

    /** True if the next queued part of a request may be processed. */
    private boolean readyForInput = true;

    private boolean processing;

    /** True once the client has shut down its output. It may still be waiting for a response. */
    private boolean halfClosed;

    /** True once the node is shutting down and starts no new requests. */
    private boolean draining;

    /** True once the connection is dedicated to an endless event stream. */
    private boolean streaming;

    // The state of the current request. The request and body are null between requests.
    private @Nullable HttpRequest request;
    private @Nullable Route route;
    private @Nullable RequestBody body;
    private @Nullable Runnable onBodyComplete;
    private boolean requestComplete;
    private boolean responded;

    HttpConnectionHandler(Gateway gateway, WatchStreams watches, ConnectionAccount account) {
        this.gateway = gateway;
        this.watches = watches;
        this.account = account;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext context) {
        ctx = context;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object part) {
        queuedParts.add((HttpObject) part);
        queuedHeapBytes += heapBytesOf((HttpObject) part);
        processQueuedHttpObjects();
    }

    private void resumeProcessing() {
        readyForInput = true;
        processQueuedHttpObjects();
    }

    private void processQueuedHttpObjects() {
        if (processing) {
            return; // Reentrant call after a request was answered synchronously; the outer loop continues.
        }
        processing = true;
        while (readyForInput && !queuedParts.isEmpty() && !shouldClose()) {
            HttpObject part = queuedParts.poll();
            queuedHeapBytes -= heapBytesOf(part);
            processHttpObject(part);
            ReferenceCountUtil.release(part);
        }
        processing = false;
        chargedInputBytes = account.updateReadBuffer(chargedInputBytes, queuedInputBytes());
        chargedQueueBytes = account.updateParsedInput(chargedQueueBytes, queuedHeapBytes);
        if (readyForInput && shouldClose()) {
            ctx.close();
            return;
        }
        // Keep reading while a request executes, to notice when a client gives up and closes the connection.
        ctx.channel().config().setAutoRead((readyForInput || requestComplete && !responded) && queuedParts.isEmpty());
    }

    /** Estimates the memory of the queued parts, which are slices of at most one or two read buffers. */
    private int queuedInputBytes() {
        if (queuedParts.size() > 1) {
            return MemoryBudget.MAX_SMALL_BYTES;
        }
        return queuedParts.peek() instanceof HttpContent part ? ConnectionAccount.allocatedBytes(part.content()) : 0;
    }

    /** Estimates the heap of a part. The request line counts again for its decoded parameters and their bytes. */
    private static int heapBytesOf(HttpObject part) {
        if (LastHttpContent.EMPTY_LAST_CONTENT.equals(part)) {
            return 0;
        }
        return part.decoderResult() instanceof HttpMessageDecoderResult head
                ? REQUEST_BYTES
                        + 3 * head.initialLineLength()
                        + head.headerSize()
                        + OBJECT_BYTES * ((HttpRequest) part).headers().size()
                : OBJECT_BYTES;
    }

    /** Charges for heap that the current request holds until it is finished, or returns false if there is none. */
    private boolean tryChargeRequest(int bytes) {
        boolean fits = account.tryAdjustRequests(bytes);
        chargedRequestBytes += fits ? bytes : 0;
        return fits;
    }

    private boolean shouldClose() {
        return queuedParts.isEmpty() ? halfClosed || draining : draining && queuedParts.peek() instanceof HttpRequest;
    }

    private void processHttpObject(HttpObject part) {
        if (part.decoderResult().isFailure()) {
            rejectMalformedRequest(part.decoderResult().cause());
        } else if (part instanceof HttpRequest head) {
            startRequest(head);
        } else if (part instanceof HttpContent content) {
            if (body != null && !responded) {
                body.append(content.content());
            }
            if (part instanceof LastHttpContent) {
                requestComplete = true;
                readyForInput = false;
                if (responded) {
                    finishRequest();
                } else {
                    onBodyComplete.run();
                }
            }
        }
    }

    private void rejectMalformedRequest(Throwable cause) {
        readyForInput = false;
        HttpResponseStatus status = cause instanceof TooLongHttpLineException
                ? HttpResponseStatus.REQUEST_URI_TOO_LONG
                : cause instanceof TooLongHttpHeaderException
                        ? HttpResponseStatus.REQUEST_HEADER_FIELDS_TOO_LARGE
                        : HttpResponseStatus.BAD_REQUEST;
        request = null; // No part of a malformed request can be trusted.
        writeResponse(HttpReply.textLine(status, "This HTTP request can't be read: " + cause.getMessage()), true);
    }

    private void startRequest(HttpRequest head) {
        request = head.setUri(ABSOLUTE_URI_PREFIX.matcher(head.uri()).replaceFirst("/"));
        readyForInput = false;
        requestComplete = false;
        responded = false;
        route = null;
        try {
            route = Route.of(head);
            if (route != null) {
                route.checkMethod(head.method());
            }
            if (route == Route.HEALTH || route == Route.READINESS) {
                serveHealthCheck(head);
                return;
            }
            validateHostHeader(head);
            KeyRequest keyRequest = route == null ? null : KeyRequest.parse(head, route);
            // A DNS rebinding attacker has no token, so any host name is accepted with a valid token.
            boolean hasToken = gateway.cluster().accessPolicy(ctx.channel()).isKnownToken(parseBearerToken(head));
            CsrfGuard.check(
                    head,
                    isTls(),
                    host -> hasToken || isClusterHostName(host),
                    route != null && route.isWrite(head.method()));
            checkToken(head);
            String limitReason = account.tryAdmit(extraHeapBytes(head));
            if (limitReason == null
                    && !tryChargeRequest(heapBytesOf(head) + (route == Route.LIST ? KeyListing.WAITING_BYTES : 0))) {
                limitReason = "Too many requests are unfinished: try again, or raise 'heap' in the topology.";
            }
            if (limitReason != null) {
                serveAtConnectionLimit(head, limitReason);
                return;
            }
            gateway.connections().markAuthenticated(ctx.channel());
            if (isEventStream()) {
                startEventStream(head);
            } else if (route == Route.TXN) {
                String id =
                        KeyRequest.parseParameters(head, TxnRequest.PARAMETERS).get("request-id");
                KeyRequest.validateBodyHeaders(head.headers());
                readBody(() -> executeTxn(id));
            } else if (route == Route.LIST) {
                ListRequest list = ListRequest.parse(head);
                readBody(() -> KeyListing.execute(list, gateway, ctx.channel(), this::respond));
            } else if (keyRequest == null) {
                AdminRoutes.serve(head, route, gateway).whenComplete(this::respond);
            } else if (keyRequest.key() == null) {
                readBody(() -> routeKeyRequest(mergeBodyIntoRequestOrReject(keyRequest)));
            } else {
                routeKeyRequest(keyRequest);
            }
        } catch (HttpException error) {
            respond(error.toReply(acceptsJson()));
        }
    }

    /** Validates the Host header as required by RFC 9112, section 3.2. */
    private static void validateHostHeader(HttpRequest head) throws HttpException {
        int hosts = head.headers().getAll(HttpHeaderNames.HOST).size();
        if (hosts > 1 || hosts == 0 && head.protocolVersion().equals(HttpVersion.HTTP_1_1)) {
            throw HttpException.badRequest(
                    "An HTTP/1.1 request needs exactly one Host header, such as Host: localhost");
        }
    }

    /**
     * Returns the heap that a request makes its connection hold beyond the usual. A long head counts twice, because the
     * decoder keeps a buffer of that size.
     */
    private int extraHeapBytes(HttpRequest head) {
        int headBytes = ((HttpMessageDecoderResult) head.decoderResult()).totalSize();
        return 2 * Math.max(0, headBytes - USUAL_HEAD_BYTES) + (route == Route.WATCH ? WATCH_BYTES : 0);
    }

    /** Answers a monitoring request or rejects any other one, and then closes the connection. */
    private void serveAtConnectionLimit(HttpRequest head, String reason) throws HttpException {
        if (route == null || !route.isMonitoring()) {
            account.reportRejection(reason);
            throw HttpException.serviceUnavailable(reason)
                    .withHeader(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE);
        }
        AdminRoutes.serve(head, route, gateway)
                .exceptionally(
                        failure -> HttpException.of(KvClient.failure(failure)).toReply(acceptsJson()))
                .thenAccept(reply -> respond(reply.withHeader(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE)));
    }

    private void startEventStream(HttpRequest head) throws HttpException {
        if (route == Route.EVENTS) {
            if (!gateway.connections().tryAddStatusStream(ctx.channel())) {
                throw HttpException.serviceUnavailable("%s has reached its fixed limit of %d clients of /v1/events."
                        .formatted(gateway.cluster().localNode().name(), ConnectionRegistry.MAX_STATUS_STREAMS));
            }
            streaming = true;
            new StatusEventStream(ctx, gateway).start();
            return;
        }
        boolean acceptsJson = acceptsJson();
        boolean isEventSource = isEventSourceRequest();
        request = null; // A watch may last for days, and does not need its headers.
        tryChargeRequest(-chargedRequestBytes);
        Consumer<HttpException> onRejected = error -> {
            HttpReply reply = error.toReply(acceptsJson);
            boolean shouldReconnect = isEventSource && reply.status().equals(HttpResponseStatus.SERVICE_UNAVAILABLE);
            // Close the connection, because it is charged for a watch until then.
            writeResponse(shouldReconnect ? ServerSentEvents.toReconnectResponse(reply) : reply, true);
        };
        try {
            WatchStream watch = new WatchStream(ctx, watches, head);
            streaming = true;
            watch.start(onRejected);
        } catch (HttpException error) {
            onRejected.accept(error);
        }
    }

    private void executeTxn(@Nullable String id) {
        try {
            TxnRequest txnRequest = TxnRequest.parse(body.bytes(), id, System.currentTimeMillis());
            KvClient client = gateway.clients()
                    .clientForRequest(ctx.channel(), MonotonicClock.nowMs() - body.reservationWaitMs());
            client.txnAsync(txnRequest.txn(), txnRequest.id())
                    .whenComplete((result, failure) -> respond(
                            failure == null
                                    ? txnRequest.toReply(
                                            result, gateway.cluster().shardMap())
                                    : HttpException.of(KvClient.failure(failure), id != null)
                                            .toReply(true)));
        } catch (HttpException error) {
            respond(error.toReply(true));
        }
    }

    /**
     * Serves a health check. Supervisors that restart unhealthy nodes may call it without a token, under any host name,
     * and even at the connection limit. An unauthorized client gets no details, and its connection is closed, as is any
     * connection over the limit.
     */
    private void serveHealthCheck(HttpRequest head) throws HttpException {
        boolean isAuthorized =
                gateway.cluster().monitoringPolicy().roleOf(parseBearerToken(head)) != AccessPolicy.Role.NOBODY;
        boolean keepOpen = isAuthorized && account.tryAdmit(extraHeapBytes(head)) == null;
        if (keepOpen) {
            gateway.connections().markAuthenticated(ctx.channel());
        }
        AdminRoutes.serve(head, route, gateway)
                .exceptionally(
                        failure -> HttpException.of(KvClient.failure(failure)).toReply(acceptsJson()))
                .thenAccept(reply -> {
                    boolean isHealthy = reply.status().equals(HttpResponseStatus.OK);
                    HttpReply visibleReply =
                            isAuthorized || isHealthy ? reply : HttpReply.textLine(reply.status(), "not ready");
                    respond(
                            keepOpen
                                    ? visibleReply
                                    : visibleReply.withHeader(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE));
                });
    }

    private boolean isTls() {
        return ctx.pipeline().get(SslHandler.class) != null;
    }

    private boolean isClusterHostName(String host) {
        return gateway.cluster().topology().service().names().contains(host)
                || gateway.cluster().shardMap().nodes().stream()
                        .anyMatch(each -> each.host().equalsIgnoreCase(host));
    }

    private void checkToken(HttpRequest head) throws HttpException {
        String token = parseBearerToken(head);
        AccessPolicy access = route != null && route.isMonitoring()
                ? gateway.cluster().monitoringPolicy()
                : gateway.cluster().accessPolicy(ctx.channel());
        AccessPolicy.Role role = access.roleOf(token);
        if (role == AccessPolicy.Role.READ && route != null && route.isWrite(head.method())) {
            throw new HttpException(
                    HttpResponseStatus.FORBIDDEN, "The token is read-only: send the data token for this request.");
        }
        if (role == AccessPolicy.Role.NOBODY) {
            String message = token.isEmpty() ? MISSING_TOKEN_MESSAGE : "The token is wrong.";
            if (token.isEmpty() && access.isForOtherUsers()) {
                String node = gateway.cluster().localNode().name();
                message = LocalUserGuard.refuseRequest(ctx.channel(), node);
            }
            throw new HttpException(HttpResponseStatus.UNAUTHORIZED, message)
                    .withHeader(HttpHeaderNames.WWW_AUTHENTICATE, "Bearer");
        }
    }

    /** Returns the request's bearer token, or an empty string if it has none. */
    private static String parseBearerToken(HttpRequest head) {
        String authorization = head.headers().get(HttpHeaderNames.AUTHORIZATION, "");
        return authorization.regionMatches(true, 0, "Bearer ", 0, 7)
                ? authorization.substring(7).strip()
                : "";
    }

    private boolean acceptsJson() {
        return KeyRequest.requestsJsonFormat(request.uri()) || AcceptHeader.prefersJson(request.headers());
    }

    /**
     * Executes a key request through this node, or redirects the client to the leader of the key's shard. Only
     * {@code /get} redirects by default, because many clients treat an unfollowed redirect as success or cannot resend
     * their body.
     */
    private void routeKeyRequest(@Nullable KeyRequest keyRequest) {
        if (keyRequest == null) {
            return;
        }
        ShardMap map = gateway.cluster().shardMap();
        int shardId = Shards.forKey(keyRequest.key(), map.shardGroups().length);
        // Do not redirect during a migration, because either of the two groups may be serving the shard.
        boolean isMigrating = map.movingTo()[shardId] != ShardMap.NO_GROUP;
        String requestedRoute = keyRequest.parameters().get("route");
        boolean mayRedirect = requestedRoute == null
                ? route == Route.GET_KEY
                        && CsrfGuard.usesAdvertisedAddress(
                                request, gateway.cluster().localNode())
                : requestedRoute.equals("redirect");
        CompletableFuture<Integer> leader =
                !mayRedirect || isMigrating || KeyHandler.isLocalStaleRead(keyRequest, gateway.cluster())
                        ? CompletableFuture.completedFuture(0)
                        : gateway.leaders().findLeader(map.shardGroups()[shardId]);
        leader.thenAccept(id -> {
            if (id != 0 && id != gateway.cluster().localNode().id()) {
                String leaderAddress = gateway.cluster().nodeById(id).address();
                respond(HttpReply.textLine(HttpResponseStatus.TEMPORARY_REDIRECT, "Ask " + leaderAddress + ".")
                        .withHeader(
                                HttpHeaderNames.LOCATION,
                                (isTls() ? "https://" : "http://") + leaderAddress + request.uri()));
            } else if (requestComplete) {
                executeKeyRequest(keyRequest);
            } else {
                readBody(() -> executeKeyRequest(mergeBodyIntoRequestOrReject(keyRequest)));
            }
        });
    }

    private @Nullable KeyRequest mergeBodyIntoRequestOrReject(KeyRequest keyRequest) {
        try {
            String type = request.headers().get(HttpHeaderNames.CONTENT_TYPE, "");
            boolean isRestPath = route == Route.KEY;
            if (!isRestPath && type.startsWith("multipart/")) {
                throw new HttpException(
                        HttpResponseStatus.UNSUPPORTED_MEDIA_TYPE,
                        "Send the value itself, not a form: curl --data-binary @FILE");
            }
            String urlEncoded = HttpHeaderValues.APPLICATION_X_WWW_FORM_URLENCODED.toString();
            boolean isForm = !isRestPath && type.regionMatches(true, 0, urlEncoded, 0, urlEncoded.length());
            return keyRequest.withBody(body.bytes(), isForm);
        } catch (HttpException error) {
            respond(error.toReply(acceptsJson()));
            return null;
        }
    }

    private void executeKeyRequest(@Nullable KeyRequest keyRequest) {
        if (keyRequest == null) {
            return;
        }
        long receivedAtMs = MonotonicClock.nowMs() - (body == null ? 0 : body.reservationWaitMs());
        KeyHandler.execute(
                        keyRequest, gateway.clients().clientForRequest(ctx.channel(), receivedAtMs), gateway.cluster())
                .whenComplete((result, failure) -> {
                    try {
                        if (failure != null) {
                            throw HttpException.of(KvClient.failure(failure), keyRequest.id() != null);
                        }
                        respond(KeyHandler.toReply(
                                keyRequest, result, gateway.cluster().shardMap(), acceptsJson(), request.headers()));
                    } catch (HttpException error) {
                        respond(error.toReply(acceptsJson()));
                    }
                });
    }

    private void readBody(Runnable onComplete) {
        long length = HttpUtil.getContentLength(request, HttpUtil.isTransferEncodingChunked(request) ? -1L : 0L);
        if (length > RequestBody.MAX_BYTES) {
            rejectOversizedBody();
            return;
        }
        onBodyComplete = () -> {
            if (body.isTooLarge()) {
                rejectOversizedBody();
            } else {
                onComplete.run();
            }
        };
        // A small body for which the connections have no memory waits like a large one.
        boolean isCharged = length >= 0
                && length <= gateway.connections().maxUnreservedRequestBytes()
                && tryChargeRequest((int) length);
        body = new RequestBody(gateway.memory(), length, isCharged);
        body.reserveMemory(this::rejectForLackOfMemory, this::onBodyReadTimeout, () -> {
            if (!ctx.channel().isActive()) {
                body.close();
                return;
            }
            if (HttpUtil.is100ContinueExpected(request)) {
                ctx.writeAndFlush(CONTINUE.retainedDuplicate());
            }
            resumeProcessing();
        });
    }

    private void rejectForLackOfMemory() {
        body = null; // Do not wait for the body, because a client that expects 100 Continue might never send it.
        respond(HttpException.serviceUnavailable("Too many large requests are being processed.")
                .toReply(acceptsJson()));
    }

    private void onBodyReadTimeout() {
        if (!requestComplete) {
            respond(new HttpException(
                            HttpResponseStatus.REQUEST_TIMEOUT,
                            "The body took too long: send it again, without pauses.")
                    .withHeader(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE)
                    .toReply(acceptsJson()));
        }
    }

    private void rejectOversizedBody() {
        respond(new HttpException(
                        HttpResponseStatus.REQUEST_ENTITY_TOO_LARGE,
                        "The body is too large; the limit is " + RequestBody.MAX_BYTES + " bytes.")
                .toReply(acceptsJson()));
    }

    private void respond(HttpReply reply, @Nullable Throwable failure) {
        if (failure == null) {
            respond(reply);
        } else {
            KvException cause = KvClient.failure(failure);
            respond(HttpException.of(cause).toReply(acceptsJson()));
        }
    }

    private void respond(HttpReply reply) {
        if (reply.status().equals(HttpResponseStatus.SERVICE_UNAVAILABLE) && isEventSourceRequest()) {
            writeResponse(ServerSentEvents.toReconnectResponse(reply), true);
            return;
        }
        // A client that expects "100 Continue" may or may not send its body after a different response. The body cannot
        // be distinguished from the next request, so the connection must be closed.
        boolean isBodyUncertain = !requestComplete && body == null && HttpUtil.is100ContinueExpected(request);
        writeResponse(reply, isBodyUncertain || !HttpUtil.isKeepAlive(request) || shouldClose());
    }

    private boolean isEventStream() {
        return route == Route.EVENTS || route == Route.WATCH;
    }

    /** Returns whether the request is for an event stream and has the Accept header that a browser's EventSource sends. */
    private boolean isEventSourceRequest() {
        return isEventStream()
                && request.headers().containsValue(HttpHeaderNames.ACCEPT, ServerSentEvents.MEDIA_TYPE, true);
    }

    private void writeResponse(HttpReply reply, boolean closeAfterWrite) {
        if (body != null) {
            body.close();
        }
        boolean isHead = request != null && request.method().equals(HttpMethod.HEAD);
        ByteBuf content = isHead ? Unpooled.EMPTY_BUFFER : Unpooled.wrappedBuffer(reply.body());
        FullHttpResponse response = new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, reply.status(), content);
        HttpReply.addStandardHeaders(response.headers().set(reply.headers()));
        if (!reply.status().equals(HttpResponseStatus.NOT_MODIFIED)) {
            // Omit Content-Length from a 304 response, because a cache would take it for the length of the stored
            // value. ApacheBench (ab) recognizes the header only with this capitalization.
            response.headers().setInt("Content-Length", reply.contentLength());
        }
        boolean close = closeAfterWrite
                || response.headers().contains(HttpHeaderNames.CONNECTION, HttpHeaderValues.CLOSE, true);
        // Always send the Connection header, because HTTP/1.0 clients depend on it.
        response.headers()
                .set(HttpHeaderNames.CONNECTION, close ? HttpHeaderValues.CLOSE : HttpHeaderValues.KEEP_ALIVE);
        responded = true;
        writeToChannel(response, isHead ? null : reply.largeBody()).addListener(done -> {
            if (close || !done.isSuccess()) {
                ctx.close();
            } else if (requestComplete) {
                finishRequest();
            } else {
                request = null; // A rejected request may not have been charged for.
                resumeProcessing();
            }
        });
    }

    /**
     * Writes a response, streaming its large body in chunks if it has one.
     *
     * @param largeBody the body to stream, or null if the response already contains its whole body
     */
    private ChannelFuture writeToChannel(FullHttpResponse response, @Nullable StreamedJsonDocument largeBody) {
        if (largeBody == null) {
            return ctx.writeAndFlush(response);
        }
        int retainedBytes = largeBody.retainedBytes();
        gateway.memory().adjustQueuedResponseBytes(retainedBytes);
        ctx.write(response);
        return ctx.writeAndFlush(largeBody.appendTo(new ChunkedContent()))
                .addListener(done -> gateway.memory().adjustQueuedResponseBytes(-retainedBytes));
    }

    private void finishRequest() {
        tryChargeRequest(-chargedRequestBytes);
        request = null;
        body = null;
        onBodyComplete = null;
        resumeProcessing();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof IdleStateEvent) {
            boolean isClientWaiting = streaming || requestComplete && !responded;
            if (!isClientWaiting) {
                ctx.close();
            }
        } else if (event instanceof ChannelInputShutdownEvent || event == ConnectionRegistry.DRAIN_EVENT) {
            halfClosed |= event != ConnectionRegistry.DRAIN_EVENT;
            draining |= event == ConnectionRegistry.DRAIN_EVENT;
            if (streaming) {
                ctx.close();
            } else {
                processQueuedHttpObjects();
            }
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        if (body != null) {
            body.close();
        }
        queuedParts.forEach(ReferenceCountUtil::release);
        queuedParts.clear();
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        ctx.close();
    }
}
