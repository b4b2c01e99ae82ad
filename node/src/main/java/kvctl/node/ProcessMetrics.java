package kvctl.node;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;
import kvctl.node.core.Core;
import kvctl.node.loop.RealClock;
import kvctl.protocol.Build;

/**
 * The costs of a process beside its logs and tables, whose size the storage knows. Asking never waits for a disk: the few
 * small files are counted by a helper thread, at most once in {@value #FRESH_MS} ms. One thread asks.
 */
final class ProcessMetrics {
    private static final long FRESH_MS = 1000;
    private static final String LOG_OF_STORAGE = ".xd";
    private static final Path PROC_STATUS = Path.of("/proc/self/status");
    private static final String VERSION = Build.THIS.name();

    private final Path dataDirectory;
    private final Executor helper;
    private final long startedMs;
    private final Supplier<List<String>> faults;
    private volatile long otherBytes;
    private long rssBytes;
    private long takenAtMs = Long.MIN_VALUE / 2;

    /**
     * @param startedMs when the process started, on the clock of {@link RealClock}
     * @param faults ids of those in force
     */
    ProcessMetrics(Path dataDirectory, Executor helper, long startedMs, Supplier<List<String>> faults) {
        this.faults = faults;
        this.dataDirectory = dataDirectory;
        this.helper = helper;
        this.startedMs = startedMs;
        count();
    }

    Core.Facts now() {
        long nowMs = RealClock.nowMs();
        if (nowMs - takenAtMs >= FRESH_MS) {
            takenAtMs = nowMs;
            rssBytes = rssBytes();
            helper.execute(this::count);
        }
        long pid = ProcessHandle.current().pid();
        return new Core.Facts(pid, nowMs - startedMs, otherBytes, rssBytes, faults.get(), VERSION);
    }

    private void count() {
        try (Stream<Path> files = Files.walk(dataDirectory)) {
            otherBytes = files.filter(file -> !file.toString().endsWith(LOG_OF_STORAGE))
                    .mapToLong(ProcessMetrics::sizeOf)
                    .sum();
        } catch (IOException | UncheckedIOException e) {
            // A file was removed while we walked: the next time will do.
        }
    }

    private static long sizeOf(Path file) {
        try {
            return Files.isRegularFile(file) ? Files.size(file) : 0;
        } catch (IOException e) {
            return 0;
        }
    }

    private static long rssBytes() {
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
