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
 * Executes the commands of one connection so that they take effect in the order sent (HAZARDS E13). A command starts when the
 * previous one is answered, because groups have independent logs and the client inside the node may retry any request. Only
 * the commands of one {@linkplain RespDispatcher#runBatch batch} overlap. Input is read at most one batch ahead (HAZARDS A1).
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

    /** The commands that are parsed and not started. */
    private final ArrayDeque<Step> waiting = new ArrayDeque<>();

    private ChannelHandlerContext ctx;
    private RespSession caller;
    private Transaction transaction;
    private ByteBuf in;
    private ByteBuf out;
    private Future<?> delayedFlush;

    private boolean running;

    /** Doubles while whole batches are answered, and shrinks when they are not, so that few reads are wasted. */
    private int batchLimit = FIRST_BATCH_LIMIT;

    /** True if the last command failed at its deadline. */
    private boolean timedOut;

    /** When bytes came last. */
    private long readMs;

    /** When a command was done last. */
    private long doneMs = Long.MIN_VALUE;

    private int claimed;
    private boolean claiming;

    /** When room was asked for the large command that is coming, and how long there was none. */
    private long claimedMs;

    private long waitedMs;

    /** Of the large command that is coming. */
    private Future<?> deadline;

    private boolean isStranger = true;
    private boolean pumping;
    private boolean ending;

    /** Nothing more comes from there, but it may wait for answers still, as {@code printf ... | nc -N} does. */
    private boolean halfClosed;

    /** The node stops, and begins no more. */
    private boolean dismissed;

    /**
     * A command in the pipeline.
     *
     * @param command null if {@code reply} is known without running it
     * @param transaction of a {@code WATCH} or {@code EXEC}
     * @param claimed the bytes of the node's memory budget that it has reserved
     * @param arrivalMs when it was received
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

    /** Begins what can be begun. */
    private void pump() {
        if (pumping) {
            return; // A command was answered at once; the loop below goes on.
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
            ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE); // Behind all others.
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

    /** Parses the next command, and more only after batchable ones: any other may change what the next one is allowed to do. */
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
                    ctx.close(); // There is no other sign that an answer could not be written.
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
     * Returns when the time limit of a command starts. For a write that is its arrival, or its client would time out and
     * repeat it while it still runs (HAZARDS A4), but a long pipeline that makes progress counts from the previous reply. The same
     * holds for a read after a timeout, or the reads of a pipeline would time out one after the other.
     */
    private long sinceMs(Step step) {
        boolean countsFromArrival =
                step.kind() == RedisCommand.Kind.WRITE || step.kind() == RedisCommand.Kind.READ && timedOut;
        return countsFromArrival ? Math.max(step.arrivalMs(), doneMs) : RealClock.nowMs();
    }

    /** Writes the replies to a prefix of the steps, and returns the other steps to the queue. */
    private void finish(List<Step> steps, List<Reply> replies, long sinceMs) {
        running = false;
        node.giveBack(steps.get(0).claimed()); // The steps of a larger batch have reserved nothing.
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

    /** Null: there is no whole command yet. */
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

    /** Room for a large command. False: reading goes on when there is some. */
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
            reader.giveUp(
                    Reply.NO_ROOM); // A client that has room already must not wait for more: others may do the same.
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

    /** Null: the command can be run. */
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
            out = ctx.alloc().buffer(); // Before the write, which may call back here.
            ctx.write(full);
        }
    }

    /** Flushes the buffered replies now if the connection is idle. Otherwise they wait briefly, to share a system call. */
    private void scheduleFlush() {
        if (out != null && !running) {
            flush();
        } else if (out != null && delayedFlush == null) {
            delayedFlush = ctx.executor().schedule(this::flush, MAX_FLUSH_DELAY_MS, TimeUnit.MILLISECONDS);
        }
    }

    /** Sends a subscriber's message, behind the answers so far. */
    ChannelFuture push(Reply message) {
        if (!ending) {
            write(message);
        }
        return flush();
    }

    /** Sends a subscriber's message whose last part is too large to be copied for each subscriber. */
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
