package kvctl.node;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;
import kvctl.node.core.NodeCore;
import kvctl.node.loop.MonotonicClock;
import kvctl.platform.ProcFileSystem;
import kvctl.protocol.BuildInfo;

/**
 * Collects the resource usage of a node process, except for the size of its logs and tables, which the storage reports.
 * Reading the metrics never blocks on the disk: a background thread adds up the few remaining small files, at most once
 * every {@value #REFRESH_INTERVAL_MS} ms. Only one thread may read the metrics.
 */
final class ProcessMetrics {
    private static final long REFRESH_INTERVAL_MS = 1000;
    private static final String XODUS_LOG_SUFFIX = ".xd";
    private static final Path PROC_STATUS = ProcFileSystem.resolve("self/status");
    private static final String VERSION = BuildInfo.CURRENT.versionWithCommit();

    private final Path dataDirectory;
    private final Executor backgroundExecutor;
    private final long startedMs;
    private final Supplier<List<String>> activeFaultIds;
    private volatile long otherFileBytes;
    private long rssBytes;
    private long lastRefreshMs = Long.MIN_VALUE / 2;

    /**
     * Creates the collector and takes the first measurement of the data directory.
     *
     * @param startedMs the start time of the process according to {@link MonotonicClock}
     * @param activeFaultIds supplies the ids of the active faults
     */
    ProcessMetrics(
            Path dataDirectory, Executor backgroundExecutor, long startedMs, Supplier<List<String>> activeFaultIds) {
        this.activeFaultIds = activeFaultIds;
        this.dataDirectory = dataDirectory;
        this.backgroundExecutor = backgroundExecutor;
        this.startedMs = startedMs;
        measureNonXodusFileSizes();
    }

    NodeCore.ProcessDetails snapshot() {
        long nowMs = MonotonicClock.nowMs();
        if (nowMs - lastRefreshMs >= REFRESH_INTERVAL_MS) {
            lastRefreshMs = nowMs;
            rssBytes = readRssBytes();
            backgroundExecutor.execute(this::measureNonXodusFileSizes);
        }
        long pid = ProcessHandle.current().pid();
        return new NodeCore.ProcessDetails(
                pid, nowMs - startedMs, otherFileBytes, rssBytes, activeFaultIds.get(), VERSION);
    }

    private void measureNonXodusFileSizes() {
        try (Stream<Path> files = Files.walk(dataDirectory)) {
            otherFileBytes = files.filter(file -> !file.toString().endsWith(XODUS_LOG_SUFFIX))
                    .mapToLong(ProcessMetrics::fileSizeOrZero)
                    .sum();
        } catch (IOException | UncheckedIOException e) {
            // A file was deleted during the directory walk. The next refresh will try again.
        }
    }

    private static long fileSizeOrZero(Path file) {
        try {
            return Files.isRegularFile(file) ? Files.size(file) : 0;
        } catch (IOException e) {
            return 0;
        }
    }

    private static long readRssBytes() {
        try (Stream<String> lines = Files.lines(PROC_STATUS)) {
            return lines.filter(line -> line.startsWith("VmRSS:"))
                    .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) * 1024)
                    .findFirst()
                    .orElse(0);
        } catch (IOException | UncheckedIOException | NumberFormatException e) {
            return 0;
        }
    }
}
