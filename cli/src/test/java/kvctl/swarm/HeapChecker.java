package kvctl.swarm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.node.topology.JvmMemory;
import org.jspecify.annotations.Nullable;

/**
 * Checks that the memory budget describes a node's real memory. After a full garbage collection, the live heap and the
 * direct memory must be within what the shares report, plus a reserve. The JDK's {@code jcmd} takes the measurements.
 */
final class HeapChecker {
    /** These options make a node count its direct memory, and leave no garbage behind in a full collection. */
    static final List<String> JVM_OPTIONS = List.of("-XX:NativeMemoryTracking=summary", "-XX:MarkSweepDeadRatio=0");

    /** These shares keep their arrays for reuse, so they hold as much as they did at their peak. */
    private static final List<String> POOLED_SHARES = List.of("memtables", "caches");

    private static final long FIXED_RESERVE_BYTES = 28 << 20;

    /** A flush or a step of the cleaner holds memory for a moment, whereas a leak shows in every measurement. */
    private static final int MAX_ATTEMPTS = 3;

    private static final Pattern LIVE_BYTES = Pattern.compile("(?m)^Total +\\d+ +(\\d+)");
    private static final Pattern DIRECT_KIB = Pattern.compile("Other \\(reserved=\\d+KB, committed=(\\d+)KB");
    private static final Pattern LARGEST_CLASSES = Pattern.compile("(?m)^ +[1-5]: +\\d+ +(\\d+) +(\\S+)");

    private record Measurement(long liveBytes, long directBytes, long reportedBytes, String largestClasses) {
        long unreportedBytes() {
            return liveBytes + directBytes - reportedBytes;
        }
    }

    private final RunContext context;
    private final SwarmCluster cluster;
    private final long reserveBytes;

    HeapChecker(RunContext context) {
        this.context = context;
        this.cluster = context.cluster();
        this.reserveBytes = reserveBytes(context.scenario().layout());
    }

    /**
     * Returns the memory that no share has to report. The fixed part covers an empty node and partly used buffer pools,
     * and the rest covers the caches of tree nodes and pages. It is not computed from the limits of the shares, because
     * what they leave of the heap and the direct memory would hide a leak until the node is about to fail.
     */
    private static long reserveBytes(Scenario.Layout layout) {
        return FIXED_RESERVE_BYTES + JvmMemory.maxHeapBytes((long) layout.heapMib() << 20) / 16;
    }

    /** Checks all nodes, and returns a summary. */
    String check() throws IOException {
        List<Long> unreportedMib = new ArrayList<>();
        for (String node : cluster.nodes()) {
            Measurement measurement = measure(node);
            for (int i = 1; i < MAX_ATTEMPTS && exceedsReserve(measurement); i++) {
                measurement = measure(node);
            }
            if (measurement == null) {
                continue;
            }
            unreportedMib.add(measurement.unreportedBytes() >> 20);
            if (exceedsReserve(measurement)) {
                context.violations().add(Property.HEAP, node + " " + describe(measurement));
            }
        }
        return "unreported memory " + unreportedMib + " of " + (reserveBytes >> 20) + " MiB";
    }

    private boolean exceedsReserve(@Nullable Measurement measurement) {
        return measurement != null && measurement.unreportedBytes() > reserveBytes;
    }

    private String describe(Measurement measurement) {
        return "holds " + (measurement.liveBytes() >> 20) + " MiB of heap and " + (measurement.directBytes() >> 20)
                + " MiB of direct memory, but its shares report " + (measurement.reportedBytes() >> 20)
                + " MiB and the reserve is " + (reserveBytes >> 20) + " MiB; largest: " + measurement.largestClasses();
    }

    /** Returns null if the node has exited or does not serve its metrics, which other properties report. */
    private @Nullable Measurement measure(String node) throws IOException {
        Metrics before = cluster.fetchMetrics(node, Connection.GATEWAY_TIMEOUT);
        long pid = cluster.pid(node);
        if (!before.isAvailable() || pid == 0) {
            return null;
        }
        String output = runJcmd(pid);
        Metrics after = cluster.fetchMetrics(node, Connection.GATEWAY_TIMEOUT);
        Matcher live = LIVE_BYTES.matcher(output);
        Matcher direct = DIRECT_KIB.matcher(output);
        if (!live.find() || !direct.find()) {
            throw new IOException("jcmd did not measure " + node + ": "
                    + output.lines().limit(4).toList());
        }
        String largestClasses = LARGEST_CLASSES
                .matcher(output)
                .results()
                .map(row -> row.group(2) + " " + (Long.parseLong(row.group(1)) >> 20) + " MiB")
                .collect(Collectors.joining(", "));
        return new Measurement(
                Long.parseLong(live.group(1)),
                Long.parseLong(direct.group(1)) << 10,
                Math.max(reportedBytes(before), reportedBytes(after)),
                largestClasses);
    }

    private long reportedBytes(Metrics metrics) {
        long bytes = metrics.sum(Metrics.USED);
        for (String share : POOLED_SHARES) {
            String labels = "share=\"" + share + "\"";
            bytes += metrics.sum(Metrics.PEAK + labels) - metrics.sum(Metrics.USED + labels);
        }
        return bytes + (context.scenario().layout().isInMemory() ? metrics.sum(Metrics.STORE) : 0);
    }

    /** Returns a histogram of the live objects, which takes a full collection, followed by the native memory. */
    private String runJcmd(long pid) throws IOException {
        Path commands = Files.write(
                cluster.home().resolve("jcmd.in"), List.of("GC.class_histogram", "VM.native_memory summary"));
        Path output = cluster.home().resolve("jcmd.out");
        String jcmd = Path.of(System.getProperty("java.home"), "bin", "jcmd").toString();
        Process process = new ProcessBuilder(
                        jcmd, "-J-XX:TieredStopAtLevel=1", Long.toString(pid), "-f", commands.toString())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile())
                .start();
        Workers.awaitCondition(Connection.CLIENT_TIMEOUT, () -> !process.isAlive());
        process.destroyForcibly();
        return Files.readString(output, ISO_8859_1);
    }
}
