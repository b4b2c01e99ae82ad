package kvctl.node.resp;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.timeout.IdleStateEvent;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import kvctl.client.KvClient;
import kvctl.node.auth.AccessPolicy;
import kvctl.node.gateway.ChunkedContent;
import kvctl.node.gateway.ConnectionRegistry;
import kvctl.node.gateway.Gateway;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryReservation;
import kvctl.node.net.ConnectionAccount;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.resp.command.RespWriter;
import kvctl.protocol.Request;
import org.jspecify.annotations.Nullable;

/**
 * Executes the commands of one RESP connection so that they take effect in the order sent (HAZARDS E13). A command
 * starts only when the previous one has been answered, because groups have independent logs and the node's embedded
 * client may retry any request. Only the commands of one {@linkplain RespDispatcher#runBatch batch} overlap. Input is
 * read at most one batch ahead (HAZARDS A1).
 */
final class CommandPipeline extends ChannelInboundHandlerAdapter {
    private static final int INITIAL_BATCH_LIMIT = 4;
    private static final int MAX_BATCH_LIMIT = Request.PutMany.MAX_PUTS;

    private static final Reply DEADLINE_EXCEEDED_ERROR =
            Reply.error("TRYAGAIN earlier commands took too long: nothing was changed");
    private static final Reply UNRESOLVED_WRITE_ERROR =
            Reply.error("CLUSTERDOWN the outcome of an earlier write on this connection"
                    + " is still unknown, so this command was not run: try again, or use a new connection");
    private static final int WRITE_THRESHOLD_BYTES = 256 << 10;
    private static final long MAX_FLUSH_DELAY_MS = 10;

    private final Gateway gateway;
    private final RespDispatcher dispatcher;
    private final RespReader reader;

    /** The commands that have been parsed but not yet started. */
    private final ArrayDeque<QueuedCommand> waiting = new ArrayDeque<>(INITIAL_BATCH_LIMIT);

    private ChannelHandlerContext ctx;
    private ConnectionAccount account;
    private int chargedInputBytes;
    private int chargedCommandBytes;
    private RespSession session;
    private RedisTransaction transaction;
    private @Nullable ByteBuf in;
    private @Nullable ByteBuf out;
    private @Nullable Future<?> delayedFlush;

    private boolean running;

    /**
     * The maximum size of the next batch. It doubles while batches are answered completely and shrinks when they are
     * not, so that few reads are wasted.
     */
    private int batchLimit = INITIAL_BATCH_LIMIT;

    /** True if the last command failed because it exceeded its time limit. */
    private boolean timedOut;

    /** When bytes were last received on the connection. */
    private long lastReadMs;

    /** When a command last completed without timing out. */
    private long lastCompletedMs = Long.MIN_VALUE;

    /** The memory of the command that is being received. */
    private MemoryReservation reservation = MemoryReservation.EMPTY;

    private boolean awaitingMemory;

    /**
     * When memory was requested for the large command that is being received. {@link #memoryWaitMs} is how long the
     * request had to wait.
     */
    private long memoryRequestedMs;

    private long memoryWaitMs;

    /**
     * The timer that closes the connection if a large command with reserved memory does not arrive completely in time.
     */
    private @Nullable Future<?> readTimeout;

    private boolean isUnauthenticated = true;
    private boolean processing;
    private boolean closing;

    /**
     * True if the client has shut down its output. It may still be waiting for replies, as {@code printf ... | nc -N}
     * does.
     */
    private boolean halfClosed;

    /** True if the node is shutting down, so no further commands are started. */
    private boolean shuttingDown;

    /**
     * A command that is queued in the pipeline.
     *
     * @param command the command to run, or null if {@code reply} is known without running it
     * @param transaction the transaction of a {@code WATCH} or {@code EXEC}, otherwise null
     * @param reservation the memory that the command has reserved
     * @param arrivalMs when the command was received
     */
    private record QueuedCommand(
            @Nullable Command command,
            @Nullable Reply reply,
            @Nullable RedisTransaction transaction,
            MemoryReservation reservation,
            long arrivalMs) {
        RedisCommand.Kind kind() {
            return command.type() == RedisCommand.EXEC ? RedisCommand.Kind.WRITE : command.type().kind;
        }

        boolean isBatchable() {
            return reply == null && reservation.isEmpty() && (command.isSingleKeyRead() || command.isPlainSet());
        }
    }

    CommandPipeline(Gateway gateway, RespDispatcher dispatcher) {
        this.gateway = gateway;
        this.dispatcher = dispatcher;
        this.reader = new RespReader(gateway.connections()::maxUnreservedRequestBytes);
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        ctx = added;
        session = new RespSession(
                ctx.channel(),
                gateway.cluster().accessPolicy(ctx.channel()),
                gateway.cluster().routingChangeCount());
        transaction = new RedisTransaction(gateway, ctx::close);
        account = ConnectionAccount.of(ctx.channel());
        String limitReason = account.tryAdmit();
        if (limitReason != null) {
            account.reportRejection(limitReason);
            replyAndClose(Reply.error("ERR max number of clients reached: " + limitReason));
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        ByteBuf more = (ByteBuf) bytes;
        if (closing) {
            more.release();
            return;
        }
        lastReadMs = MonotonicClock.nowMs();
        in = in == null ? more : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(ctx.alloc(), in, more);
        processCommands();
    }

    /**
     * Starts as many commands as possible, then flushes replies, applies backpressure, and closes the connection if it
     * is finished.
     */
    private void processCommands() {
        if (processing) {
            return; // Reentrant call from a command that completed synchronously; the outer loop continues.
        }
        processing = true;
        boolean more = true;
        while (more) {
            more = startNextBatch();
        }
        processing = false;
        scheduleFlush();
        if (in != null && (!in.isReadable() || closing)) {
            in.release();
            in = null;
        } else if (in != null && in.refCnt() == 1) {
            in.discardSomeReadBytes();
        }
        chargedInputBytes = account.updateReadBuffer(chargedInputBytes, ConnectionAccount.allocatedBytes(in));
        chargedCommandBytes = account.updateParsedInput(chargedCommandBytes, reader.unreservedBytes());
        ctx.channel()
                .config()
                .setAutoRead(
                        waiting.isEmpty() && !awaitingMemory && ctx.channel().isWritable());
        boolean idle = !running && ctx.channel().isWritable();
        boolean finished = shuttingDown || halfClosed && waiting.isEmpty() && !awaitingMemory;
        if (finished && !closing && idle) {
            closing = true;
            flushReplies();
            // The empty write closes the channel after all earlier replies have been sent.
            ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
        }
    }

    private boolean startNextBatch() {
        if (closing || shuttingDown || !ctx.channel().isWritable()) {
            return false;
        }
        parseAhead();
        if (running || waiting.isEmpty()) {
            return false;
        }
        if (waiting.peek().reply() != null) {
            QueuedCommand queued = waiting.poll();
            queued.reservation().release();
            sendReply(queued, queued.reply());
        } else {
            runBatch(takeBatch());
        }
        markAuthenticatedIfPermitted();
        return true;
    }

    private void markAuthenticatedIfPermitted() {
        if (isUnauthenticated && session.role != AccessPolicy.Role.NOBODY) {
            isUnauthenticated = false;
            gateway.connections().markAuthenticated(ctx.channel());
        }
    }

    /**
     * Parses the next command. Reads further ahead only after batchable commands, because any other command may change
     * what the following one is allowed to do.
     */
    private void parseAhead() {
        while (!awaitingMemory
                && (waiting.isEmpty() || waiting.peekLast().isBatchable() && waiting.size() < batchLimit)) {
            QueuedCommand queued = parseNextCommand();
            if (queued == null) {
                return;
            }
            waiting.add(queued);
        }
    }

    /** Removes the next command from the queue, with those after it that can run in the same batch. */
    private List<QueuedCommand> takeBatch() {
        int size = dispatcher.nextBatchSize(
                session,
                waiting.stream()
                        .limit(batchLimit)
                        .takeWhile(QueuedCommand::isBatchable)
                        .map(QueuedCommand::command)
                        .iterator());
        List<QueuedCommand> batch = new ArrayList<>(size);
        while (batch.size() < size) {
            batch.add(waiting.poll());
        }
        return batch;
    }

    private void runBatch(List<QueuedCommand> batch) {
        running = true;
        long startMs = timeLimitStartMs(batch.get(0));
        CompletableFuture<List<Reply>> replies;
        try {
            replies = batch.size() == 1 || gateway.clients().isPastDeadline(startMs)
                    ? runAfterResolvingWrites(batch.get(0), startMs).thenApply(List::of)
                    : dispatcher.runBatch(
                            session, batch.stream().map(QueuedCommand::command).toList(), startMs);
        } catch (RuntimeException bug) {
            replies = CompletableFuture.failedFuture(bug);
        }
        replies.exceptionally(
                        failure -> Collections.nCopies(batch.size(), Reply.fromException(KvClient.failure(failure))))
                .thenAccept(done -> completeBatch(batch, done, startMs))
                .exceptionally(writeFailure -> {
                    ctx.close(); // Closing is the only way to tell the client that a reply could not be written.
                    return null;
                });
    }

    /**
     * Runs a command after resolving the connection's timed-out writes, so that none of them can take effect after the
     * command.
     */
    private CompletableFuture<Reply> runAfterResolvingWrites(QueuedCommand queued, long startMs) {
        if (gateway.clients().isPastDeadline(startMs)) {
            return CompletableFuture.completedFuture(DEADLINE_EXCEEDED_ERROR);
        }
        Supplier<CompletableFuture<Reply>> run = () -> dispatcher.run(
                session, queued.command().type(), queued.command().args(), queued.transaction(), startMs);
        boolean usesKeys = queued.kind() == RedisCommand.Kind.READ || queued.kind() == RedisCommand.Kind.WRITE;
        if (!usesKeys || session.unknownWrites.isEmpty()) {
            return run.get();
        }
        return session.unknownWrites
                .resolvePendingWrites(gateway.clients().clientForRequest(session.channel, startMs))
                .thenCompose(
                        settled -> settled ? run.get() : CompletableFuture.completedFuture(UNRESOLVED_WRITE_ERROR));
    }

    /**
     * Returns the time from which a command's time limit counts. For a write this is its arrival, because otherwise the
     * client could time out and retry while the write is still running (HAZARDS A4). In a long pipeline that makes
     * progress, the limit counts from the previous reply instead. The same rule applies to a read after a timeout, so
     * that pipelined reads do not each wait for a full timeout in sequence.
     */
    private long timeLimitStartMs(QueuedCommand queued) {
        boolean countsFromArrival =
                queued.kind() == RedisCommand.Kind.WRITE || queued.kind() == RedisCommand.Kind.READ && timedOut;
        return countsFromArrival ? Math.max(queued.arrivalMs(), lastCompletedMs) : MonotonicClock.nowMs();
    }

    /**
     * Writes the replies, which may cover only the first few of the given commands, and puts the unanswered commands
     * back in the queue.
     */
    private void completeBatch(List<QueuedCommand> batch, List<Reply> replies, long startMs) {
        running = false;
        batch.get(0).reservation().release(); // Only a command that runs alone can have reserved memory.
        if (ctx.isRemoved()) {
            return;
        }
        timedOut = gateway.clients().isPastDeadline(startMs)
                && replies.stream().anyMatch(Reply.ErrorReply.class::isInstance);
        lastCompletedMs = timedOut ? lastCompletedMs : MonotonicClock.nowMs();
        batchLimit = replies.size() < batch.size()
                ? Math.max(1, replies.size())
                : Math.min(MAX_BATCH_LIMIT, Math.max(batchLimit, 2 * batch.size()));
        for (int i = batch.size() - 1; i >= replies.size(); i--) {
            waiting.addFirst(batch.get(i));
        }
        boolean wasProcessing = processing;
        // Writing a reply can trigger a writability event, which must not start the next command yet.
        processing = true;
        for (int i = 0; i < replies.size(); i++) {
            sendReply(batch.get(i), replies.get(i));
        }
        processing = wasProcessing;
        processCommands();
    }

    private void sendReply(QueuedCommand queued, Reply reply) {
        if (reply.retainedBytes() > ReadBatch.MAX_VALUE_BYTES) {
            batchLimit = 1;
        }
        if (queued.command() != null && queued.command().type() == RedisCommand.QUIT) {
            replyAndClose(reply);
        } else if (!closing) {
            bufferReply(reply);
        }
    }

    /** Parses the next command from the input buffer. Returns null if no complete command is available yet. */
    private @Nullable QueuedCommand parseNextCommand() {
        try {
            while (in != null) {
                byte[][] args = reader.read(in);
                if (args != null) {
                    return validateAndPrepareCommand(RedisCommand.fromName(args[0]), args);
                }
                if (reader.additionalBytesNeeded() == 0 || !reserveMemory(reader.additionalBytesNeeded())) {
                    return null;
                }
            }
        } catch (RespException e) {
            Reply error = Reply.error("ERR Protocol error: " + e.getMessage());
            return resetCommandReadState(new QueuedCommand(
                    new Command(RedisCommand.QUIT, new byte[0][]), error, null, reservation, lastReadMs));
        }
        return null;
    }

    private QueuedCommand validateAndPrepareCommand(RedisCommand type, byte[][] args) {
        dispatcher.countCommand();
        RedisTransaction current = transaction;
        Reply reply = validateCommand(type, args);
        if (reply != null) {
            current.onCommandRejected(type);
        } else {
            reply = current.processCommand(type, args);
        }
        if (current.isFinished()) {
            reservation = reservation.merge(current.close());
            transaction = new RedisTransaction(gateway, ctx::close);
        }
        Command command = reply == null ? new Command(type, args) : null;
        RedisTransaction commandTxn =
                reply == null && (type == RedisCommand.EXEC || type == RedisCommand.WATCH) ? current : null;
        return resetCommandReadState(
                new QueuedCommand(command, reply, commandTxn, reservation, lastReadMs - memoryWaitMs));
    }

    private QueuedCommand resetCommandReadState(QueuedCommand queued) {
        reservation = MemoryReservation.EMPTY;
        memoryWaitMs = 0;
        if (readTimeout != null) {
            readTimeout.cancel(false);
            readTimeout = null;
        }
        return queued;
    }

    /**
     * Reserves memory for a large command. Returns false if the command has to wait; reading then resumes when the
     * reservation is granted or rejected.
     */
    private boolean reserveMemory(int bytes) throws RespException {
        if (session.role == AccessPolicy.Role.NOBODY) {
            throw new RespException("unauthenticated bulk length");
        }
        markAuthenticatedIfPermitted(); // Otherwise new connections would evict this one while it waits.
        if (reservation.isEmpty()) {
            awaitingMemory = true;
            memoryRequestedMs = MonotonicClock.nowMs();
            gateway.memory().reserve(bytes, this::onMemoryGranted, this::onMemoryReservationRejected);
            return !awaitingMemory;
        }
        MemoryReservation added = gateway.memory().tryReserve(bytes);
        if (added != null) {
            reservation = reservation.merge(added);
            reader.grantBufferBytes(bytes);
        } else {
            // Fail instead of waiting for more memory, because waiting while holding a reservation could deadlock with
            // other clients.
            reader.skipCommand(Reply.REQUEST_BUDGET_ERROR);
        }
        return true;
    }

    private void onMemoryGranted(MemoryReservation granted) {
        reservation = granted;
        awaitingMemory = false;
        memoryWaitMs = MonotonicClock.nowMs() - memoryRequestedMs;
        reader.grantBufferBytes((int) granted.bytes());
        if (ctx.isRemoved()) {
            reservation.release();
        } else {
            readTimeout = gateway.memory().scheduleReadTimeout(ctx::close);
            ctx.executor().execute(this::processCommands);
        }
    }

    private void onMemoryReservationRejected() {
        awaitingMemory = false;
        if (!ctx.isRemoved()) {
            reader.skipCommand(Reply.REQUEST_BUDGET_ERROR);
            processCommands();
        }
    }

    /** Returns the error with which a command is rejected, or null if the command may run. */
    private @Nullable Reply validateCommand(@Nullable RedisCommand type, byte[][] args) {
        if (type == null) {
            return Reply.error(RespDispatcher.unknownCommandError(args));
        } else if (reader.commandSkipReason() != null) {
            return Reply.error(reader.commandSkipReason());
        }
        if (!type.acceptsArgCount(args.length)) {
            return Reply.wrongArgCountError(type);
        }
        return session.checkCommandAllowed(type);
    }

    private void bufferReply(Reply reply) {
        if (out == null) {
            out = ctx.alloc().buffer();
        }
        reply.writeTo(new RespWriter(out, session.isResp3));
        if (out.readableBytes() > WRITE_THRESHOLD_BYTES) {
            ByteBuf full = out;
            // Replace the reply buffer before writing the full one to the channel, because the write may call back into
            // this handler.
            out = ctx.alloc().buffer();
            ctx.write(full);
        }
    }

    /**
     * Flushes the buffered replies immediately if no command is running. Otherwise delays the flush briefly, so that
     * several replies share one system call.
     */
    private void scheduleFlush() {
        if (out != null && !running) {
            flushReplies();
        } else if (out != null && delayedFlush == null) {
            delayedFlush = ctx.executor().schedule(this::flushReplies, MAX_FLUSH_DELAY_MS, TimeUnit.MILLISECONDS);
        }
    }

    /** Sends a pub/sub message to this subscriber, after all replies written so far. */
    ChannelFuture pushMessage(Reply message) {
        if (!closing) {
            bufferReply(message);
        }
        return flushReplies();
    }

    /**
     * Sends a pub/sub message whose payload is too large to copy for each subscriber. The shared payload is written in
     * chunks after {@code head}.
     */
    ChannelFuture pushMessage(Reply head, ChunkedContent payload) {
        ChannelFuture written = pushMessage(head);
        return closing ? written : ctx.writeAndFlush(payload);
    }

    private ChannelFuture flushReplies() {
        if (delayedFlush != null) {
            delayedFlush.cancel(false);
            delayedFlush = null;
        }
        ByteBuf written = out;
        out = null;
        return written == null ? ctx.newSucceededFuture() : ctx.writeAndFlush(written);
    }

    private void replyAndClose(Reply last) {
        closing = true;
        bufferReply(last);
        flushReplies().addListener(ChannelFutureListener.CLOSE);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        processCommands();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext context, Object event) {
        if (event instanceof ChannelInputShutdownEvent || event == ConnectionRegistry.DRAIN_EVENT) {
            shuttingDown |= event == ConnectionRegistry.DRAIN_EVENT;
            halfClosed = true;
            processCommands();
            return;
        }
        boolean unfinished = reader.hasPartialCommand() || in != null;
        if (event instanceof IdleStateEvent
                && !awaitingMemory
                && waiting.isEmpty()
                && (unfinished || session.role == AccessPolicy.Role.NOBODY)) {
            ctx.close();
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext context) {
        closing = true;
        transaction.close().release();
        reservation.release();
        waiting.forEach(queued -> queued.reservation().release());
        waiting.clear();
        if (readTimeout != null) {
            readTimeout.cancel(false);
        }
        if (in != null) {
            in.release();
            in = null;
        }
        if (out != null) {
            out.release();
            out = null;
        }
    }

    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        ctx.close();
    }
}
