package kvctl.node;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The program that started this process as a service and named a socket on which it wants to hear how the start goes: systemd,
 * or one that speaks like it. Java can't write datagrams to sockets in the file system, so systemd's own program does.
 */
final class SystemdNotifier {
    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);
    private static final String PROGRAM = "systemd-notify";
    private static final long PATIENCE_S = 10;
    private static final long LOOK_S = 10;
    private static final String MORE_TIME = "EXTEND_TIMEOUT_USEC=" + TimeUnit.SECONDS.toMicros(90);

    /** An hour of looks: a start that is busy for longer is taken for a loop. */
    static final int MAX_LOOKS = 360;

    /** Null: no supervisor listens. */
    private final BiConsumer<String, String> tell;

    private final LongSupplier work;
    private final CountDownLatch started = new CountDownLatch(1);
    private long workSeen = Long.MIN_VALUE;
    private int looks;

    /**
     * @param tell takes a word for {@value #PROGRAM} and a status
     * @param work changes while the start makes progress
     */
    SystemdNotifier(BiConsumer<String, String> tell, LongSupplier work) {
        this.tell = tell;
        this.work = work;
    }

    /** The supervisor of a node that the calling thread is about to start. A thread that hangs on a disk uses no processor. */
    static SystemdNotifier ofThisThread() {
        long thread = Thread.currentThread().getId();
        return new SystemdNotifier(
                System.getenv("NOTIFY_SOCKET") == null ? null : SystemdNotifier::send,
                () -> ManagementFactory.getThreadMXBean().getThreadCpuTime(thread));
    }

    /**
     * Asks for more time until {@link #ready}. systemd would kill a node that reads its data for more than 90 seconds, and
     * again at each restart.
     *
     * @param status one line for people
     */
    void starting(String status) {
        if (tell == null) {
            return;
        }
        look(status);
        Thread thread = new Thread(() -> keepLooking(status), "node-start");
        thread.setDaemon(true);
        thread.start();
    }

    private void keepLooking(String status) {
        try {
            while (!started.await(LOOK_S, TimeUnit.SECONDS)) {
                look(status);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Asks for more time if the start has made progress since the last look. */
    synchronized void look(String status) {
        long now = work.getAsLong();
        if (started.getCount() > 0 && looks++ < MAX_LOOKS && now != workSeen) {
            tell.accept(MORE_TIME, status);
        }
        workSeen = now;
    }

    /** @param status one line for people */
    synchronized void ready(String status) {
        started.countDown();
        if (tell != null) {
            tell.accept("--ready", status);
        }
    }

    private static void send(String word, String status) {
        try {
            Process process = new ProcessBuilder(PROGRAM, "--status=" + status, word)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
            if (!process.waitFor(PATIENCE_S, TimeUnit.SECONDS)) {
                process.destroyForcibly();
                LOG.warn("{} does not respond: the service may never count as ready", PROGRAM);
            } else if (process.exitValue() != 0) {
                LOG.warn("{} failed: the service may never count as ready", PROGRAM);
            }
        } catch (IOException e) {
            LOG.warn("can't run {} to report that {}: {}", PROGRAM, status, e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
