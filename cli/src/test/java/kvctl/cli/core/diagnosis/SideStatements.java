package kvctl.cli.core.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import kvctl.protocol.ShardMap;

/** Checks the statements that accompany a verdict, such as reasons and passed checks, against the simulated nodes. */
record SideStatements(BrokenCluster cluster, ShardProbe probe) {
    void check(Map<String, String> views) {
        ShardMap map = cluster.kvctl.diagnose().map();
        checkDoctor(cluster.observe("doctor -o tsv").out());
        if (views.getOrDefault("the prediction", "").contains("every group keeps a majority")) {
            assertThat(map.dataGroups())
                    .as("groups that are said to keep a majority")
                    .allMatch(group -> group.nodeIds().stream().anyMatch(id -> cluster.isRunning("n" + id)));
        }
        if (cluster.hasTimingFaults() || !cluster.observer.equals(cluster.kvctl)) {
            return;
        }
        if (views.get("shards").lines().anyMatch(line -> line.matches(" *0 +g\\d +frozen .*"))) {
            assertThat(probe.failedPuts()).as("shard 0 is shown as frozen").contains(0);
        }
        if (views.get("migrations").contains("is complete")) {
            assertThat(cluster.run("wait migrated --timeout 1s").err()).doesNotContain("not finished");
        }
        for (String row :
                cluster.observe("locate a b c d").out().lines().skip(1).toList()) {
            List<String> cells = List.of(row.split(" +", -1));
            if (cells.get(3).matches("n\\d")) {
                assertThat(cells.subList(4, cells.size()))
                        .as("the replicas in '%s'", row)
                        .contains(cells.get(3));
            }
        }
    }

    private void checkDoctor(String findings) {
        assertThat(findings).doesNotContain("nodes run an older release", "an older release on");
        if (!cluster.hidden.isEmpty() || !cluster.nodes().stream().allMatch(cluster::isRunning)) {
            assertThat(findings.lines().filter(line -> line.matches("ok\t(faults|disk|clocks)\t.*")))
                    .as("passed checks that have skipped a node")
                    .allMatch(line -> line.contains("Not checked: "));
        }
        if (findings.contains("'clock ")) {
            assertThat(findings).doesNotContain("No clock is");
        }
    }
}
