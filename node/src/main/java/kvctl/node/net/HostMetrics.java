package kvctl.node.net;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.sun.management.UnixOperatingSystemMXBean;
import java.io.IOException;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import kvctl.protocol.FileFlaw;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Tls;
import kvctl.protocol.Vitals;
import kvctl.text.AtomicFile;
import kvctl.text.FileError;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reports the node's use of host resources and the time of its last backup. Operations that may block run on a separate
 * executor, so that neither the main loop nor socket I/O waits for the disk. Methods must be called on the event loop.
 */
public final class HostMetrics {
    private static final Logger LOG = LoggerFactory.getLogger(HostMetrics.class);

    /**
     * The timeout for tasks on the blocking executor. If a task takes longer, the executor is probably blocked on disk
     * I/O or DNS.
     */
    private static final long LOOK_MS = 2000;

    private final Path dataDirectory;
    private final Path backupFile;
    private final Tls.Ends ends;
    private final Executor helper;
    private final Supplier<List<Vitals.Link>> links;
    private volatile long backupMs;

    // Concurrent callers share one pending task of each kind, so that clients cannot fill the executor's queue.
    private CompletableFuture<Costs> costs = CompletableFuture.completedFuture(null);
    private CompletableFuture<List<FileFlaw>> flaws = CompletableFuture.completedFuture(null);
    private CompletableFuture<Void> written = CompletableFuture.completedFuture(null);

    /** The resource usage of the process. A value is 0 if the operating system does not report it. */
    public record Costs(long processorMs, long collectorMs, long openFiles, long mostFiles) {
        private static final Costs UNKNOWN = new Costs(0, 0, 0, 0);

        private static Costs now() {
            Duration processor =
                    ProcessHandle.current().info().totalCpuDuration().orElse(Duration.ZERO);
            long collectorMs = ManagementFactory.getGarbageCollectorMXBeans().stream()
                    .mapToLong(GarbageCollectorMXBean::getCollectionTime)
                    .filter(ms -> ms > 0)
                    .sum();
            return ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
                    ? new Costs(
                            processor.toMillis(),
                            collectorMs,
                            Math.max(0, unix.getOpenFileDescriptorCount()),
                            Math.max(0, unix.getMaxFileDescriptorCount()))
                    : new Costs(processor.toMillis(), collectorMs, 0, 0);
        }
    }

    /**
     * Creates the metrics and loads the time of the last backup from the data directory.
     *
     * @param tls the node's TLS configuration, or null if connections are not encrypted
     */
    public HostMetrics(Path dataDirectory, Tls tls, Executor helper, Supplier<List<Vitals.Link>> links) {
        this.dataDirectory = dataDirectory;
        this.backupFile = dataDirectory.resolve("last-backup");
        this.ends = tls == null ? null : tls.ends();
        this.helper = helper;
        this.links = links;
        try {
            backupMs = Math.max(
                    0, Long.parseLong(Files.readString(backupFile, US_ASCII).strip()));
        } catch (IOException | NumberFormatException e) {
            backupMs = 0; // No backup was recorded, or the file is unreadable; the next backup rewrites it.
        }
    }

    /**
     * Returns when this node was last notified of a completed backup, in milliseconds since the epoch, or 0 if it never
     * was.
     */
    public long backupMs() {
        return backupMs;
    }

    /** Returns the expiry times of the certificates that the node is using, or null if TLS is disabled. */
    public Tls.Ends ends() {
        return ends;
    }

    public List<Vitals.Link> links() {
        return links.get();
    }

    /**
     * Measures the resource usage of the process. The future never fails, and completes within
     * {@value #TASK_TIMEOUT_MS} ms.
     */
    public CompletableFuture<Costs> costs() {
        costs = costs.isDone() ? CompletableFuture.supplyAsync(Costs::now, helper) : costs;
        return costs.exceptionally(untold -> Costs.UNKNOWN)
                .completeOnTimeout(Costs.UNKNOWN, LOOK_MS, TimeUnit.MILLISECONDS);
    }

    /**
     * Handles a request to record a backup or to report the host's health. The future never fails, and completes within
     * {@value #TASK_TIMEOUT_MS} ms.
     */
    CompletableFuture<Response> answer(Request.OfMachine request) {
        if (request instanceof Request.NoteBackup) {
            backupMs = System.currentTimeMillis();
            written = written.isDone() ? CompletableFuture.runAsync(this::writeBackupTime, helper) : written;
            return written.<Response>handle((done, failure) -> new Response.Ok())
                    .completeOnTimeout(new Response.Ok(), LOOK_MS, TimeUnit.MILLISECONDS);
        }
        flaws = flaws.isDone() ? CompletableFuture.supplyAsync(this::findFlaws, helper) : flaws;
        Response busy = new Response.Refused(Response.Code.BUSY, "The node waits for its disk or a name server.", 0);
        return flaws.thenCombine(costs(), this::vitals)
                .exceptionally(failure -> busy)
                .completeOnTimeout(busy, LOOK_MS, TimeUnit.MILLISECONDS);
    }

    /**
     * Finds ownership and permission problems in the data directory. World-readable files are ignored in a container,
     * which has no other users and whose runtime chooses the permissions of a volume.
     */
    private List<FileFlaw> findFlaws() {
        boolean isContained = System.getenv("KUBERNETES_SERVICE_HOST") != null
                || Files.exists(Path.of("/.dockerenv"))
                || Files.exists(Path.of("/run/.containerenv"));
        return FileFlaw.ofData(dataDirectory).stream()
                .filter(flaw -> !(flaw.isOpen() && isContained))
                .toList();
    }

    private Response vitals(List<FileFlaw> found, Costs taken) {
        return new Response.VitalsReply(new Vitals(
                System.currentTimeMillis(), taken.openFiles(), taken.mostFiles(), backupMs, ends, links(), found));
    }

    /**
     * Stores the time of the last backup without syncing the file. After a power failure the backup may look older than
     * it is, which errs on the safe side.
     */
    private void writeBackupTime() {
        try {
            AtomicFile.replace(backupFile, backupMs + "\n");
        } catch (IOException e) {
            LOG.warn("the time of the backup can't be kept in {}: {}", backupFile, FileError.reason(e));
        }
    }
}
