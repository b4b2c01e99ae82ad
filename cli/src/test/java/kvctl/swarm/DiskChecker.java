package kvctl.swarm;

import java.io.File;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/** Checks the files of the nodes after a load: the size of the tables, idle writes, and write amplification. */
final class DiskChecker {
    private static final int MAX_SPACE_AMPLIFICATION = 3;
    private static final long SPACE_ALLOWANCE_BYTES = 32_000_000;
    private static final int MAX_WRITE_AMPLIFICATION = 5;

    /** The cleaner, a migration and a snapshot may each copy the data that was already stored. */
    private static final int MAX_COPIES_OF_STORED_DATA = 4;

    /** A migration writes its shards again, and the cleaner then moves the rows around those that the source has deleted. */
    private static final int MAX_COPIES_BY_MIGRATION = 2;

    private static final long WRITE_ALLOWANCE_BYTES = 64_000_000;

    /** A node counts as idle after this time without a write. It is longer than a node delays a flush. */
    private static final Duration QUIET_PERIOD = Duration.ofSeconds(35);

    /**
     * While a shard has keys with a TTL, its leader advances the shard's clock through the log every few seconds. Such
     * a node counts as idle if its tables grow by at most this amount during the quiet period.
     */
    private static final long MAX_CLOCK_TICK_BYTES = 512 << 10;

    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    /**
     * The counters at the start of a phase.
     *
     * @param appendedBytes the bytes that each node has appended to its tables
     * @param acknowledgedBytes the bytes of the acknowledged writes; other writes may still take effect later
     */
    private record Baseline(Map<String, Long> appendedBytes, long acknowledgedBytes, long liveBytes) {}

    private record FileState(long bytes, long modifiedMs) {}

    private record Activity(Map<Path, FileState> files, Map<String, Long> appendedBytes) {}

    private final SwarmCluster cluster;
    private final Violations violations;
    private final List<Baseline> baselines = new ArrayList<>();
    private final Map<String, Long> appendedBytes = new HashMap<>();

    DiskChecker(SwarmCluster cluster, Violations violations) {
        this.cluster = cluster;
        this.violations = violations;
    }

    void recordPhaseStart(Model model) {
        updateAppendedBytes();
        baselines.add(new Baseline(Map.copyOf(appendedBytes), model.acknowledgedBytes(), model.estimatedLiveBytes()));
    }

    /**
     * Waits until the tables of every node are small enough and no node writes any more. Returns a summary.
     *
     * @param timeout the time after which the quiet period must have begun
     */
    String awaitIdle(FinalState.LiveData liveData, Duration timeout) {
        long liveBytes = liveData.bytes();
        long maxBytes = MAX_SPACE_AMPLIFICATION * liveBytes + SPACE_ALLOWANCE_BYTES;
        long startNs = System.nanoTime();
        long lastChangeNs = startNs;
        Activity lastChange = observeActivity();
        while (true) {
            LockSupport.parkNanos(POLL_INTERVAL.toNanos());
            long nowNs = System.nanoTime();
            boolean isOverdue = nowNs - startNs > timeout.toNanos();
            Activity current = observeActivity();
            List<String> writes = liveData.hasKeysWithTtl()
                    ? describeTableGrowth(lastChange, current)
                    : describeChangedFiles(lastChange, current);
            if (!writes.isEmpty()) {
                lastChangeNs = nowNs;
                lastChange = current;
                if (isOverdue) {
                    violations.add(
                            Property.IDLE_WRITES, "still writing after " + timeout.toSeconds() + " s: " + writes);
                    break;
                }
            }
            boolean isSmall = cluster.nodes().stream().allMatch(node -> tableBytes(node) <= maxBytes);
            if (nowNs - lastChangeNs >= QUIET_PERIOD.toNanos() && (isSmall || isOverdue)) {
                break;
            }
        }
        List<Long> sizes = cluster.nodes().stream().map(this::tableBytes).toList();
        String summary = "tables " + sizes.stream().map(DiskChecker::toMb).toList() + " MB for " + toMb(liveBytes)
                + " MB of live data, last write after " + TimeUnit.NANOSECONDS.toSeconds(lastChangeNs - startNs) + " s";
        if (Collections.max(sizes) > maxBytes) {
            violations.add(Property.DISK_SPACE, summary + "; the limit is " + toMb(maxBytes) + " MB");
        }
        return summary;
    }

    /**
     * Compares the bytes that nodes and clients have written since the start of each phase, so that a phase with large
     * values does not hide the amplification of a later one. Only the node that wrote the least counts, because the
     * others may have been catching up. Returns a summary.
     *
     * @param migrationPhase the index of the phase in which shards began to move, or -1
     */
    String checkWriteAmplification(long writtenBytes, int migrationPhase) {
        updateAppendedBytes();
        long highestPercent = 0;
        for (int i = 0; i < baselines.size(); i++) {
            Baseline baseline = baselines.get(i);
            long byNode = cluster.nodes().stream()
                    .mapToLong(node ->
                            appendedBytes.get(node) - baseline.appendedBytes().get(node))
                    .min()
                    .orElseThrow();
            long byClients = writtenBytes - baseline.acknowledgedBytes();
            long storedBeforeMigration =
                    migrationPhase > i ? baselines.get(migrationPhase).liveBytes() - baseline.liveBytes() : 0;
            long limit = MAX_WRITE_AMPLIFICATION * byClients
                    + MAX_COPIES_OF_STORED_DATA * baseline.liveBytes()
                    + MAX_COPIES_BY_MIGRATION * Math.max(0, storedBeforeMigration)
                    + WRITE_ALLOWANCE_BYTES;
            highestPercent = Math.max(highestPercent, 100 * byNode / limit);
            if (byNode > limit) {
                violations.add(
                        Property.WRITE_AMPLIFICATION,
                        "from phase " + (i + 1) + " on, clients wrote " + toMb(byClients) + " MB on top of "
                                + toMb(baseline.liveBytes()) + " MB, and each node appended at least " + toMb(byNode)
                                + " MB to its tables; the limit is " + toMb(limit) + " MB");
            }
        }
        return "write amplification at " + highestPercent + " % of its limit";
    }

    /** Reads the end of each node's Xodus log. The name of a file is its start address in KiB, in base 32. */
    private void updateAppendedBytes() {
        for (String node : cluster.nodes()) {
            appendedBytes.put(node, 0L);
            listFiles(tablesDir(node)).forEach((file, state) -> {
                String name = file.getFileName().toString();
                if (name.endsWith(".xd")) {
                    long start = Long.parseLong(name.substring(0, name.indexOf('.')), 32) << 10;
                    appendedBytes.merge(node, start + state.bytes(), Math::max);
                }
            });
        }
    }

    private Path tablesDir(String node) {
        return cluster.dataDir(node).resolve("env");
    }

    private long tableBytes(String node) {
        return listFiles(tablesDir(node)).values().stream()
                .mapToLong(FileState::bytes)
                .sum();
    }

    private Activity observeActivity() {
        Map<Path, FileState> files = new HashMap<>();
        cluster.nodes().forEach(node -> files.putAll(listFiles(cluster.dataDir(node))));
        updateAppendedBytes();
        return new Activity(files, Map.copyOf(appendedBytes));
    }

    /** Lists the files below a directory. Unlike {@code Files.walk}, it tolerates files that are being deleted. */
    private static Map<Path, FileState> listFiles(Path directory) {
        Map<Path, FileState> files = new HashMap<>();
        File[] children = directory.toFile().listFiles();
        for (File child : children == null ? new File[0] : children) {
            if (child.isDirectory()) {
                files.putAll(listFiles(child.toPath()));
            } else {
                files.put(child.toPath(), new FileState(child.length(), child.lastModified()));
            }
        }
        return files;
    }

    private List<String> describeChangedFiles(Activity before, Activity after) {
        return Stream.concat(before.files().keySet().stream(), after.files().keySet().stream())
                .filter(file ->
                        !Objects.equals(before.files().get(file), after.files().get(file)))
                .map(file -> cluster.nodesDir().relativize(file).toString())
                .distinct()
                .limit(4)
                .toList();
    }

    private List<String> describeTableGrowth(Activity before, Activity after) {
        return cluster.nodes().stream()
                .filter(node ->
                        after.appendedBytes().get(node) - before.appendedBytes().get(node) > MAX_CLOCK_TICK_BYTES)
                .map(node -> "the tables of " + node)
                .toList();
    }

    private static long toMb(long bytes) {
        return bytes / 1_000_000;
    }
}
