package kvctl.swarm;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Checks that no node exits, that no term changes, and that the memory budget holds. It polls during the load, so that
 * it also has the metrics of a node that exits later.
 */
final class NodeMonitor {
    private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);
    private static final String TERM_METRIC = "kvctl_raft_term{";

    private final SwarmCluster cluster;
    private final Violations violations;
    private final boolean requiresBudgetMetrics;
    private final Workers workers;
    private final Map<String, Double> terms = new HashMap<>();
    private final Set<String> reportedProblems = new HashSet<>();
    private volatile boolean areElectionsAllowed = true;
    private volatile boolean isStopped;

    NodeMonitor(SwarmCluster cluster, Violations violations, boolean requiresBudgetMetrics) {
        this.cluster = cluster;
        this.violations = violations;
        this.requiresBudgetMetrics = requiresBudgetMetrics;
        this.workers = new Workers(violations);
    }

    /** Records the initial terms and starts polling. */
    void start() {
        checkAllNodes();
        areElectionsAllowed = false;
        workers.start("monitor", () -> {
            while (!Workers.awaitCondition(POLL_INTERVAL, () -> isStopped)) {
                cluster.nodes()
                        .forEach(node -> check(
                                node, cluster.fetchMetrics(node, POLL_INTERVAL).samples()));
            }
        });
    }

    /** Checks the terms for the last time, before a fault, a membership change or a forced garbage collection. */
    void allowElections() {
        checkAllNodes();
        areElectionsAllowed = true;
    }

    /** Stops polling after a last check. Terms are not checked later, while the next seed competes for the CPU. */
    void stop() {
        isStopped = true;
        workers.join();
        allowElections();
    }

    /** Checks all nodes now, and requires each running node to respond. */
    void checkAllNodes() {
        for (String node : cluster.nodes()) {
            boolean hasResponded = Workers.awaitCondition(Connection.CLIENT_TIMEOUT, () -> {
                Map<String, Double> metrics =
                        cluster.fetchMetrics(node, Connection.GATEWAY_TIMEOUT).samples();
                check(node, metrics);
                return !metrics.isEmpty() || cluster.hasNodeExited();
            });
            if (!hasResponded) {
                violations.add(Property.PROGRESS, node + " does not serve its metrics");
            }
        }
    }

    /** Reports memory errors that a node survived, or that ended a process that the test was about to restart. */
    void checkLogs() {
        for (String node : cluster.nodes()) {
            String error = findMemoryError(node);
            if (!error.isEmpty()) {
                reportOnce(Property.NODE_EXIT, node, " ran out of memory" + error);
            }
        }
    }

    private String findMemoryError(String node) {
        return cluster.readLog(node).stream()
                .filter(line -> line.contains("OutOfMemoryError") || line.contains("OutOfDirectMemoryError"))
                .findFirst()
                .map(line -> ": " + line)
                .orElse("");
    }

    private synchronized void check(String node, Map<String, Double> metrics) {
        for (String exited : cluster.pollExitedNodes()) {
            reportOnce(Property.NODE_EXIT, exited, " exited" + findMemoryError(exited));
        }
        if (!metrics.isEmpty()) {
            checkTerms(metrics);
            checkBudget(node, metrics);
        }
    }

    private void checkTerms(Map<String, Double> metrics) {
        List<String> changes = new ArrayList<>();
        metrics.forEach((name, term) -> {
            double previous = terms.getOrDefault(name, 0.0);
            if (name.startsWith(TERM_METRIC) && term > previous) {
                terms.put(name, term);
                changes.add(name + " went from " + (long) previous + " to " + term.longValue());
            }
        });
        if (!changes.isEmpty() && !areElectionsAllowed && !cluster.hasNodeExited()) {
            violations.add(Property.ELECTION, changes.size() + " terms changed; " + changes.get(0));
        }
    }

    private void checkBudget(String node, Map<String, Double> metrics) {
        Set<String> shares = metrics.keySet().stream()
                .filter(name ->
                        Stream.of(Metrics.LIMIT, Metrics.USED, Metrics.PEAK).anyMatch(name::startsWith))
                .map(name -> name.substring(name.indexOf('{') + 1))
                .collect(Collectors.toSet());
        if (shares.isEmpty() && requiresBudgetMetrics) {
            reportOnce(Property.BUDGET, node, " reports no memory budget");
        }
        for (String labels : shares) {
            Double limit = metrics.get(Metrics.LIMIT + labels);
            Double peak = metrics.get(Metrics.PEAK + labels);
            String share = node + " {" + labels;
            if (limit == null || peak == null || !metrics.containsKey(Metrics.USED + labels)) {
                reportOnce(Property.BUDGET, share, " does not report all of its limit, use and peak");
            } else if (peak > limit) {
                reportOnce(
                        Property.BUDGET,
                        share,
                        " peaked at " + peak.longValue() + " bytes, above its limit of " + limit.longValue());
            }
        }
    }

    private synchronized void reportOnce(Property property, String subject, String problem) {
        if (reportedProblems.add(property + subject)) {
            violations.add(property, subject + problem);
        }
    }
}
