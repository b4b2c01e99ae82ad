package kvctl.e2e.load;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Measures the CPU and memory usage of an idle cluster. The test prints its measurements and fails only
 * on values far outside the expected range.
 */
@EnabledOnOs(OS.LINUX)
@Tag("alone")
final class NodeFootprintIT {
    private static final long IDLE_MS = 5_000;
    private static final double TICKS_PER_SECOND = 100;

    @TempDir
    Path temp;

    @Test
    void idleNodeUsesLittleMemoryAndRarelyWakesUp() throws Exception {
        KvctlRunner kvctl = new KvctlRunner(temp);
        try {
            KvctlRunner.CommandResult up = kvctl.run(
                    "cluster", "up", "-d", "--base-port", Integer.toString(kvctl.basePort()), "--wait", "90s");
            Matcher ready = Pattern.compile("ready in (.*)\\.")
                    .matcher(up.assertSuccess().err());
            assertThat(ready.find()).isTrue();
            Map<String, Long> pids = new LinkedHashMap<>();
            NodeProcessManager processes = new NodeProcessManager(kvctl.clusterDir("demo"));
            kvctl.clusterDir("demo")
                    .endpoints()
                    .nodes()
                    .forEach(node -> pids.put(node.name(), processes.pid(node.name())));
            Map<String, Double> before = new LinkedHashMap<>();
            Map<String, Long> wakeUpsBefore = new LinkedHashMap<>();
            for (Map.Entry<String, Long> node : pids.entrySet()) {
                before.put(node.getKey(), cpuSeconds(node.getValue()));
                wakeUpsBefore.put(node.getKey(), countWakeUps(node.getValue()));
            }
            long startNs = System.nanoTime();
            await().atMost(60, SECONDS).until(() -> elapsedMs(startNs) >= IDLE_MS);
            System.out.println("three nodes ready in " + ready.group(1));
            for (Map.Entry<String, Long> node : pids.entrySet()) {
                double percent =
                        (cpuSeconds(node.getValue()) - before.get(node.getKey())) * 100_000 / elapsedMs(startNs);
                double residentMb = residentBytes(node.getValue()) / 1e6;
                double wakeUpsPerSecond = (countWakeUps(node.getValue()) - wakeUpsBefore.get(node.getKey()))
                        * 1000.0
                        / elapsedMs(startNs);
                System.out.printf(
                        "%s: startup took %.2f s of CPU time; idle: %.0f MB resident, %.2f %% of a CPU,"
                                + " %.0f wake-ups/s%n",
                        node.getKey(), before.get(node.getKey()), residentMb, percent, wakeUpsPerSecond);
                assertThat(residentMb).isBetween(10.0, 250.0);
                // Assert on the number of wake-ups, because unlike their CPU cost it does not depend on the machine or
                // its load.
                assertThat(wakeUpsPerSecond)
                        .as("wake-ups per second, high if a loop spins")
                        .isLessThan(500);
            }
        } finally {
            kvctl.cleanUp();
        }
    }

    private static long elapsedMs(long startNs) {
        return (System.nanoTime() - startNs) / 1_000_000;
    }

    /** Returns the user plus system CPU time of the process. */
    static double cpuSeconds(long pid) throws IOException {
        String line = Files.readString(Path.of("/proc", Long.toString(pid), "stat"));
        String[] fields = line.substring(line.lastIndexOf(')') + 2).split(" ");
        return (Long.parseLong(fields[11]) + Long.parseLong(fields[12])) / TICKS_PER_SECOND;
    }

    /** Returns the number of voluntary context switches of all threads of the process. */
    private static long countWakeUps(long pid) throws IOException {
        long sum = 0;
        try (DirectoryStream<Path> threads = Files.newDirectoryStream(Path.of("/proc", Long.toString(pid), "task"))) {
            for (Path thread : threads) {
                try (Stream<String> lines = Files.lines(thread.resolve("status"))) {
                    sum += lines.filter(line -> line.startsWith("voluntary_ctxt_switches"))
                            .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")))
                            .sum();
                } catch (IOException | UncheckedIOException e) {
                    // The thread has exited.
                }
            }
        }
        return sum;
    }

    private static long residentBytes(long pid) throws IOException {
        return Files.readAllLines(Path.of("/proc", Long.toString(pid), "status")).stream()
                .filter(line -> line.startsWith("VmRSS:"))
                .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) * 1024)
                .findFirst()
                .orElseThrow();
    }
}
