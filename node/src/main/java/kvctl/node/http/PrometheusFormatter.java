package kvctl.node.http;

import java.math.BigDecimal;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import kvctl.node.loop.NodeMetrics;
import kvctl.node.server.HostMonitor;
import kvctl.protocol.BuildInfo;
import kvctl.protocol.MemoryUsage;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.QuorumHealth;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Tls;
import kvctl.protocol.Vitals;
import kvctl.protocol.Voice;
import org.jspecify.annotations.Nullable;

/** Formats a node's metrics in the Prometheus text exposition format. */
final class PrometheusFormatter {
    private static final String COUNTER = "counter";
    private static final String GAUGE = "gauge";

    private final StringBuilder text = new StringBuilder();

    /**
     * The state of a node from which its metrics are computed.
     *
     * @param queuedRequests the number of requests that are queued for the node's main loop
     * @param unreadResponseBytes the size of the responses that clients have not read yet
     * @param connections the number of open connections by protocol
     * @param maxConnections the limit on the client connections of all protocols
     * @param heapBytes the Java heap in use
     * @param memory the use of each share of the memory budget
     */
    record MetricsSnapshot(
            NodeStatus status,
            Iterable<ShardStatus> shards,
            NodeMetrics metrics,
            int queuedRequests,
            long unreadResponseBytes,
            Map<String, Integer> connections,
            int maxConnections,
            long heapBytes,
            List<MemoryUsage> memory,
            PeerInfo peerInfo,
            HostInfo host) {
        /** Returns a group's replicas on this node and on the peers that responded, by node id. */
        Map<Integer, NodeStatus.Replica> replicasByNodeId(int groupId) {
            Map<Integer, NodeStatus.Replica> replicas = new TreeMap<>();
            Stream.concat(Stream.of(status), peerInfo.statuses().stream())
                    .forEach(node -> node.replicas().stream()
                            .filter(replica -> replica.groupId() == groupId)
                            .forEach(replica -> replicas.put(node.nodeId(), replica)));
            return replicas;
        }

        /**
         * Returns whether the local replica must still copy its group's data before it is useful: it is recovering, is
         * a learner or needs a snapshot.
         */
        boolean needsDataCopy(NodeStatus.Replica local) {
            Map<Integer, NodeStatus.Replica> all = replicasByNodeId(local.groupId());
            Integer leader = Voice.leader(all);
            return local.is(Role.FORGETFUL)
                    || local.is(Role.LEARNER)
                    || local.is(Role.FOLLOWER)
                            && leader != null
                            && all.get(leader).owesSnapshot(status.nodeId());
        }
    }

    /**
     * This node's view of the rest of the cluster.
     *
     * @param statuses the statuses reported by the other members of this node's groups
     */
    record PeerInfo(ShardMap map, List<NodeStatus> statuses, List<Vitals.Link> links) {}

    /**
     * Information about the node's process and host.
     *
     * @param lastBackupMs when the last backup completed, or 0 if none is known
     * @param certificateExpiry when the certificates expire, or null if TLS is disabled
     */
    record HostInfo(
            HostMonitor.ResourceUsage usage,
            long lastBackupMs,
            Tls.@Nullable Ends certificateExpiry,
            BuildInfo build) {}

    static String format(MetricsSnapshot snapshot) {
        PrometheusFormatter out = new PrometheusFormatter();
        out.writeRequestMetrics(snapshot);
        out.writeNodeMetrics(snapshot);
        out.writeMemoryMetrics(snapshot.memory());
        out.writeHostMetrics(snapshot);
        out.writeReplicaMetrics(snapshot);
        out.writePeerMetrics(snapshot);
        out.writeShardMetrics(snapshot);
        return out.text.toString();
    }

    private void writeRequestMetrics(MetricsSnapshot snapshot) {
        NodeMetrics metrics = snapshot.metrics();
        writeFamilyHeader("kvctl_requests_total", COUNTER, "Answered requests, by result.");
        for (NodeMetrics.ResponseCount each : metrics.responseCounts()) {
            writeSampleNameAndLabels("kvctl_requests_total", "kind", each.kind(), "outcome", each.outcome())
                    .writeSampleValue(each.count());
        }
        writeFamilyHeader("kvctl_request_seconds", "histogram", "Time from a request's arrival to its response.");
        writeHistogram("kvctl_request_seconds", metrics.readLatency(), "kind", "read");
        writeHistogram("kvctl_request_seconds", metrics.writeLatency(), "kind", "write");
        writeFamilyHeader(
                "kvctl_commit_seconds",
                "histogram",
                "Duration of durable commits; each is one disk sync for all groups.");
        writeHistogram("kvctl_commit_seconds", metrics.storageCommitLatency());
        writeFamilyHeader("kvctl_waiting_requests", GAUGE, "Requests queued for the node's main loop.");
        writeSampleNameAndLabels("kvctl_waiting_requests").writeSampleValue(snapshot.queuedRequests());
        writeFamilyHeader("kvctl_unread_answer_bytes", GAUGE, "Bytes of responses that clients have not read yet.");
        writeSampleNameAndLabels("kvctl_unread_answer_bytes").writeSampleValue(snapshot.unreadResponseBytes());
        writeFamilyHeader("kvctl_connections", GAUGE, "Open connections.");
        snapshot.connections()
                .forEach((protocol, count) -> writeSampleNameAndLabels("kvctl_connections", "protocol", protocol)
                        .writeSampleValue(count));
        writeMetric(
                "kvctl_connections_limit",
                GAUGE,
                "Limit on client connections, from the heap and the limit on open files.",
                snapshot.maxConnections());
    }

    private void writeMemoryMetrics(List<MemoryUsage> shares) {
        writeByShare(
                "kvctl_memory_limit_bytes", "Size of a share of the memory budget.", shares, MemoryUsage::limitBytes);
        writeByShare(
                "kvctl_memory_used_bytes",
                "Current use of a share of the memory budget.",
                shares,
                MemoryUsage::usedBytes);
        writeByShare(
                "kvctl_memory_peak_bytes",
                "Highest use of a share since the node started.",
                shares,
                MemoryUsage::peakBytes);
    }

    private void writeByShare(String name, String help, List<MemoryUsage> shares, ToLongFunction<MemoryUsage> value) {
        writeFamilyHeader(name, GAUGE, help);
        shares.forEach(each ->
                writeSampleNameAndLabels(name, "share", each.share()).writeSampleValue(value.applyAsLong(each)));
    }

    private void writeNodeMetrics(MetricsSnapshot snapshot) {
        NodeStatus status = snapshot.status();
        writeFamilyHeader("kvctl_node_info", GAUGE, "Names of the node and its cluster.");
        writeSampleNameAndLabels(
                        "kvctl_node_info",
                        "name",
                        status.name(),
                        "id",
                        Integer.toString(status.nodeId()),
                        "cluster_id",
                        snapshot.peerInfo().map().clusterId())
                .writeSampleValue(1);
        writeMetric("kvctl_uptime_seconds", GAUGE, "Time since the process started.", status.uptimeMs() / 1000);
        writeMetric("kvctl_resident_bytes", GAUGE, "Resident memory of the process.", status.rssBytes());
        writeMetric("kvctl_heap_bytes", GAUGE, "Java heap in use.", snapshot.heapBytes());
        writeMetric("kvctl_data_bytes", GAUGE, "Size of the data directory.", status.dataBytes());
        writeMetric(
                "kvctl_store_bytes",
                GAUGE,
                "Size of logs and tables, including what is no longer in use.",
                status.store().bytes());
        writeMetric(
                "kvctl_store_free_bytes",
                GAUGE,
                "Space that is left for data.",
                status.store().freeBytes());
        writeMetric(
                "kvctl_store_full",
                GAUGE,
                "1 while the node has too little free space for writes.",
                status.store().isFull() ? 1 : 0);
        writeMetric(
                "kvctl_faults",
                GAUGE,
                "Active injected faults.",
                status.faults().size());
        NodeMetrics metrics = snapshot.metrics();
        writeMetric(
                "kvctl_sessions",
                GAUGE,
                "Client sessions and idempotency keys that the node's replicas remember.",
                metrics.sessionCount());
        writeMetric(
                "kvctl_leader_changes_total",
                COUNTER,
                "Times that a group on this node gained or lost a leader.",
                metrics.eventCount(NodeMetrics.CountedEvent.LEADER_CHANGED));
        writeMetric(
                "kvctl_log_cuts_total",
                COUNTER,
                "Log compactions after a snapshot.",
                metrics.eventCount(NodeMetrics.CountedEvent.LOG_COMPACTED));
        writeMetric(
                "kvctl_snapshots_received_total",
                COUNTER,
                "Snapshots received from other nodes.",
                metrics.eventCount(NodeMetrics.CountedEvent.SNAPSHOT_RECEIVED));
    }

    /**
     * Writes the metrics about the build, certificates, process, disk and backups. Names that start with
     * {@code process} follow the conventions of the official Prometheus client libraries.
     */
    private void writeHostMetrics(MetricsSnapshot snapshot) {
        BuildInfo build = snapshot.host().build();
        writeFamilyHeader("kvctl_build_info", GAUGE, "The release that the node runs, and its commit.");
        writeSampleNameAndLabels("kvctl_build_info", "version", build.version(), "commit", build.commit())
                .writeSampleValue(1);
        Tls.Ends certificateExpiry = snapshot.host().certificateExpiry();
        if (certificateExpiry != null) {
            String name = "kvctl_certificate_end_timestamp_seconds";
            writeFamilyHeader(name, GAUGE, "Expiry time of the certificates that the node uses.");
            writeSampleNameAndLabels(name, "certificate", "node")
                    .writeSampleValue(certificateExpiry.certificateMs() / 1000);
            writeSampleNameAndLabels(name, "certificate", "authority")
                    .writeSampleValue(certificateExpiry.authorityMs() / 1000);
        }
        HostMonitor.ResourceUsage usage = snapshot.host().usage();
        if (usage.cpuTimeMs() > 0) {
            writeSecondsMetric("process_cpu_seconds_total", COUNTER, "User and system CPU time.", usage.cpuTimeMs());
            writeSecondsMetric(
                    "kvctl_gc_seconds_total", COUNTER, "Time spent in garbage collection.", usage.gcTimeMs());
        }
        if (usage.maxOpenFiles() > 0) {
            writeMetric("process_open_fds", GAUGE, "Open files and sockets.", usage.openFiles());
            writeMetric("process_max_fds", GAUGE, "Limit of open files and sockets.", usage.maxOpenFiles());
        }
        writeFamilyHeader(
                "kvctl_pause_seconds", "histogram", "Pauses of the node's main loop that were longer than 0.2 s.");
        writeHistogram("kvctl_pause_seconds", snapshot.metrics().loopStallHistogram());
        writeMetric(
                "kvctl_disk_slow",
                GAUGE,
                "1 while the node's disk is much slower than those of its peers.",
                snapshot.status().hasSlowDisk() ? 1 : 0);
        writeMetric(
                "kvctl_last_backup_timestamp_seconds",
                GAUGE,
                "Completion time of the last backup; 0 if the node knows of none.",
                snapshot.host().lastBackupMs() / 1000);
    }

    private void writePeerMetrics(MetricsSnapshot snapshot) {
        writeFamilyHeader(
                "kvctl_group_can_lose",
                GAUGE,
                "Node failures that the group can still tolerate, as seen from this node; if negative,"
                        + " that many nodes must return.");
        List<ShardMap.Group> groups = snapshot.peerInfo().map().groups().stream()
                .filter(group -> group.nodeIds().contains(snapshot.status().nodeId()))
                .toList();
        for (ShardMap.Group group : groups) {
            QuorumHealth quorum = QuorumHealth.of(group, snapshot.replicasByNodeId(group.groupId()), List.of());
            writeSampleNameAndLabels("kvctl_group_can_lose", "group", group.name())
                    .writeSampleValue(quorum.tolerableFailures());
        }
        writeFamilyHeader("kvctl_group_nodes", GAUGE, "Configured number of nodes in the group.");
        groups.forEach(group -> writeSampleNameAndLabels("kvctl_group_nodes", "group", group.name())
                .writeSampleValue(group.nodeIds().size()));
        List<Vitals.Link> links = snapshot.peerInfo().links();
        writeFamilyHeader("kvctl_peer_connected", GAUGE, "1 while this node is connected to the peer.");
        links.forEach(link -> writeSampleNameAndLabels("kvctl_peer_connected", "peer", link.peer())
                .writeSampleValue(link.isUp() ? 1 : 0));
        writeFamilyHeader(
                "kvctl_peer_refused",
                GAUGE,
                "1 while the peer responds, but one side rejects the other's certificate, token or" + " identity.");
        links.forEach(link -> writeSampleNameAndLabels("kvctl_peer_refused", "peer", link.peer())
                .writeSampleValue(link.refusal().isEmpty() ? 0 : 1));
    }

    /** Extracts the value of one metric from a replica's status. */
    private interface ReplicaMetric {
        long value(NodeStatus.Replica replica);
    }

    private void writeReplicaMetrics(MetricsSnapshot snapshot) {
        NodeStatus status = snapshot.status();
        writeFamilyHeader("kvctl_raft_role", GAUGE, "1 for the role that this node has in the group.");
        status.replicas()
                .forEach(r -> writeSampleNameAndLabels("kvctl_raft_role", "group", r.group(), "role", r.role())
                        .writeSampleValue(1));
        writePerReplicaMetric(
                status,
                "kvctl_raft_copying",
                GAUGE,
                "1 while the replica copies the group's data from the others.",
                r -> snapshot.needsDataCopy(r) ? 1 : 0);
        writePerReplicaMetric(
                status,
                "kvctl_raft_is_leader",
                GAUGE,
                "1 if this node leads the group.",
                r -> r.is(Role.LEADER) ? 1 : 0);
        writePerReplicaMetric(
                status,
                "kvctl_raft_knows_leader",
                GAUGE,
                "0 while the group's leader is unknown.",
                r -> r.leaderId() == 0 ? 0 : 1);
        writePerReplicaMetric(status, "kvctl_raft_term", GAUGE, "Current term.", NodeStatus.Replica::term);
        writePerReplicaMetric(
                status,
                "kvctl_raft_commit_index",
                GAUGE,
                "Index of the last committed entry.",
                NodeStatus.Replica::commitIndex);
        writePerReplicaMetric(
                status,
                "kvctl_raft_applied_index",
                GAUGE,
                "Index of the last applied entry.",
                NodeStatus.Replica::lastApplied);
        writePerReplicaMetric(
                status,
                "kvctl_raft_last_index",
                GAUGE,
                "Index of the last log entry.",
                NodeStatus.Replica::lastLogIndex);
        writePerReplicaMetric(
                status,
                "kvctl_raft_log_bytes",
                GAUGE,
                "Size of the log since the last snapshot.",
                NodeStatus.Replica::logBytes);
        writePerReplicaMetric(
                status,
                "kvctl_keys",
                GAUGE,
                "Number of keys in the group's shards; an estimate during heavy writes.",
                NodeStatus.Replica::keys);
        writeFollowerLag(snapshot);
    }

    private void writeFollowerLag(MetricsSnapshot snapshot) {
        NodeStatus status = snapshot.status();
        writeFamilyHeader(
                "kvctl_raft_follower_lag", GAUGE, "Entries by which a follower lags, according to its leader.");
        for (NodeStatus.Replica replica : status.replicas()) {
            for (NodeStatus.Peer peer : replica.peers()) {
                writeSampleNameAndLabels(
                                "kvctl_raft_follower_lag",
                                "group",
                                replica.group(),
                                "follower",
                                Integer.toString(peer.nodeId()),
                                "follower_name",
                                snapshot.peerInfo().map().nodeName(peer.nodeId()))
                        .writeSampleValue(replica.lastLogIndex() - peer.matchIndex());
            }
        }
    }

    private void writePerReplicaMetric(NodeStatus status, String name, String type, String help, ReplicaMetric metric) {
        writeFamilyHeader(name, type, help);
        for (NodeStatus.Replica replica : status.replicas()) {
            writeSampleNameAndLabels(name, "group", replica.group()).writeSampleValue(metric.value(replica));
        }
    }

    private void writeShardMetrics(MetricsSnapshot snapshot) {
        writeFamilyHeader(
                "kvctl_shards",
                GAUGE,
                "Shards of the replicas on this node, by state; all but the serving ones are " + "moving.");
        Map<String, Integer> states = new TreeMap<>(Map.of("serving", 0, "copying", 0, "frozen", 0, "receiving", 0));
        snapshot.shards().forEach(shard -> states.merge(shard.state(), 1, Integer::sum));
        states.forEach((state, count) ->
                writeSampleNameAndLabels("kvctl_shards", "state", state).writeSampleValue(count));
    }

    private void writeMetric(String name, String type, String help, long value) {
        writeFamilyHeader(name, type, help);
        writeSampleNameAndLabels(name).writeSampleValue(value);
    }

    private void writeSecondsMetric(String name, String type, String help, long ms) {
        writeFamilyHeader(name, type, help);
        writeSampleNameAndLabels(name);
        text.append(formatDecimal(ms / 1000.0)).append('\n');
    }

    private void writeFamilyHeader(String name, String type, String help) {
        text.append("# HELP %s %s\n# TYPE %s %s\n".formatted(name, help, name, type));
    }

    private void writeHistogram(String name, NodeMetrics.LatencyHistogram histogram, String... labels) {
        long[] counts = histogram.bucketCounts();
        long sum = 0;
        for (int i = 0; i < counts.length; i++) {
            sum += counts[i];
            String upperBound = i < NodeMetrics.BUCKET_BOUNDS_SECONDS.length
                    ? formatDecimal(NodeMetrics.BUCKET_BOUNDS_SECONDS[i])
                    : "+Inf";
            String[] all = Arrays.copyOf(labels, labels.length + 2);
            all[labels.length] = "le";
            all[labels.length + 1] = upperBound;
            writeSampleNameAndLabels(name + "_bucket", all).writeSampleValue(sum);
        }
        writeSampleNameAndLabels(name + "_sum", labels);
        text.append(histogram.sumSeconds()).append('\n');
        writeSampleNameAndLabels(name + "_count", labels).writeSampleValue(sum);
    }

    private static String formatDecimal(double number) {
        return BigDecimal.valueOf(number).stripTrailingZeros().toPlainString();
    }

    /**
     * Writes the name and labels of a sample, whose value must follow. {@code labels} alternates between names and
     * values.
     */
    private PrometheusFormatter writeSampleNameAndLabels(String name, String... labels) {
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

    private void writeSampleValue(long value) {
        text.append(value).append('\n');
    }
}
