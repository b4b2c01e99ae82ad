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
 * Reports startup progress and readiness to systemd, or to any service manager that sets {@code NOTIFY_SOCKET}. Java
 * cannot send datagrams to Unix domain sockets, so the notifications are sent by running {@code systemd-notify}.
 */
final class SystemdNotifier {
    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);
    private static final String PROGRAM = "systemd-notify";
    private static final long PATIENCE_S = 10;
    private static final long LOOK_S = 10;
    private static final String MORE_TIME = "EXTEND_TIMEOUT_USEC=" + TimeUnit.SECONDS.toMicros(90);

    /**
     * Limits startup timeout extensions to one hour of progress checks. A startup that is busy for longer is assumed to
     * be in an infinite loop.
     */
    static final int MAX_LOOKS = 360;

    /** Sends a notification to the service manager, or is null if no service manager is listening. */
    private final BiConsumer<String, String> tell;

    private final LongSupplier work;
    private final CountDownLatch started = new CountDownLatch(1);
    private long workSeen = Long.MIN_VALUE;
    private int looks;

    /**
     * Creates a notifier with a custom sender and progress indicator.
     *
     * @param sender accepts an argument for {@value #PROGRAM} and a status text
     * @param progress returns a value that keeps changing while startup makes progress
     */
    SystemdNotifier(BiConsumer<String, String> tell, LongSupplier work) {
        this.tell = tell;
        this.work = work;
    }

    /**
     * Creates a notifier for a node that the calling thread is about to start. Progress is measured by that thread's
     * CPU time, which does not advance while the thread hangs on a disk.
     */
    static SystemdNotifier ofThisThread() {
        long thread = Thread.currentThread().getId();
        return new SystemdNotifier(
                System.getenv("NOTIFY_SOCKET") == null ? null : SystemdNotifier::send,
                () -> ManagementFactory.getThreadMXBean().getThreadCpuTime(thread));
    }

    /**
     * Keeps extending the startup timeout until {@link #ready} is called. Otherwise systemd would kill a node that
     * takes more than 90 seconds to load its data, and would do so again on every restart.
     *
     * @param status a one-line, human-readable status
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

    /** Asks systemd to extend the startup timeout if startup has made progress since the previous check. */
    synchronized void look(String status) {
        long now = work.getAsLong();
        if (started.getCount() > 0 && looks++ < MAX_LOOKS && now != workSeen) {
            tell.accept(MORE_TIME, status);
        }
        workSeen = now;
    }

    /**
     * Notifies the service manager that the node is ready.
     *
     * @param status a one-line, human-readable status
     */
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
