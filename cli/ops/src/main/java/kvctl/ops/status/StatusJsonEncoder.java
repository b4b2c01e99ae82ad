package kvctl.ops.status;

import java.util.Comparator;
import java.util.List;
import kvctl.cluster.view.ClusterState;
import kvctl.node.health.GroupDiagnosis;
import kvctl.node.topology.FailureDomains;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.diagnosis.DomainDiagnosis;
import kvctl.ops.diagnosis.ShardDiagnosis.Verdict;
import kvctl.ops.output.JsonWriter;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/** Encodes the output of {@code status -o json}, whose schema is {@code kvctl/status/1}. */
final class StatusJsonEncoder {
    private StatusJsonEncoder() {}

    static String encode(String cluster, StatusReport report) {
        ClusterState view = report.view();
        Diagnosis diagnosis = report.diagnosis();
        JsonWriter json = new JsonWriter()
                .beginContainer('{')
                .writeField("schema", "kvctl/status/1")
                .writeField("cluster", cluster);
        json.writeField("cluster_id", view.map().clusterId());
        json.writeField("healthy", view.isSettled() && diagnosis.servesRequests());
        json.beginContainer("nodes", '[');
        for (ClusterState.Node node : view.nodes()) {
            NodeRow row = NodeRow.forNode(view, node);
            json.beginContainer('{')
                    .writeField("node", node.info().name())
                    .writeField("node_id", node.info().nodeId());
            json.writeField("state", row.state()).writeField("addr", row.address());
            if (!node.info().zone().isEmpty()) {
                json.writeField("zone", node.info().zone());
            }
            String version = report.versions().get(node.info().nodeId());
            json.writeField("version", NodeRow.versionNumber(version)).writeField("build", version);
            json.writeField("groups_led", row.groupsLed()).writeField("groups_held", row.groupsHeld());
            if (node.isUp()) {
                writeRunningNode(
                        json,
                        view,
                        row,
                        node,
                        report.certificateExpiries().get(node.info().name()));
            } else {
                json.writeField("problem", node.problem().getMessage());
            }
            json.writeField(
                    "condition",
                    diagnosis.node(node.info().nodeId()).condition().word());
            json.endContainer('}');
        }
        json.endContainer(']').beginContainer("groups", '[');
        diagnosis.groups().forEach(group -> writeGroup(json, view, group));
        writeImpairedShards(json.endContainer(']'), diagnosis);
        writeFailureDomains(json, diagnosis.domains());
        json.writeField("writable", diagnosis.isWritable());
        return json.endContainer('}').toString();
    }

    /** Writes the ids of the shards with each verdict other than "available". */
    private static void writeImpairedShards(JsonWriter json, Diagnosis diagnosis) {
        json.beginContainer("impaired_shards", '{');
        for (Verdict verdict : List.of(Verdict.READS_ONLY, Verdict.UNAVAILABLE, Verdict.UNKNOWN)) {
            json.beginContainer(verdict.word(), '[');
            diagnosis.shards().stream()
                    .filter(shard -> shard.verdict() == verdict)
                    .forEach(shard -> json.writeNumber(shard.shardId()));
            json.endContainer(']');
        }
        json.endContainer('}');
    }

    private static void writeFailureDomains(JsonWriter json, DomainDiagnosis domains) {
        json.beginContainer("failure_domains", '[');
        for (FailureDomains.Domain domain : domains.assessedDomains()) {
            json.beginContainer('{').writeField("kind", DomainDiagnosis.kindOf(domain));
            json.writeField("name", domain.name());
            json.writeStringsField("needed_by", domains.groupsThatNeed(domain)).endContainer('}');
        }
        json.endContainer(']');
    }

    /** Writes the JSON fields that only a responding node has. */
    private static void writeRunningNode(
            JsonWriter json, ClusterState view, NodeRow row, ClusterState.Node node, Tls.@Nullable Expiry expiry) {
        json.writeField("pid", row.pid()).writeField("term", row.term());
        json.writeField("commit", row.commit()).writeField("applied", row.applied());
        json.writeFieldName("lag");
        JsonWriter lag = row.lag() == null ? json.writeString(null) : json.writeNumber(row.lag());
        lag.writeField("data_bytes", row.dataBytes());
        json.writeField("rss_bytes", node.status().rssBytes());
        writeStoreStats(json, node.status().store());
        json.writeField("slow_disk", node.status().hasSlowDisk());
        json.writeField("uptime_ms", node.status().uptimeMs());
        json.writeIdField("incarnation", node.status().incarnation());
        if (expiry != null) {
            json.writeField("certificate_end_ms", expiry.certificateMs());
            json.writeField("authority_end_ms", expiry.authorityMs());
        }
        json.writeStringsField("faults", node.status().faults());
        json.beginContainer("replicas", '[');
        node.status().replicas().forEach(replica -> writeReplica(json, view, replica));
        json.endContainer(']');
    }

    private static void writeGroup(JsonWriter json, ClusterState view, GroupDiagnosis diagnosis) {
        ShardMap.Group group = diagnosis.group();
        ClusterState.Node leader = view.leader(group.groupId());
        json.beginContainer('{').writeField("group", group.name()).writeField("group_id", group.groupId());
        json.writeField("leader", leader == null ? null : leader.info().name());
        Long shards = GroupStatusPrinter.countShards(view.map(), group);
        if (shards != null) {
            json.writeField("shards", shards);
        }
        json.beginContainer("replicas", '[');
        group.nodeIds()
                .forEach(id -> json.writeString(
                        view.node(id) == null ? "" + id : view.node(id).info().name()));
        json.endContainer(']');
        writeLeaderClaims(json, view, group.groupId());
        json.writeField("can_lose", diagnosis.margin())
                .writeField("state", diagnosis.state().word())
                .endContainer('}');
    }

    /**
     * Writes all nodes that claim to lead the group, highest term first. During a partition there may be two, and the
     * one with the lower term is stale.
     */
    private static void writeLeaderClaims(JsonWriter json, ClusterState view, int groupId) {
        json.beginContainer("leaders", '[');
        view.nodes().stream()
                .filter(node ->
                        node.replica(groupId) != null && node.replica(groupId).is(Role.LEADER))
                .sorted(Comparator.comparingLong(node -> -node.replica(groupId).term()))
                .forEach(node -> json.beginContainer('{')
                        .writeField("node", node.info().name())
                        .writeField("term", node.replica(groupId).term())
                        .endContainer('}'));
        json.endContainer(']');
    }

    private static void writeStoreStats(JsonWriter json, NodeStatus.Store store) {
        json.writeField("storage", store.isDurable() ? "xodus" : "memory");
        json.writeField("store_bytes", store.bytes()).writeField("live_percent", store.livePercent());
        json.writeField("cleaned_bytes", store.cleanedBytes());
        json.writeField("free_bytes", store.freeBytes());
    }

    private static void writeReplica(JsonWriter json, ClusterState view, NodeStatus.Replica replica) {
        ClusterState.Node leader = view.node(replica.leaderId());
        json.beginContainer('{').writeField("group", replica.group()).writeField("role", replica.role());
        json.writeField("term", replica.term());
        json.writeField("leader", leader == null ? null : leader.info().name());
        json.writeField("commit", replica.commitIndex()).writeField("applied", replica.lastApplied());
        json.writeField("first_log_index", replica.firstLogIndex());
        json.writeField("last_log_index", replica.lastLogIndex());
        json.writeField("log_bytes", replica.logBytes())
                .writeField("keys", replica.keys())
                .endContainer('}');
    }
}
