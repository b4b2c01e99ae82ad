package kvctl.cli.command.status;

import java.util.Comparator;
import java.util.Map;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.DomainDiagnosis;
import kvctl.cli.core.diagnosis.GroupDiagnosis;
import kvctl.cli.core.output.JsonWriter;
import kvctl.cluster.view.ClusterView;
import kvctl.node.topology.FailureDomains;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Tls;
import org.jspecify.annotations.Nullable;

/** Encodes the output of {@code status -o json}, whose schema is {@code kvctl/status/1}. */
final class StatusJsonEncoder {
    private StatusJsonEncoder() {}

    static String encode(
            String cluster,
            ClusterView view,
            Diagnosis diagnosis,
            Map<Integer, String> versions,
            Map<String, Tls.Ends> certificateExpiries) {
        JsonWriter json = new JsonWriter()
                .beginContainer('{')
                .writeFieldName("schema")
                .writeString("kvctl/status/1")
                .writeFieldName("cluster")
                .writeString(cluster);
        json.writeFieldName("cluster_id").writeString(view.map().clusterId());
        json.writeFieldName("healthy").writeBoolean(view.isHealthy());
        json.writeFieldName("nodes").beginContainer('[');
        for (ClusterView.Node node : view.nodes()) {
            NodeRow row = NodeRow.forNode(view, node);
            json.beginContainer('{')
                    .writeFieldName("node")
                    .writeString(node.info().name())
                    .writeFieldName("node_id")
                    .writeNumber(node.info().nodeId());
            json.writeFieldName("state")
                    .writeString(row.state().text())
                    .writeFieldName("addr")
                    .writeString(row.address());
            if (!node.info().zone().isEmpty()) {
                json.writeFieldName("zone").writeString(node.info().zone());
            }
            String version = versions.get(node.info().nodeId());
            json.writeFieldName("version")
                    .writeString(NodeRow.versionNumber(version))
                    .writeFieldName("build")
                    .writeString(version);
            json.writeFieldName("groups_led")
                    .writeNumber(row.groupsLed())
                    .writeFieldName("groups_held")
                    .writeNumber(row.groupsHeld());
            if (node.isUp()) {
                writeRunningNode(
                        json,
                        view,
                        row,
                        node,
                        certificateExpiries.get(node.info().name()));
            } else {
                json.writeFieldName("problem").writeString(node.problem().getMessage());
            }
            json.writeFieldName("condition")
                    .writeString(
                            diagnosis.node(node.info().nodeId()).condition().word());
            json.endContainer('}');
        }
        json.endContainer(']').writeFieldName("groups").beginContainer('[');
        diagnosis.groups().forEach(group -> writeGroup(json, view, group.group(), group.state()));
        writeFailureDomains(json.endContainer(']'), diagnosis.domains());
        return json.endContainer('}').toString();
    }

    private static void writeFailureDomains(JsonWriter json, DomainDiagnosis domains) {
        json.writeFieldName("failure_domains").beginContainer('[');
        for (FailureDomains.Domain domain : domains.zonesAndHosts()) {
            json.beginContainer('{').writeFieldName("kind").writeString(DomainDiagnosis.kindOf(domain));
            json.writeFieldName("name").writeString(domain.name());
            json.writeFieldName("needed_by").beginContainer('[');
            domains.groupsThatNeed(domain).forEach(json::writeString);
            json.endContainer(']').endContainer('}');
        }
        json.endContainer(']');
    }

    /** Writes the JSON fields that only a responding node has. */
    private static void writeRunningNode(
            JsonWriter json, ClusterView view, NodeRow row, ClusterView.Node node, Tls.@Nullable Ends expiry) {
        json.writeFieldName("pid").writeNumber(row.pid()).writeFieldName("term").writeNumber(row.term());
        json.writeFieldName("commit")
                .writeNumber(row.commit())
                .writeFieldName("applied")
                .writeNumber(row.applied());
        json.writeFieldName("lag");
        JsonWriter lag = row.lag() == null ? json.writeString(null) : json.writeNumber(row.lag());
        lag.writeFieldName("data_bytes").writeNumber(row.dataBytes());
        json.writeFieldName("rss_bytes").writeNumber(node.status().rssBytes());
        writeStoreStats(json, node.status().store());
        json.writeFieldName("slow_disk").writeBoolean(node.status().hasSlowDisk());
        json.writeFieldName("uptime_ms").writeNumber(node.status().uptimeMs());
        json.writeFieldName("incarnation").writeNumericId(node.status().incarnation());
        if (expiry != null) {
            json.writeFieldName("certificate_end_ms").writeNumber(expiry.certificateMs());
            json.writeFieldName("authority_end_ms").writeNumber(expiry.authorityMs());
        }
        json.writeFieldName("faults").beginContainer('[');
        node.status().faults().forEach(json::writeString);
        json.endContainer(']');
        json.writeFieldName("replicas").beginContainer('[');
        node.status().replicas().forEach(replica -> writeReplica(json, view, replica));
        json.endContainer(']');
    }

    private static void writeGroup(
            JsonWriter json, ClusterView view, ShardMap.Group group, GroupDiagnosis.State state) {
        ClusterView.Node leader = view.leader(group.groupId());
        json.beginContainer('{')
                .writeFieldName("group")
                .writeString(group.name())
                .writeFieldName("group_id")
                .writeNumber(group.groupId());
        json.writeFieldName("leader")
                .writeString(leader == null ? null : leader.info().name());
        Long shards = GroupStatusPrinter.countShards(view.map(), group);
        if (shards != null) {
            json.writeFieldName("shards").writeNumber(shards);
        }
        json.writeFieldName("replicas").beginContainer('[');
        group.nodeIds()
                .forEach(id -> json.writeString(
                        view.node(id) == null ? "" + id : view.node(id).info().name()));
        json.endContainer(']');
        writeLeaderClaims(json, view, group.groupId());
        json.writeFieldName("can_lose")
                .writeNumber(view.quorumHealth(group).tolerableFailures())
                .writeFieldName("state")
                .writeString(state.word())
                .endContainer('}');
    }

    /**
     * Writes all nodes that claim to lead the group, highest term first. During a partition there may be two, and the
     * one with the lower term is stale.
     */
    private static void writeLeaderClaims(JsonWriter json, ClusterView view, int groupId) {
        json.writeFieldName("leaders").beginContainer('[');
        view.nodes().stream()
                .filter(node ->
                        node.replica(groupId) != null && node.replica(groupId).is(Role.LEADER))
                .sorted(Comparator.comparingLong(node -> -node.replica(groupId).term()))
                .forEach(node -> json.beginContainer('{')
                        .writeFieldName("node")
                        .writeString(node.info().name())
                        .writeFieldName("term")
                        .writeNumber(node.replica(groupId).term())
                        .endContainer('}'));
        json.endContainer(']');
    }

    private static void writeStoreStats(JsonWriter json, NodeStatus.Store store) {
        json.writeFieldName("storage").writeString(store.lasts() ? "xodus" : "memory");
        json.writeFieldName("store_bytes")
                .writeNumber(store.bytes())
                .writeFieldName("live_percent")
                .writeNumber(store.livePercent());
        json.writeFieldName("cleaned_bytes").writeNumber(store.cleanedBytes());
        json.writeFieldName("free_bytes").writeNumber(store.freeBytes());
    }

    private static void writeReplica(JsonWriter json, ClusterView view, NodeStatus.Replica replica) {
        ClusterView.Node leader = view.node(replica.leaderId());
        json.beginContainer('{')
                .writeFieldName("group")
                .writeString(replica.group())
                .writeFieldName("role")
                .writeString(replica.role());
        json.writeFieldName("term").writeNumber(replica.term());
        json.writeFieldName("leader")
                .writeString(leader == null ? null : leader.info().name());
        json.writeFieldName("commit")
                .writeNumber(replica.commitIndex())
                .writeFieldName("applied")
                .writeNumber(replica.lastApplied());
        json.writeFieldName("first_log_index").writeNumber(replica.firstLogIndex());
        json.writeFieldName("last_log_index").writeNumber(replica.lastLogIndex());
        json.writeFieldName("log_bytes")
                .writeNumber(replica.logBytes())
                .writeFieldName("keys")
                .writeNumber(replica.keys())
                .endContainer('}');
    }
}
