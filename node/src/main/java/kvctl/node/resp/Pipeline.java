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
import kvctl.node.auth.Access;
import kvctl.node.loop.RealClock;
import kvctl.node.net.ChunkedContent;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.resp.command.RespWriter;

/**
 * Executes the commands of one RESP connection so that they take effect in the order sent (HAZARDS E13). A command
 * starts only when the previous one has been answered, because groups have independent logs and the node's embedded
 * client may retry any request. Only the commands of one {@linkplain RespDispatcher#runBatch batch} overlap. Input is
 * read at most one batch ahead (HAZARDS A1).
 */
final class Pipeline extends ChannelInboundHandlerAdapter {
    private static final int FIRST_BATCH_LIMIT = 4;
    private static final int MAX_BATCH_LIMIT = 128;

    private static final Reply TOO_LATE = Reply.error("TRYAGAIN earlier commands took too long: nothing was changed");
    private static final Reply UNSETTLED = Reply.error("CLUSTERDOWN the outcome of an earlier write on this connection"
            + " is still unknown, so this command was not run: try again, or use a new connection");
    private static final int WRITE_BYTES = 256 << 10;
    private static final long MAX_FLUSH_DELAY_MS = 10;

    private final Gateway node;
    private final RespDispatcher door;
    private final RespReader reader = new RespReader();

    /** The commands that have been parsed but not yet started. */
    private final ArrayDeque<Step> waiting = new ArrayDeque<>();

    private ChannelHandlerContext ctx;
    private RespSession caller;
    private Transaction transaction;
    private ByteBuf in;
    private ByteBuf out;
    private Future<?> delayedFlush;

    private boolean running;

    /**
     * The maximum size of the next batch. It doubles while batches are answered completely and shrinks when they are
     * not, so that few reads are wasted.
     */
    private int batchLimit = FIRST_BATCH_LIMIT;

    /** True if the last command failed at its deadline. */
    private boolean timedOut;

    /** When bytes were last received on the connection. */
    private long readMs;

    /** When a command last completed without timing out. */
    private long doneMs = Long.MIN_VALUE;

    private int claimed;
    private boolean claiming;

    /**
     * When memory was requested for the large command that is being received. {@link #memoryWaitMs} is how long the
     * request had to wait.
     */
    private long claimedMs;

    private long waitedMs;

    /**
     * The timer that closes the connection if a large command with reserved memory does not arrive completely in time.
     */
    private Future<?> deadline;

    private boolean isStranger = true;
    private boolean pumping;
    private boolean ending;

    /**
     * True if the client has shut down its output. It may still be waiting for replies, as {@code printf ... | nc -N}
     * does.
     */
    private boolean halfClosed;

    /** True if the node is shutting down, so no further commands are started. */
    private boolean dismissed;

    /**
     * A command that is queued in the pipeline.
     *
     * @param command the command to run, or null if {@code reply} is known without running it
     * @param transaction the transaction of a {@code WATCH} or {@code EXEC}, otherwise null
     * @param reservedBytes the bytes of the node's memory budget that the command has reserved
     * @param arrivalMs when the command was received
     */
    private record Step(Command command, Reply reply, Transaction transaction, int claimed, long arrivalMs) {
        RedisCommand.Kind kind() {
            return command.verb() == RedisCommand.EXEC ? RedisCommand.Kind.WRITE : command.verb().kind;
        }

        boolean isBatchable() {
            return reply == null && claimed == 0 && (command.isSingleKeyRead() || command.isPlainSet());
        }
    }

    Pipeline(Gateway node, RespDispatcher door) {
        this.node = node;
        this.door = door;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        ctx = added;
        caller = new RespSession(ctx.channel(), node.access().roleOf(""), node.changes());
        transaction = new Transaction(node, ctx::close);
        if (node.isFull()) {
            end(Reply.error("ERR max number of clients reached"));
        }
    }

    @Override
    public void channelRead(ChannelHandlerContext same, Object bytes) {
        ByteBuf more = (ByteBuf) bytes;
        if (ending) {
            more.release();
            return;
        }
        readMs = RealClock.nowMs();
        in = in == null ? more : ByteToMessageDecoder.MERGE_CUMULATOR.cumulate(ctx.alloc(), in, more);
        pump();
    }

    /**
     * Starts as many commands as possible, then flushes replies, applies backpressure, and closes the connection if it
     * is finished.
     */
    private void pump() {
        if (pumping) {
            return; // Reentrant call from a command that completed synchronously; the outer loop continues.
        }
        pumping = true;
        boolean more = true;
        while (more) {
            more = begin();
        }
        pumping = false;
        scheduleFlush();
        if (in != null && (!in.isReadable() || ending)) {
            in.release();
            in = null;
        }
        ctx.channel()
                .config()
                .setAutoRead(waiting.isEmpty() && !claiming && ctx.channel().isWritable());
        boolean idle = !running && ctx.channel().isWritable();
        boolean over = dismissed || halfClosed && waiting.isEmpty() && !claiming;
        if (over && !ending && idle) {
            ending = true;
            flush();
            // The empty write closes the channel after all earlier replies have been sent.
            ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
        }
    }

    private boolean begin() {
        if (ending || dismissed || !ctx.channel().isWritable()) {
            return false;
        }
        readAhead();
        if (running || waiting.isEmpty()) {
            return false;
        }
        if (waiting.peek().reply() != null) {
            Step step = waiting.poll();
            node.giveBack(step.claimed());
            answer(step, step.reply());
        } else {
            run(takeBatch());
        }
        if (isStranger && caller.role != Access.Role.NOBODY) {
            isStranger = false;
            node.met(ctx.channel());
        }
        return true;
    }

    /**
     * Parses the next command. Reads further ahead only after batchable commands, because any other command may change
     * what the following one is allowed to do.
     */
    private void readAhead() {
        while (!claiming && (waiting.isEmpty() || waiting.peekLast().isBatchable() && waiting.size() < batchLimit)) {
            Step step = read();
            if (step == null) {
                return;
            }
            waiting.add(step);
        }
    }

    /** Removes the next command from the queue, with those after it that can run in the same batch. */
    private List<Step> takeBatch() {
        int size = door.batchSize(
                caller,
                waiting.stream()
                        .limit(batchLimit)
                        .takeWhile(Step::isBatchable)
                        .map(Step::command)
                        .iterator());
        List<Step> steps = new ArrayList<>(size);
        while (steps.size() < size) {
            steps.add(waiting.poll());
        }
        return steps;
    }

    private void run(List<Step> steps) {
        running = true;
        long sinceMs = sinceMs(steps.get(0));
        CompletableFuture<List<Reply>> replies;
        try {
            replies = steps.size() == 1 || node.isLate(sinceMs)
                    ? runInOrder(steps.get(0), sinceMs).thenApply(List::of)
                    : door.runBatch(caller, steps.stream().map(Step::command).toList(), sinceMs);
        } catch (RuntimeException bug) {
            replies = CompletableFuture.failedFuture(bug);
        }
        replies.exceptionally(failure -> Collections.nCopies(steps.size(), Reply.of(KvClient.failure(failure))))
                .thenAccept(done -> finish(steps, done, sinceMs))
                .exceptionally(broken -> {
                    ctx.close(); // Closing is the only way to tell the client that a reply could not be written.
                    return null;
                });
    }

    /** Runs a command once no earlier write of the connection can take effect after it. */
    private CompletableFuture<Reply> runInOrder(Step step, long sinceMs) {
        if (node.isLate(sinceMs)) {
            return CompletableFuture.completedFuture(TOO_LATE);
        }
        Supplier<CompletableFuture<Reply>> run =
                () -> door.run(caller, step.command().verb(), step.command().words(), step.transaction(), sinceMs);
        boolean usesKeys = step.kind() == RedisCommand.Kind.READ || step.kind() == RedisCommand.Kind.WRITE;
        if (!usesKeys || caller.unknownWrites.isEmpty()) {
            return run.get();
        }
        return caller.unknownWrites
                .settle(node.client(caller.channel, sinceMs))
                .thenCompose(settled -> settled ? run.get() : CompletableFuture.completedFuture(UNSETTLED));
    }

    /**
     * Returns the time from which a command's time limit counts. For a write this is its arrival, because otherwise the
     * client could time out and retry while the write is still running (HAZARDS A4). In a long pipeline that makes
     * progress, the limit counts from the previous reply instead. The same rule applies to a read after a timeout, so
     * that pipelined reads do not each wait for a full timeout in sequence.
     */
    private long sinceMs(Step step) {
        boolean countsFromArrival =
                step.kind() == RedisCommand.Kind.WRITE || step.kind() == RedisCommand.Kind.READ && timedOut;
        return countsFromArrival ? Math.max(step.arrivalMs(), doneMs) : RealClock.nowMs();
    }

    /**
     * Writes the replies, which may cover only the first few of the given commands, and puts the unanswered commands
     * back in the queue.
     */
    private void finish(List<Step> steps, List<Reply> replies, long sinceMs) {
        running = false;
        node.giveBack(steps.get(0).claimed()); // Commands in a batch of more than one never have reserved memory.
        if (ctx.isRemoved()) {
            return;
        }
        timedOut = node.isLate(sinceMs) && replies.stream().anyMatch(Reply.Failure.class::isInstance);
        doneMs = timedOut ? doneMs : RealClock.nowMs();
        batchLimit = replies.size() < steps.size()
                ? Math.max(1, replies.size())
                : Math.min(MAX_BATCH_LIMIT, Math.max(batchLimit, 2 * steps.size()));
        for (int i = steps.size() - 1; i >= replies.size(); i--) {
            waiting.addFirst(steps.get(i));
        }
        boolean wasPumping = pumping;
        pumping = true; // A write can change the channel's writability, which must not start the next command yet.
        for (int i = 0; i < replies.size(); i++) {
            answer(steps.get(i), replies.get(i));
        }
        pumping = wasPumping;
        pump();
    }

    private void answer(Step step, Reply reply) {
        if (reply.bytes() > ReadBatch.MAX_VALUE_BYTES) {
            batchLimit = 1;
        }
        if (step.command() != null && step.command().verb() == RedisCommand.QUIT) {
            end(reply);
        } else if (!ending) {
            write(reply);
        }
    }

    /** Parses the next command from the input buffer. Returns null if no complete command is available yet. */
    private Step read() {
        try {
            while (in != null) {
                byte[][] words = reader.read(in);
                if (words != null) {
                    return step(RedisCommand.of(words[0]), words);
                }
                if (reader.missing() == 0 || !claim(reader.missing())) {
                    return null;
                }
            }
        } catch (RespException e) {
            Reply error = Reply.error("ERR Protocol error: " + e.getMessage());
            return whole(new Step(new Command(RedisCommand.QUIT, new byte[0][]), error, null, claimed, readMs));
        }
        return null;
    }

    private Step step(RedisCommand verb, byte[][] words) {
        door.count();
        Transaction current = transaction;
        Reply reply = refusal(verb, words);
        if (reply != null) {
            current.refused(verb);
        } else {
            reply = current.take(verb, words);
        }
        if (current.isOver()) {
            claimed += current.close();
            transaction = new Transaction(node, ctx::close);
        }
        Command command = reply == null ? new Command(verb, words) : null;
        Transaction own = reply == null && (verb == RedisCommand.EXEC || verb == RedisCommand.WATCH) ? current : null;
        return whole(new Step(command, reply, own, claimed, readMs - waitedMs));
    }

    private Step whole(Step step) {
        claimed = 0;
        waitedMs = 0;
        if (deadline != null) {
            deadline.cancel(false);
            deadline = null;
        }
        return step;
    }

    /**
     * Reserves memory for a large command. Returns false if the command has to wait; reading then resumes when the
     * reservation is granted or rejected.
     */
    private boolean claim(int bytes) throws RespException {
        if (caller.role == Access.Role.NOBODY) {
            throw new RespException("unauthenticated bulk length");
        }
        if (claimed == 0) {
            claimed = bytes;
            claiming = true;
            claimedMs = RealClock.nowMs();
            node.takeRoom(bytes, this::granted, this::refused);
            return !claiming;
        }
        if (node.tryRoom(bytes)) {
            claimed += bytes;
            reader.allow(bytes);
        } else {
            reader.giveUp(Reply.NO_ROOM); // Waiting while holding a reservation could deadlock with other clients.
        }
        return true;
    }

    private void granted() {
        claiming = false;
        waitedMs = RealClock.nowMs() - claimedMs;
        reader.allow(claimed);
        if (ctx.isRemoved()) {
            node.giveBack(claimed);
        } else {
            deadline = node.hurry(ctx::close);
            ctx.executor().execute(this::pump);
        }
    }

    private void refused() {
        claiming = false;
        claimed = 0;
        if (!ctx.isRemoved()) {
            reader.giveUp(Reply.NO_ROOM);
            pump();
        }
    }

    /** Returns the error with which a command is rejected, or null if the command may run. */
    private Reply refusal(RedisCommand verb, byte[][] words) {
        if (verb == null) {
            return Reply.error(RespDispatcher.unknown(words));
        } else if (reader.problem() != null) {
            return Reply.error(reader.problem());
        }
        if (!verb.fits(words.length)) {
            return Reply.wrongNumber(verb);
        }
        return caller.refusal(verb);
    }

    private void write(Reply reply) {
        if (out == null) {
            out = ctx.alloc().buffer();
        }
        reply.to(new RespWriter(out, caller.three));
        if (out.readableBytes() > WRITE_BYTES) {
            ByteBuf full = out;
            out = ctx.alloc().buffer(); // Replace the buffer first, because the write may call back into this handler.
            ctx.write(full);
        }
    }

    /**
     * Flushes the buffered replies immediately if no command is running. Otherwise delays the flush briefly, so that
     * several replies share one system call.
     */
    private void scheduleFlush() {
        if (out != null && !running) {
            flush();
        } else if (out != null && delayedFlush == null) {
            delayedFlush = ctx.executor().schedule(this::flush, MAX_FLUSH_DELAY_MS, TimeUnit.MILLISECONDS);
        }
    }

    /** Sends a pub/sub message to this subscriber, after all replies written so far. */
    ChannelFuture push(Reply message) {
        if (!ending) {
            write(message);
        }
        return flush();
    }

    /**
     * Sends a pub/sub message whose payload is too large to copy for each subscriber. The shared payload is written in
     * chunks after {@code head}.
     */
    ChannelFuture push(Reply head, ChunkedContent rest) {
        ChannelFuture written = push(head);
        return ending ? written : ctx.writeAndFlush(rest);
    }

    private ChannelFuture flush() {
        if (delayedFlush != null) {
            delayedFlush.cancel(false);
            delayedFlush = null;
        }
        ByteBuf written = out;
        out = null;
        return written == null ? ctx.newSucceededFuture() : ctx.writeAndFlush(written);
    }

    private void end(Reply last) {
        ending = true;
        write(last);
        flush().addListener(ChannelFutureListener.CLOSE);
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext same) {
        pump();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext same, Object event) {
        if (event instanceof ChannelInputShutdownEvent || event == Gateway.CLOSING) {
            dismissed |= event == Gateway.CLOSING;
            halfClosed = true;
            pump();
            return;
        }
        boolean unfinished = reader.midCommand() || in != null;
        if (event instanceof IdleStateEvent
                && !claiming
                && waiting.isEmpty()
                && (unfinished || caller.role == Access.Role.NOBODY)) {
            ctx.close();
        }
    }

    @Override
    public void handlerRemoved(ChannelHandlerContext same) {
        ending = true;
        node.giveBack(transaction.close());
        if (!claiming) {
            node.giveBack(claimed);
        }
        waiting.forEach(step -> node.giveBack(step.claimed()));
        waiting.clear();
        if (deadline != null) {
            deadline.cancel(false);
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
    public void exceptionCaught(ChannelHandlerContext same, Throwable cause) {
        ctx.close();
    }
}
