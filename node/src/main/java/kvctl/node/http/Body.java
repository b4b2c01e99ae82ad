package kvctl.node.http;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.concurrent.Future;
import kvctl.node.loop.RealClock;
import kvctl.node.net.Gateway;
import kvctl.protocol.Limits;

/** The body of a request as it comes in, within the room that the node has for large ones (HAZARDS A1). */
public final class Body {
    static final int MAX_BYTES = Limits.VALUE_MAX_BYTES + Limits.KEY_MAX_BYTES;

    /** So little needs no room of its own. */
    private static final int SMALL_BYTES = 16 << 10;

    private final Gateway node;
    private final long announced;
    private final int claimed;
    private byte[] bytes;
    private int size;
    private boolean tooLarge;
    private boolean granted;
    private long waitedMs;
    private Future<?> deadline;

    /** @param length as announced, at most {@link #MAX_BYTES}; -1: it will show */
    Body(Gateway node, long length) {
        this.node = node;
        this.announced = length;
        this.claimed = length < 0 ? MAX_BYTES : length <= SMALL_BYTES ? 0 : (int) length;
        this.bytes = new byte[(int) Math.min(SMALL_BYTES, Math.max(0, length))];
    }

    /**
     * Runs the task when the body may come, now or later; {@link #close} is to be called afterwards.
     *
     * @param refused runs instead if there is no room before the request has to be answered
     * @param late runs if the body takes too long for the room that it holds
     */
    void whenRoom(Runnable refused, Runnable late, Runnable task) {
        if (claimed == 0) {
            task.run();
            return;
        }
        long sinceMs = RealClock.nowMs();
        Runnable begin = () -> {
            granted = true;
            waitedMs = RealClock.nowMs() - sinceMs;
            deadline = node.hurry(late);
            task.run();
        };
        node.takeRoom(claimed, begin, refused);
    }

    /** How long there was no room for it, while its client waited already. */
    long waitedMs() {
        return waitedMs;
    }

    void add(ByteBuf more) {
        int length = more.readableBytes();
        if (size + length > MAX_BYTES) {
            tooLarge = true;
            bytes = new byte[0];
        }
        if (tooLarge) {
            return;
        }
        if (size + length > bytes.length) {
            long wanted = announced >= 0 ? announced : 2L * (size + length);
            bytes = Arrays.copyOf(bytes, (int) Math.min(MAX_BYTES, wanted));
        }
        more.readBytes(bytes, size, length);
        size += length;
    }

    boolean isTooLarge() {
        return tooLarge;
    }

    byte[] bytes() {
        return size == bytes.length ? bytes : Arrays.copyOf(bytes, size);
    }

    /** Gives the room back; may be called again. */
    void close() {
        if (granted) {
            granted = false;
            deadline.cancel(false);
            node.giveBack(claimed);
        }
    }
}
