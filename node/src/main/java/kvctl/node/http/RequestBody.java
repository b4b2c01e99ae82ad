package kvctl.node.http;

import io.netty.buffer.ByteBuf;
import java.util.Arrays;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import kvctl.node.gateway.GatewayMemoryLimiter;
import kvctl.node.loop.MonotonicClock;
import kvctl.node.memory.MemoryReservation;
import kvctl.protocol.Limits;

/**
 * Accumulates the body of an HTTP request as it arrives. A large body first reserves memory from the node's budget for
 * large requests (HAZARDS A1).
 */
public final class RequestBody {
    static final int MAX_BYTES = Limits.MAX_VALUE_BYTES + Limits.MAX_KEY_BYTES;

    private final GatewayMemoryLimiter memory;
    private final long declaredLength;
    private final int reservationBytes;
    private byte[] bytes = new byte[0];
    private int size;
    private boolean tooLarge;
    private MemoryReservation reservation = MemoryReservation.EMPTY;
    private long reservationWaitMs;
    private Future<?> readTimeout;

    /**
     * Creates an empty body.
     *
     * @param length the declared content length, at most {@link #MAX_BYTES}, or -1 if it is not known in advance
     * @param isCharged whether the connection has been charged for the body, which then needs no reservation
     */
    RequestBody(GatewayMemoryLimiter memory, long length, boolean isCharged) {
        this.memory = memory;
        this.declaredLength = length;
        this.reservationBytes = length < 0 ? MAX_BYTES : isCharged ? 0 : (int) length;
    }

    /**
     * Reserves memory for the body if necessary, and runs {@code task} as soon as the body may be read. The caller must
     * call {@link #close} afterwards.
     *
     * @param onRejected runs instead if no memory becomes available before the request's deadline
     * @param onReadTimeout runs if the body holds its reservation for too long without arriving completely
     */
    void reserveMemory(Runnable onRejected, Runnable onReadTimeout, Runnable task) {
        if (reservationBytes == 0) {
            task.run();
            return;
        }
        long startMs = MonotonicClock.nowMs();
        Consumer<MemoryReservation> onGranted = granted -> {
            reservation = granted;
            reservationWaitMs = MonotonicClock.nowMs() - startMs;
            readTimeout = memory.scheduleReadTimeout(onReadTimeout);
            task.run();
        };
        memory.reserve(reservationBytes, onGranted, onRejected);
    }

    /**
     * Returns how long the request waited for its memory reservation. That time counts against the client's timeout.
     */
    long reservationWaitMs() {
        return reservationWaitMs;
    }

    void append(ByteBuf chunk) {
        int length = chunk.readableBytes();
        if (size + length > MAX_BYTES) {
            tooLarge = true;
            bytes = new byte[0];
        }
        if (tooLarge) {
            return;
        }
        if (size + length > bytes.length) {
            long capacity = declaredLength >= 0 ? declaredLength : 2L * (size + length);
            bytes = Arrays.copyOf(bytes, (int) Math.min(MAX_BYTES, capacity));
        }
        chunk.readBytes(bytes, size, length);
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
        if (!reservation.isEmpty()) {
            readTimeout.cancel(false);
            reservation.release();
        }
    }
}
