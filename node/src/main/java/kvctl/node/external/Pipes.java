package kvctl.node.external;

import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * The standard input and output of an external program's process. Pipe I/O blocks, so each direction has its own
 * thread. A program that does not read its input delays no other program, and one that writes faster than the program
 * host reads is slowed by backpressure.
 */
final class Pipes {
    private static final int LINE_BYTES = 16 << 20;

    /** Limit on the total size of the messages that the program has not read yet. */
    private static final long UNREAD_BYTES = 16 << 20;

    private static final int CHUNK_BYTES = 1 << 16;
    private static final int CHUNKS_WAITING = 16;
    private static final byte[] END = new byte[0];

    private final BlockingQueue<byte[]> unread = new LinkedBlockingQueue<>();
    private final AtomicLong unreadBytes = new AtomicLong();
    private final Semaphore room = new Semaphore(CHUNKS_WAITING);
    private final CountDownLatch outputEnded = new CountDownLatch(1);
    private final ByteArrayOutputStream begun = new ByteArrayOutputStream();

    /**
     * A line of program output.
     *
     * @param isTooLong true if no newline was found within the length limit, in which case the text is only the start
     *     of the line
     */
    record Line(String text, boolean isTooLong) {}

    /**
     * Starts the threads that write the program's input and read its output.
     *
     * @param lineHandler receives each non-empty output line on {@code hostExecutor}
     */
    void start(String node, Process process, Executor stage, Consumer<Line> lines) {
        thread(node + "-in", () -> write(process.getOutputStream()));
        thread(node + "-out", () -> read(process.getInputStream(), stage, lines));
    }

    private static void thread(String name, Runnable body) {
        Thread thread = new Thread(body, name);
        thread.setDaemon(true);
        thread.start();
    }

    /**
     * Queues a line for the program's standard input.
     *
     * @return false if the queue is full and the line was dropped
     */
    boolean offer(byte[] line) {
        if (unreadBytes.get() > UNREAD_BYTES) {
            return false;
        }
        unreadBytes.addAndGet(line.length);
        return unread.add(line);
    }

    /** Closes the program's standard input after all queued lines have been written. */
    void closeInput() {
        unread.add(END);
    }

    /**
     * Waits until the program's output has ended and every line has been passed to the handler.
     *
     * @return false if the output has not ended within {@code timeoutMs}
     */
    boolean awaitOutput(long ms) throws InterruptedException {
        return outputEnded.await(ms, TimeUnit.MILLISECONDS);
    }

    /** Returns the output that the program has written after its last newline. */
    String unfinished() {
        return begun.toString(StandardCharsets.UTF_8);
    }

    private void write(OutputStream input) {
        try (OutputStream out = new BufferedOutputStream(input, CHUNK_BYTES)) {
            for (byte[] line = unread.take(); line.length > 0; line = unread.take()) {
                out.write(line);
                unreadBytes.addAndGet(-line.length);
                if (unread.isEmpty()) {
                    out.flush();
                }
            }
        } catch (IOException | InterruptedException e) {
            unread.clear(); // The program has exited or closed its input.
        }
    }

    private void read(InputStream output, Executor stage, Consumer<Line> lines) {
        byte[] chunk = new byte[CHUNK_BYTES];
        try (output) {
            for (int length = output.read(chunk); length >= 0; length = output.read(chunk)) {
                List<Line> whole = split(chunk, length);
                room.acquire();
                stage.execute(() -> {
                    room.release();
                    whole.forEach(lines);
                });
            }
            stage.execute(outputEnded::countDown);
        } catch (IOException | InterruptedException | RejectedExecutionException e) {
            outputEnded.countDown(); // The program has exited, or the program host has shut down.
        }
    }

    private List<Line> split(byte[] chunk, int length) {
        List<Line> whole = new ArrayList<>();
        int from = 0;
        for (int i = 0; i < length; i++) {
            if (chunk[i] == '\n') {
                begun.write(chunk, from, i - from);
                whole.add(new Line(unfinished().strip(), false));
                begun.reset();
                from = i + 1;
            }
        }
        begun.write(chunk, from, length - from);
        if (begun.size() > LINE_BYTES) {
            whole.add(new Line(unfinished(), true));
            begun.reset();
        }
        whole.removeIf(line -> line.text().isEmpty());
        return whole;
    }
}
