package kvctl.node.http;

import java.math.BigDecimal;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import kvctl.node.loop.Metrics;
import kvctl.node.net.HostMetrics;
import kvctl.protocol.Build;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Tls;
import kvctl.protocol.Vitals;
import kvctl.protocol.Voice;

/** Formats a node's metrics in the Prometheus text exposition format. */
final class Exposition {
    private static final String COUNTER = "counter";
    private static final String GAUGE = "gauge";

    private final StringBuilder text = new StringBuilder();

    /**
     * The state of a node from which its metrics are computed.
     *
     * @param queuedRequests the number of requests that are queued for the node's main loop
     * @param unreadResponseBytes the size of the responses that clients have not read yet
     * @param connections the number of open connections by protocol
     * @param heapBytes the Java heap in use
     */
    record Figures(
            NodeStatus status,
            Iterable<ShardStatus> shards,
            Metrics metrics,
            int waitingRequests,
            long unreadBytes,
            Map<String, Integer> connections,
            long heapBytes,
            Neighbours neighbours,
            Host host) {
        /** Returns a group's replicas on this node and on the peers that responded, by node id. */
        Map<Integer, NodeStatus.Replica> replicas(int groupId) {
            Map<Integer, NodeStatus.Replica> replicas = new TreeMap<>();
            Stream.concat(Stream.of(status), neighbours.answers().stream())
                    .forEach(node -> node.replicas().stream()
                            .filter(replica -> replica.groupId() == groupId)
                            .forEach(replica -> replicas.put(node.nodeId(), replica)));
            return replicas;
        }

        /**
         * Returns whether the local replica must still copy its group's data before it is useful: it is recovering, is
         * a learner or needs a snapshot.
         */
        boolean copies(NodeStatus.Replica own) {
            Map<Integer, NodeStatus.Replica> all = replicas(own.groupId());
            Integer leader = Voice.leader(all);
            return own.is(Role.FORGETFUL)
                    || own.is(Role.LEARNER)
                    || own.is(Role.FOLLOWER)
                            && leader != null
                            && all.get(leader).owesSnapshot(status.nodeId());
        }
    }

    /**
     * This node's view of the rest of the cluster.
     *
     * @param statuses the statuses reported by the other members of this node's groups
     */
    record Neighbours(ShardMap map, List<NodeStatus> answers, List<Vitals.Link> links) {}

    /**
     * Information about the node's process and host.
     *
     * @param lastBackupMs when the last backup completed, or 0 if none is known
     * @param certificateExpiry when the certificates expire, or null if TLS is disabled
     */
    record Host(HostMetrics.Costs costs, long backupMs, Tls.Ends ends, Build build) {}

    static String of(Figures figures) {
        Exposition out = new Exposition();
        out.requests(figures);
        out.process(figures);
        out.host(figures);
        out.replicas(figures);
        out.neighbours(figures);
        out.shards(figures);
        return out.text.toString();
    }

    private void requests(Figures figures) {
        Metrics metrics = figures.metrics();
        family("kvctl_requests_total", COUNTER, "Answered requests, by result.");
        for (Metrics.Answered each : metrics.answered()) {
            sample("kvctl_requests_total", "kind", each.kind(), "outcome", each.outcome())
                    .value(each.count());
        }
        family("kvctl_request_seconds", "histogram", "From a request's arrival to its answer.");
        times("kvctl_request_seconds", metrics.reads(), "kind", "read");
        times("kvctl_request_seconds", metrics.writes(), "kind", "write");
        family("kvctl_commit_seconds", "histogram", "Durable commits; each is one flush of the disk for all groups.");
        times("kvctl_commit_seconds", metrics.commits());
        family("kvctl_waiting_requests", GAUGE, "Requests waiting for the node's loop.");
        sample("kvctl_waiting_requests").value(figures.waitingRequests());
        family("kvctl_unread_answer_bytes", GAUGE, "Answers waiting until clients read them.");
        sample("kvctl_unread_answer_bytes").value(figures.unreadBytes());
        family("kvctl_connections", GAUGE, "Open connections.");
        figures.connections()
                .forEach((protocol, count) ->
                        sample("kvctl_connections", "protocol", protocol).value(count));
    }

    private void process(Figures figures) {
        NodeStatus status = figures.status();
        family("kvctl_node_info", GAUGE, "Names of the node and its cluster.");
        sample(
                        "kvctl_node_info",
                        "name",
                        status.name(),
                        "id",
                        Integer.toString(status.nodeId()),
                        "cluster_id",
                        figures.neighbours().map().clusterId())
                .value(1);
        one("kvctl_uptime_seconds", GAUGE, "Since the process started.", status.uptimeMs() / 1000);
        one("kvctl_resident_bytes", GAUGE, "Memory of the process.", status.rssBytes());
        one("kvctl_heap_bytes", GAUGE, "Java heap in use.", figures.heapBytes());
        one("kvctl_data_bytes", GAUGE, "Files of the data directory.", status.dataBytes());
        one(
                "kvctl_store_bytes",
                GAUGE,
                "Size of logs and tables, including what is no longer in use.",
                status.store().bytes());
        one(
                "kvctl_store_free_bytes",
                GAUGE,
                "Space that is left for data.",
                status.store().freeBytes());
        one(
                "kvctl_store_full",
                GAUGE,
                "1 while the node has no room for writes.",
                status.store().isFull() ? 1 : 0);
        one(
                "kvctl_faults",
                GAUGE,
                "Active faults that were made on purpose.",
                status.faults().size());
        Metrics metrics = figures.metrics();
        one(
                "kvctl_leader_changes_total",
                COUNTER,
                "How often a group on this node got or lost a leader.",
                metrics.count(Metrics.Event.LEADER_CHANGED));
        one(
                "kvctl_log_cuts_total",
                COUNTER,
                "How often a log was cut after a snapshot.",
                metrics.count(Metrics.Event.LOG_CUT));
        one(
                "kvctl_snapshots_received_total",
                COUNTER,
                "Snapshots received from other nodes.",
                metrics.count(Metrics.Event.SNAPSHOT_RECEIVED));
    }

    /**
     * Writes the metrics about the build, certificates, process and backups. Names that start with {@code process}
     * follow the conventions of the official Prometheus client libraries.
     */
    private void host(Figures figures) {
        Build build = figures.host().build();
        family("kvctl_build_info", GAUGE, "The release that the node runs, and its commit.");
        sample("kvctl_build_info", "version", build.version(), "commit", build.commit())
                .value(1);
        Tls.Ends ends = figures.host().ends();
        if (ends != null) {
            String name = "kvctl_certificate_end_timestamp_seconds";
            family(name, GAUGE, "When the certificates end that the node runs with.");
            sample(name, "certificate", "node").value(ends.certificateMs() / 1000);
            sample(name, "certificate", "authority").value(ends.authorityMs() / 1000);
        }
        HostMetrics.Costs costs = figures.host().costs();
        if (costs.processorMs() > 0) {
            seconds("process_cpu_seconds_total", COUNTER, "Processor time, of user and system.", costs.processorMs());
            seconds("kvctl_gc_seconds_total", COUNTER, "Time of garbage collections.", costs.collectorMs());
        }
        if (costs.mostFiles() > 0) {
            one("process_open_fds", GAUGE, "Open files and sockets.", costs.openFiles());
            one("process_max_fds", GAUGE, "Limit of open files and sockets.", costs.mostFiles());
        }
        family("kvctl_pause_seconds", "histogram", "Pauses of the node's loop that were longer than 0.2 s.");
        times("kvctl_pause_seconds", figures.metrics().pauses());
        one(
                "kvctl_last_backup_timestamp_seconds",
                GAUGE,
                "When the last backup was complete; 0 if the node knows of none.",
                figures.host().backupMs() / 1000);
    }

    private void neighbours(Figures figures) {
        family(
                "kvctl_group_can_lose",
                GAUGE,
                "Nodes that the group can still lose, as seen from here; below 0, so many must come back.");
        List<ShardMap.Group> groups = figures.neighbours().map().groups().stream()
                .filter(group -> group.nodeIds().contains(figures.status().nodeId()))
                .toList();
        for (ShardMap.Group group : groups) {
            QuorumHealth majority = QuorumHealth.of(group, figures.replicas(group.groupId()), List.of());
            sample("kvctl_group_can_lose", "group", group.name()).value(majority.tolerableFailures());
        }
        family("kvctl_group_nodes", GAUGE, "Nodes that the group has when none is missing.");
        groups.forEach(group -> sample("kvctl_group_nodes", "group", group.name())
                .value(group.nodeIds().size()));
        List<Vitals.Link> links = figures.neighbours().links();
        family("kvctl_peer_connected", GAUGE, "1 while this node has a connection to the other one.");
        links.forEach(
                link -> sample("kvctl_peer_connected", "peer", link.peer()).value(link.isUp() ? 1 : 0));
        family(
                "kvctl_peer_refused",
                GAUGE,
                "1 while the other node answers, but one refuses the other's certificate, token or identity.");
        links.forEach(link -> sample("kvctl_peer_refused", "peer", link.peer())
                .value(link.refusal().isEmpty() ? 0 : 1));
    }

    /** Extracts the value of one metric from a replica's status. */
    private interface OfReplica {
        long value(NodeStatus.Replica replica);
    }

    private void replicas(Figures figures) {
        NodeStatus status = figures.status();
        family("kvctl_raft_role", GAUGE, "1 for the role that this node has in the group.");
        status.replicas()
                .forEach(r -> sample("kvctl_raft_role", "group", r.group(), "role", r.role())
                        .value(1));
        each(
                status,
                "kvctl_raft_copying",
                GAUGE,
                "1 while the replica copies the group's data from the others.",
                r -> figures.copies(r) ? 1 : 0);
        each(status, "kvctl_raft_is_leader", GAUGE, "1 if this node leads the group.", r -> r.is(Role.LEADER) ? 1 : 0);
        each(
                status,
                "kvctl_raft_knows_leader",
                GAUGE,
                "0 while the group's leader is unknown.",
                r -> r.leaderId() == 0 ? 0 : 1);
        each(status, "kvctl_raft_term", GAUGE, "Current term.", NodeStatus.Replica::term);
        each(status, "kvctl_raft_commit_index", GAUGE, "Last committed entry.", NodeStatus.Replica::commitIndex);
        each(status, "kvctl_raft_applied_index", GAUGE, "Last applied entry.", NodeStatus.Replica::lastApplied);
        each(status, "kvctl_raft_last_index", GAUGE, "Last entry of the log.", NodeStatus.Replica::lastLogIndex);
        each(status, "kvctl_raft_log_bytes", GAUGE, "Log since the last snapshot.", NodeStatus.Replica::logBytes);
        each(status, "kvctl_keys", GAUGE, "Keys of the group's shards.", NodeStatus.Replica::keys);
        family("kvctl_raft_follower_lag", GAUGE, "Entries that a follower is behind, as its leader knows.");
        for (NodeStatus.Replica replica : status.replicas()) {
            for (NodeStatus.Peer peer : replica.peers()) {
                sample(
                                "kvctl_raft_follower_lag",
                                "group",
                                replica.group(),
                                "follower",
                                Integer.toString(peer.nodeId()),
                                "follower_name",
                                figures.neighbours().map().nodeName(peer.nodeId()))
                        .value(replica.lastLogIndex() - peer.matchIndex());
            }
        }
    }

    private void each(NodeStatus status, String name, String type, String help, OfReplica told) {
        family(name, type, help);
        for (NodeStatus.Replica replica : status.replicas()) {
            sample(name, "group", replica.group()).value(told.value(replica));
        }
    }

    private void shards(Figures figures) {
        family(
                "kvctl_shards",
                GAUGE,
                "Shards of the replicas on this node, by state; all but the serving ones are " + "moving.");
        Map<String, Integer> states = new TreeMap<>(Map.of("serving", 0, "copying", 0, "frozen", 0, "receiving", 0));
        figures.shards().forEach(shard -> states.merge(shard.state(), 1, Integer::sum));
        states.forEach((state, count) -> sample("kvctl_shards", "state", state).value(count));
    }

    private void one(String name, String type, String help, long value) {
        family(name, type, help);
        sample(name).value(value);
    }

    private void seconds(String name, String type, String help, long ms) {
        family(name, type, help);
        sample(name);
        text.append(plain(ms / 1000.0)).append('\n');
    }

    private void family(String name, String type, String help) {
        text.append("# HELP %s %s\n# TYPE %s %s\n".formatted(name, help, name, type));
    }

    private void times(String name, Metrics.Times times, String... labels) {
        long[] counts = times.counts();
        long sum = 0;
        for (int i = 0; i < counts.length; i++) {
            sum += counts[i];
            String end = i < Metrics.BOUNDS_S.length ? plain(Metrics.BOUNDS_S[i]) : "+Inf";
            String[] all = Arrays.copyOf(labels, labels.length + 2);
            all[labels.length] = "le";
            all[labels.length + 1] = end;
            sample(name + "_bucket", all).value(sum);
        }
        sample(name + "_sum", labels);
        text.append(times.sumSeconds()).append('\n');
        sample(name + "_count", labels).value(sum);
    }

    private static String plain(double number) {
        return BigDecimal.valueOf(number).stripTrailingZeros().toPlainString();
    }

    /**
     * Writes the name and labels of a sample, whose value must follow. {@code labels} alternates between names and
     * values.
     */
    private Exposition sample(String name, String... labels) {
        text.append(name);
        for (int i = 0; i < labels.length; i += 2) {
            text.append(i == 0 ? '{' : ',')
                    .append(labels[i])
                    .append("=\"")
                    .append(labels[i + 1]
                            .replace("\\", "\\\\")
                            .replace("\"", "\\\"")
                            .replace("\n", "\\n"))
                    .append('"');
        }
        text.append(labels.length == 0 ? " " : "} ");
        return this;
    }

    private void value(long value) {
        text.append(value).append('\n');
    }
}
