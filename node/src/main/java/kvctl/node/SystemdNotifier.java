package kvctl.node;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports startup progress and readiness to systemd, or to any service manager that sets {@code NOTIFY_SOCKET}. Java
 * cannot send datagrams to Unix domain sockets, so the notifications are sent by running {@code systemd-notify}.
 */
final class SystemdNotifier {
    private static final Logger LOG = LoggerFactory.getLogger(SystemdNotifier.class);
    private static final String NOTIFY_COMMAND = "systemd-notify";
    private static final long NOTIFY_TIMEOUT_S = 10;
    private static final long PROGRESS_CHECK_INTERVAL_S = 10;
    private static final String EXTEND_TIMEOUT_MESSAGE = "EXTEND_TIMEOUT_USEC=" + TimeUnit.SECONDS.toMicros(90);

    /**
     * The maximum number of progress checks that may extend systemd's startup timeout, one hour in total. A longer
     * startup is assumed to be in an infinite loop.
     */
    static final int MAX_PROGRESS_CHECKS = 360;

    /** The function that sends a notification to the service manager, or null if no service manager is listening. */
    private final @Nullable BiConsumer<String, String> sender;

    private final LongSupplier progress;
    private final CountDownLatch started = new CountDownLatch(1);
    private long lastProgress = Long.MIN_VALUE;
    private int progressChecks;

    /**
     * Creates a notifier with a custom sender and progress indicator.
     *
     * @param sender accepts an argument for {@value #NOTIFY_COMMAND} and a status text
     * @param progress returns a value that keeps changing while startup makes progress
     */
    SystemdNotifier(@Nullable BiConsumer<String, String> sender, LongSupplier progress) {
        this.sender = sender;
        this.progress = progress;
    }

    /**
     * Creates a notifier for a node that the calling thread is about to start. Progress is measured by that thread's
     * CPU time, which does not advance while the thread hangs on a disk.
     */
    static SystemdNotifier monitoringCurrentThread() {
        long thread = Thread.currentThread().threadId();
        return new SystemdNotifier(
                System.getenv("NOTIFY_SOCKET") == null ? null : SystemdNotifier::send,
                () -> ManagementFactory.getThreadMXBean().getThreadCpuTime(thread));
    }

    /**
     * Keeps extending the startup timeout until {@link #notifyReady} is called. Otherwise systemd would kill a node that
     * takes more than 90 seconds to load its data, and would do so again on every restart.
     *
     * @param status a one-line, human-readable status
     */
    void notifyStarting(String status) {
        if (sender == null) {
            return;
        }
        extendTimeoutIfProgressing(status);
        Thread thread = new Thread(() -> extendTimeoutUntilReady(status), "node-start");
        thread.setDaemon(true);
        thread.start();
    }

    private void extendTimeoutUntilReady(String status) {
        try {
            while (!started.await(PROGRESS_CHECK_INTERVAL_S, TimeUnit.SECONDS)) {
                extendTimeoutIfProgressing(status);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    /** Asks systemd to extend the startup timeout if startup has made progress since the previous check. */
    synchronized void extendTimeoutIfProgressing(String status) {
        long currentProgress = progress.getAsLong();
        if (started.getCount() > 0 && progressChecks++ < MAX_PROGRESS_CHECKS && currentProgress != lastProgress) {
            sender.accept(EXTEND_TIMEOUT_MESSAGE, status);
        }
        lastProgress = currentProgress;
    }

    /**
     * Notifies the service manager that the node is ready.
     *
     * @param status a one-line, human-readable status
     */
    synchronized void notifyReady(String status) {
        started.countDown();
        if (sender != null) {
            sender.accept("--ready", status);
        }
    }

    private static void send(String argument, String status) {
        try {
            Process process = new ProcessBuilder(NOTIFY_COMMAND, "--status=" + status, argument)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
            if (!process.waitFor(NOTIFY_TIMEOUT_S, TimeUnit.SECONDS)) {
                process.destroyForcibly();
                LOG.warn("{} does not respond: the service may never be marked as ready", NOTIFY_COMMAND);
            } else if (process.exitValue() != 0) {
                LOG.warn("{} failed: the service may never be marked as ready", NOTIFY_COMMAND);
            }
        } catch (IOException e) {
            LOG.warn("can't run {} to report that {}: {}", NOTIFY_COMMAND, status, e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
