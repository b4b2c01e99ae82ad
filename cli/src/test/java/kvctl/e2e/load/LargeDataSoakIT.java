package kvctl.e2e.load;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Soak test of a default cluster that holds five times as much data as a node has heap. It needs about 12 GB of disk space. */
@Tag("soak")
@Tag("alone")
@Timeout(value = 30, unit = TimeUnit.MINUTES)
final class LargeDataSoakIT {
    /** With 1,400-byte values, this many keys take more than five times the default heap of 256 MiB. */
    private static final int KEY_COUNT = 1_000_000;

    private static final String RANDOM_WRITES = "bench --clients 32 --mix 0/100 --value-size 1400 --duration 10m";

    @TempDir
    private Path home;

    @Test
    void D21_nodesSurviveRandomWritesDuringNodeReplacementAndMigration() throws Exception {
        KvctlRunner kvctl = new KvctlRunner(home);
        try {
            runKvctl(kvctl, "cluster up --detach --wait 120s --base-port " + kvctl.basePort());
            runKvctl(kvctl, "bench --fill --prefix big: --value-size 1400 --clients 64 --keys " + KEY_COUNT);
            NodeProcessManager processes = new NodeProcessManager(kvctl.clusterDir("demo"));
            List<Long> pids = List.of(processes.pid("n1"), processes.pid("n2"));

            KvctlRunner.RunningCommand inserts =
                    kvctl.startCommand((RANDOM_WRITES + " --rate 1000 --keys 1000000").split(" "));
            KvctlRunner.RunningCommand overwrites =
                    kvctl.startCommand((RANDOM_WRITES + " --rate 500 --prefix big: --keys " + KEY_COUNT).split(" "));
            try {
                runKvctl(kvctl, "node replace n3 --yes --wait 8m");
                Map<String, String> location = parseFirstOutputRow(runKvctl(kvctl, "locate big:"));
                String target = location.get("group").equals("g1") ? "g2" : "g1";
                runKvctl(kvctl, "move " + location.get("shard") + " " + target + " --wait");
                assertThat(inserts.process().isAlive()).as("load still runs").isTrue();
                assertNoRequestFailed(inserts.awaitExit());
                assertNoRequestFailed(overwrites.awaitExit());
            } finally {
                inserts.process().destroyForcibly();
                overwrites.process().destroyForcibly();
            }

            assertThat(List.of(processes.pid("n1"), processes.pid("n2"))).isEqualTo(pids);
            kvctl.awaitCommittedEntriesApplied("demo", "n3");
            assertThat(runKvctl(kvctl, "scan big: --count").out()).contains(Integer.toString(KEY_COUNT));
            assertThat(runKvctl(kvctl, "cluster logs").out()).doesNotContain("OutOfMemoryError");
        } finally {
            kvctl.cleanUp();
        }
    }

    private static KvctlRunner.CommandResult runKvctl(KvctlRunner kvctl, String command) throws Exception {
        return kvctl.run(command.split(" ")).assertSuccess();
    }

    private static void assertNoRequestFailed(KvctlRunner.CommandResult bench) {
        Map<String, String> result = parseFirstOutputRow(bench.assertSuccess());
        System.out.printf(
                "soak: %s writes, %s not sent, p99 %s us, longest gap %s ms%n",
                result.get("writes"), result.get("unsent"), result.get("p99_us"), result.get("longest_gap_ms"));
        assertThat(result).containsEntry("errors", "0").containsEntry("unknown", "0");
        assertThat(Long.parseLong(result.get("writes"))).isGreaterThan(100_000);
    }

    /** Returns the first row of tab-separated output, by column name. */
    private static Map<String, String> parseFirstOutputRow(KvctlRunner.CommandResult result) {
        List<String> lines = result.out().lines().toList();
        String[] columns = lines.get(0).split("\t", -1);
        String[] cells = lines.get(1).split("\t", -1);
        Map<String, String> row = new HashMap<>();
        for (int i = 0; i < columns.length; i++) {
            row.put(columns[i], cells[i]);
        }
        return row;
    }
}
