package kvctl.node.http;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.concurrent.Future;
import kvctl.node.loop.RealClock;
import kvctl.node.net.Gateway;
import kvctl.protocol.Limits;

/**
 * Accumulates the body of an HTTP request as it arrives. A large body first reserves memory from the node's budget for
 * large requests (HAZARDS A1).
 */
public final class Body {
    static final int MAX_BYTES = Limits.MAX_VALUE_BYTES + Limits.MAX_KEY_BYTES;

    /** Bodies up to this size need no memory reservation. */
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

    /**
     * Creates an empty body.
     *
     * @param length the declared content length, at most {@link #MAX_BYTES}, or -1 if it is not known in advance
     */
    Body(Gateway node, long length) {
        this.node = node;
        this.announced = length;
        this.claimed = length < 0 ? MAX_BYTES : length <= SMALL_BYTES ? 0 : (int) length;
        this.bytes = new byte[(int) Math.min(SMALL_BYTES, Math.max(0, length))];
    }

    /**
     * Reserves memory for the body if necessary, and runs {@code task} as soon as the body may be read. The caller must
     * call {@link #close} afterwards.
     *
     * @param onRejected runs instead if no memory becomes available before the request's deadline
     * @param onReadTimeout runs if the body holds its reservation for too long without arriving completely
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

    /**
     * Returns how long the request waited for its memory reservation. That time counts against the client's timeout.
     */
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

    /** Releases the memory reservation. This method is idempotent. */
    void close() {
        if (granted) {
            granted = false;
            deadline.cancel(false);
            node.giveBack(claimed);
        }
    }
}
