package kvctl.client;

import java.lang.ref.Cleaner;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.net.InvariantMonitor;
import kvctl.protocol.Ack;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Limits;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Txn;
import org.jspecify.annotations.Nullable;

/**
 * Validates requests, applies the options of one client view to them, and submits them to the {@link CallDispatcher}.
 * Each view of a {@link KvClient} has its own submitter, and all of them share the dispatcher. This class is
 * thread-safe. A write keeps its request id across retries, so it takes effect at most once (HAZARDS E1, E9).
 */
final class CallSubmitter {
    final CallDispatcher dispatcher;
    final Transport transport;
    final ClientConfig config;
    final @Nullable Reads reads;
    final @Nullable Ack ack;
    final SharedDeadline sharedDeadline;
    volatile long requestTimeoutMs;

    /** The followers that serve this view's merged scans, by the first shard of the request. */
    final Map<Integer, SpareNode> spareNodes = new ConcurrentHashMap<>();

    private final AtomicInteger pendingCalls;
    private final boolean zeroCopy;
    private final @Nullable TimeoutExtender extender;

    /** The submitter of the original client, which stays reachable as long as any view or pending call is. */
    private final CallSubmitter original;

    /** Whether this view has been closed. The view's watches share the flag, so that they end with it. */
    private final AtomicBoolean isViewClosed;

    private volatile boolean hasHadWatches;
    private boolean isCleanerRegistered;

    /** A follower that a busy leader has recommended for scans. */
    record SpareNode(int nodeId, long untilMs) {}

    /** Creates the submitter of a new client and starts its transport. */
    CallSubmitter(ClientConfig config, Transport transport, ClientEventListener events, boolean zeroCopy) {
        this.transport = transport;
        this.config = config;
        this.reads = null;
        this.ack = null;
        this.sharedDeadline = SharedDeadline.NONE;
        this.requestTimeoutMs = config.requestTimeoutMs();
        this.pendingCalls = new AtomicInteger();
        this.zeroCopy = zeroCopy;
        this.dispatcher = new CallDispatcher(transport, config, events, pendingCalls::decrementAndGet);
        this.extender =
                config.starvationMonitor() == null ? null : new TimeoutExtender(config.starvationMonitor(), dispatcher);
        this.original = this;
        this.isViewClosed = new AtomicBoolean();
        if (transport instanceof InvariantMonitor monitor) {
            monitor.setInvariantCheck(dispatcher::checkInvariants);
        }
        dispatcher.scheduler.start(
                extender == null ? dispatcher::onTimer : extender::onTimer, dispatcher::onTransportFailure);
    }

    private CallSubmitter(
            CallSubmitter parent,
            @Nullable Reads reads,
            @Nullable Ack ack,
            SharedDeadline sharedDeadline,
            AtomicBoolean isViewClosed) {
        this.transport = parent.transport;
        this.config = parent.config;
        this.reads = reads;
        this.ack = ack;
        this.sharedDeadline = sharedDeadline;
        this.requestTimeoutMs = parent.requestTimeoutMs;
        this.pendingCalls = parent.pendingCalls;
        this.zeroCopy = parent.zeroCopy;
        this.dispatcher = parent.dispatcher;
        this.extender = parent.extender;
        this.original = parent.original;
        this.isViewClosed = isViewClosed;
    }

    /** Returns the submitter of a new view with the given options. */
    CallSubmitter forView(@Nullable Reads newReads, @Nullable Ack newAck, SharedDeadline newDeadline) {
        return new CallSubmitter(this, newReads, newAck, newDeadline, new AtomicBoolean());
    }

    /** Returns the submitter of a watch, which has no shared deadline and is closed together with this one. */
    CallSubmitter forWatch() {
        hasHadWatches = true;
        return new CallSubmitter(this, null, null, SharedDeadline.NONE, isViewClosed);
    }

    CompletableFuture<Result> startRead(byte[] key) {
        return startKeyOperation(
                Op.GET, applyReadOptions(new Call.Builder("get", tag -> new Request.Get(key))), key, null);
    }

    CompletableFuture<Result> startWrite(
            Op op, byte[] key, long expectedVersion, byte @Nullable [] value, @Nullable RequestId id) {
        if (!op.writes()) {
            throw new IllegalArgumentException(op.word() + " is not a write operation");
        }
        Call.Builder builder =
                new Call.Builder(op.word(), tag -> Request.Write.of(op, tag, key, expectedVersion, value));
        builder.ack = ack;
        builder.requestId = id;
        return startKeyOperation(op, builder, key, value);
    }

    CompletableFuture<Result> startPutMany(List<byte[]> keys, List<byte[]> values) {
        if (keys.isEmpty() || keys.size() > Request.PutMany.MAX_PUTS || keys.size() != values.size()) {
            return badRequest("A request must have 1 to " + Request.PutMany.MAX_PUTS + " keys with one value each.");
        }
        Call.Builder builder = new Call.Builder("put", tag -> new Request.PutMany(tag, keys, values));
        builder.requestIdCount = keys.size();
        return startKeyOperation(Op.PUT, builder, keys.get(0), values.get(0));
    }

    ClientFuture<Result> startTxn(Txn txn, @Nullable RequestId id) {
        Call.Builder builder = newTxnCall(txn);
        builder.requestId = id;
        return startCallIfValid(txn.problem(), builder);
    }

    /** Starts a transaction that bypasses the client's queues. The caller must bound the number of such calls. */
    CompletableFuture<Result> startUrgentTxn(Txn txn) {
        Call.Builder builder = newTxnCall(txn);
        builder.isUrgent = true;
        return startCallIfValid(txn.problem(), builder);
    }

    private static Call.Builder newTxnCall(Txn txn) {
        Call.Builder builder = new Call.Builder(Call.operationName(txn), tag -> new Request.Transact(tag, txn));
        builder.key = txn.firstKey();
        builder.isWrite = true;
        return builder;
    }

    Call.Builder applyReadOptions(Call.Builder builder) {
        builder.isRead = true;
        builder.reads = reads;
        builder.nodeId = reads == null ? 0 : Math.max(0, reads.from());
        return builder;
    }

    /** Sends a request to one specific node, without failing over to another. */
    CompletableFuture<Response> sendToNode(String operationName, int nodeId, Request request, long timeoutMs) {
        Call.Builder builder = new Call.Builder(operationName, tag -> request);
        builder.nodeId = nodeId;
        builder.timeoutMs = timeoutMs;
        return startCallIfDecodable(request, builder).thenApply(Result::response);
    }

    CompletableFuture<Result> startKeyOperation(Op op, Call.Builder builder, byte[] key, byte @Nullable [] value) {
        Objects.requireNonNull(key, "The key must not be null.");
        if (op.hasValue()) {
            Objects.requireNonNull(value, "The value must not be null.");
        }
        builder.key = key;
        builder.isWrite = op.writes();
        builder.rotatesNodes = reads != null && reads.from() == Reads.EACH;
        return startCallIfValid(op.hasValue() ? Limits.validateWrite(key, value) : Limits.validateKey(key), builder);
    }

    /**
     * Starts a call unless a node could not decode its request. The check encodes the request, so key-value operations
     * use cheaper ones.
     *
     * @param sample the call's request, with any value in place of an id that is assigned later
     */
    CompletableFuture<Result> startCallIfDecodable(Request sample, Call.Builder builder) {
        String problem = FrameCodec.findDecodingProblem(sample);
        return problem == null ? startCall(builder) : badRequest("An argument is invalid: " + problem + ".");
    }

    private ClientFuture<Result> startCallIfValid(@Nullable String validationError, Call.Builder builder) {
        return validationError == null ? startCall(builder) : badRequest(validationError);
    }

    ClientFuture<Result> badRequest(String message) {
        ClientFuture<Result> future = new ClientFuture<>(transport);
        future.completeExceptionally(KvException.notAppliedError(KvException.Code.BAD_REQUEST, message));
        return future;
    }

    ClientFuture<Result> startCall(Call.Builder builder) {
        builder.timeoutMs = Math.min(builder.timeoutMs, requestTimeoutMs);
        builder.sharedDeadline = sharedDeadline;
        builder.submitter = this;
        Call call = dispatcher.createCall(builder);
        if (pendingCalls.incrementAndGet() > config.maxWaiting() && !call.isUrgent) {
            pendingCalls.decrementAndGet();
            String message = config.maxWaiting() + " requests are already waiting in this client.";
            call.future.completeExceptionally(ClientErrors.createCallError(call, KvException.Code.BUSY, message));
        } else if (isViewClosed.get() || !transport.execute(extender == null ? call : extender.submitTask(call))) {
            pendingCalls.decrementAndGet();
            call.future.completeExceptionally(ClientErrors.clientClosedError(call));
        }
        return call.future;
    }

    boolean isViewClosed() {
        return isViewClosed.get();
    }

    /**
     * Checks the preconditions of a blocking method, before it sends anything. They apply even if a result is buffered:
     * otherwise a loop on the I/O thread would fail only sometimes, and a slow reader would never notice an interrupt.
     */
    void checkMayBlock() {
        requireOtherThread();
        if (Thread.currentThread().isInterrupted()) {
            throw ClientErrors.interruptedError();
        }
    }

    private void requireOtherThread() {
        if (transport.inLoop()) {
            throw new IllegalStateException("a blocking method cannot be called on the client's I/O thread");
        }
    }

    /** Waits for an operation that has no side effects. */
    <T> T awaitRead(CompletableFuture<T> future) {
        if (!tryAwait(future)) {
            throw Thread.currentThread().isInterrupted()
                    ? ClientErrors.interruptedError()
                    : ClientErrors.blockedIoThreadError();
        }
        return future.join();
    }

    <T> T await(CompletableFuture<T> future) {
        if (!tryAwait(future)) {
            RequestId id = future instanceof ClientFuture<T> own ? own.pinRequestId() : null;
            // A write that has finished in the meantime may have released its id, so its result must be reported.
            if (!future.isDone() || !tryAwait(future)) {
                throw ClientErrors.abandonedWaitError(Thread.currentThread().isInterrupted(), id);
            }
        }
        return future.join();
    }

    /** Returns true once the future has succeeded, and false if the wait is interrupted or seems to be deadlocked. */
    private boolean tryAwait(CompletableFuture<?> future) {
        requireOtherThread();
        try {
            if (transport instanceof SocketTransport socket && future instanceof ClientFuture<?> own) {
                socket.watchdog().awaitUnlessDeadlocked(own, requestTimeoutMs);
                future.get(0, TimeUnit.MILLISECONDS);
            } else {
                future.get();
            }
            return true;
        } catch (ExecutionException e) {
            throw ClientErrors.unwrapKvException(e.getCause()).withCurrentStackTrace();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return false;
        } catch (TimeoutException e) {
            return false;
        }
    }

    int pendingCallCount() {
        return pendingCalls.get();
    }

    /** Closes the client if this is the original, and otherwise only this view. */
    void close() {
        if (this == original) {
            closeAction(transport, dispatcher).run();
            return;
        }
        isViewClosed.set(true);
        if (hasHadWatches) {
            transport.execute(dispatcher::onViewClosed);
        }
        if (transport instanceof SocketTransport) {
            original.closeWhenUnreachable();
        }
    }

    /**
     * Keeps a program that closes only a view, as in {@code try (KvClient c = KvClient.connect(..).with(..))}, from
     * leaking a thread and its sockets. Nothing that the transport holds may refer to a submitter, except pending calls
     * and open watches.
     */
    private synchronized void closeWhenUnreachable() {
        if (!isCleanerRegistered) {
            isCleanerRegistered = true;
            CleanerHolder.CLEANER.register(this, closeAction(transport, dispatcher));
        }
    }

    private static Runnable closeAction(Transport transport, CallDispatcher dispatcher) {
        return () -> transport.execute(() -> {
            dispatcher.close(failure -> failure);
            dispatcher.scheduler.stop();
        });
    }

    /** Starts the cleaner's thread on first use. */
    private static final class CleanerHolder {
        static final Cleaner CLEANER = Cleaner.create();
    }

    /**
     * Copies an argument, because a request is encoded later and again for each retry. Blocking methods need the copy
     * too: their request stays in flight if the waiting thread is interrupted.
     */
    byte @Nullable [] defensiveCopy(byte @Nullable [] bytes) {
        return zeroCopy || bytes == null ? bytes : bytes.clone();
    }

    Response.Row defensiveCopy(Response.Row row) {
        return new Response.Row(defensiveCopy(row.key()), defensiveCopy(row.value()), row.version(), row.ttlMs());
    }

    /** Copies an event that other watches of the client may receive too. */
    KeyEvent defensiveCopy(KeyEvent event) {
        return zeroCopy
                ? event
                : new KeyEvent(event.kind(), event.key().clone(), event.value().clone(), event.version());
    }

    Txn defensiveCopy(Txn txn) {
        if (zeroCopy) {
            return txn;
        }
        List<Txn.Condition> conditions = new ArrayList<>();
        for (Txn.Condition each : txn.conditions()) {
            conditions.add(new Txn.Condition(
                    each.test(), defensiveCopy(each.key()), each.number(), defensiveCopy(each.value())));
        }
        List<Txn.Write> writes = new ArrayList<>();
        for (Txn.Write each : txn.writes()) {
            writes.add(new Txn.Write(
                    each.action(), defensiveCopy(each.key()), defensiveCopy(each.value()), each.number()));
        }
        return new Txn(conditions, writes);
    }
}
