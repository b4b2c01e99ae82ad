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
 * Standard input and output of a program. Pipes block, so each has a thread: a program that reads nothing holds up no other one,
 * and one that writes faster than the stage reads has to wait.
 */
final class Pipes {
    private static final int LINE_BYTES = 16 << 20;

    /** The limit on messages that the program has not read yet. */
    private static final long UNREAD_BYTES = 16 << 20;

    private static final int CHUNK_BYTES = 1 << 16;
    private static final int CHUNKS_WAITING = 16;
    private static final byte[] END = new byte[0];

    private final BlockingQueue<byte[]> unread = new LinkedBlockingQueue<>();
    private final AtomicLong unreadBytes = new AtomicLong();
    private final Semaphore room = new Semaphore(CHUNKS_WAITING);
    private final CountDownLatch outputEnded = new CountDownLatch(1);
    private final ByteArrayOutputStream begun = new ByteArrayOutputStream();

    /** @param isTooLong the line had no end within the limit, and the text is its beginning */
    record Line(String text, boolean isTooLong) {}

    /** @param lines gets each line of the output that is not empty, by {@code stage} */
    void start(String node, Process process, Executor stage, Consumer<Line> lines) {
        thread(node + "-in", () -> write(process.getOutputStream()));
        thread(node + "-out", () -> read(process.getInputStream(), stage, lines));
    }

    private static void thread(String name, Runnable body) {
        Thread thread = new Thread(body, name);
        thread.setDaemon(true);
        thread.start();
    }

    /** @return false if too much is waiting, and the line is lost */
    boolean offer(byte[] line) {
        if (unreadBytes.get() > UNREAD_BYTES) {
            return false;
        }
        unreadBytes.addAndGet(line.length);
        return unread.add(line);
    }

    /** The program finds the end of its input when it has read the rest. */
    void closeInput() {
        unread.add(END);
    }

    /** Waits until all of the output has been handed over. @return false if more may come after {@code ms} */
    boolean awaitOutput(long ms) throws InterruptedException {
        return outputEnded.await(ms, TimeUnit.MILLISECONDS);
    }

    /** What the program has written behind its last line end. */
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
            unread.clear(); // It has ended, or closed its input.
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
            outputEnded.countDown(); // The program or the stage is gone.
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
