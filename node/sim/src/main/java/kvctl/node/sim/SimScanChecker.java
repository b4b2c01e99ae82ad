package kvctl.node.sim;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import kvctl.check.Call;
import kvctl.check.History;
import kvctl.check.Operation;
import kvctl.client.KvClient;
import kvctl.client.Reads;
import kvctl.protocol.Response;
import kvctl.sim.Simulation;

/**
 * Scans the keys of a {@link SimWorkload} while it runs. Each scan counts as a read of every key in the range that it
 * has covered, so the linearizability check finds a row that is missing, outdated or invented.
 */
final class SimScanChecker {
    private static final List<String> PREFIXES = List.of("a", "k", "k", "f", "f1");
    private static final int MAX_LIMIT = 16;
    private static final long MEAN_PAUSE_US = 60_000;

    /** The process id of the first read. The workload's ids are lower. */
    private static final int FIRST_PROCESS_ID = 1 << 24;

    private record CompletedScan(
            String prefix, String from, int limit, NavigableMap<String, Response.Row> rows, long startNs, long endNs) {
        boolean covers(String key) {
            return key.startsWith(prefix)
                    && key.compareTo(from) >= 0
                    && (rows.size() < limit || key.compareTo(rows.lastKey()) <= 0);
        }
    }

    private final SimKvCluster cluster;
    private final RandomGenerator random;
    private final List<CompletedScan> scans = new ArrayList<>();
    private final List<String> malformedScans = new ArrayList<>();
    private boolean isStopped;

    SimScanChecker(SimKvCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("scans");
    }

    /** Starts scanning, in a third of all seeds. */
    void start() {
        if (random.nextInt(3) == 0) {
            scheduleScan(cluster.newClient().kv());
        }
    }

    void stop() {
        isStopped = true;
    }

    private void scheduleScan(KvClient client) {
        cluster.simulation().schedule(Simulation.sampleExponential(random, MEAN_PAUSE_US), () -> {
            if (!isStopped) {
                scan(client);
            }
        });
    }

    private void scan(KvClient client) {
        String prefix = PREFIXES.get(random.nextInt(PREFIXES.size()));
        String from = random.nextBoolean() ? "" : prefix + random.nextInt(10);
        int limit = 1 + random.nextInt(MAX_LIMIT);
        long startNs = nowNs();
        KvClient reader = scans.size() % 2 == 0 ? client : client.with(Reads.LINEARIZABLE.from(Reads.EACH));
        reader.scan(prefix, from, limit).rest().whenComplete((rows, thrown) -> {
            if (thrown == null) {
                NavigableMap<String, Response.Row> rowsByKey = new TreeMap<>();
                rows.forEach(row -> rowsByKey.put(row.keyAsString(), row));
                CompletedScan scan = new CompletedScan(prefix, from, limit, rowsByKey, startNs, nowNs());
                List<String> keys = rows.stream().map(Response.Row::keyAsString).toList();
                if (keys.size() > limit
                        || !keys.equals(List.copyOf(rowsByKey.keySet()))
                        || !keys.stream().allMatch(scan::covers)) {
                    malformedScans.add(limit + " keys with prefix " + prefix + " from '" + from + "': " + keys);
                }
                scans.add(scan);
            }
            scheduleScan(client);
        });
    }

    private long nowNs() {
        return cluster.simulation().nowUs() * 1000;
    }

    /** Checks the order and the range of each scan's rows, and returns the history with the scans' reads added. */
    History mergeReadsIntoHistory(History history) {
        RuleViolationException.throwUnless(
                malformedScans.isEmpty(), ClusterRule.LINEARIZABLE, "scans returned wrong keys: %s", malformedScans);
        NavigableSet<String> keys = new TreeSet<>();
        history.operations().forEach(operation -> keys.add(operation.key()));
        scans.forEach(scan -> keys.addAll(scan.rows.keySet()));
        List<Operation> all = new ArrayList<>(history.operations());
        for (CompletedScan scan : scans) {
            keys.stream().filter(scan::covers).forEach(key -> {
                Call get = Call.get(FIRST_PROCESS_ID + all.size(), key, scan.startNs);
                Response.Row row = scan.rows.get(key);
                all.add(
                        row == null
                                ? get.read(scan.endNs, null, 0)
                                : get.read(scan.endNs, new String(row.value(), ISO_8859_1), row.version()));
            });
        }
        return new History(List.copyOf(all));
    }
}
