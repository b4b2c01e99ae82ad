package kvctl.cli.core.monitor;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import kvctl.cli.core.output.JsonWriter;
import kvctl.cluster.SlowMotion;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Shards;
import kvctl.text.Bytes;
import org.jspecify.annotations.Nullable;

/** Serializes cluster state as single-line JSON for the web UI. Nodes and groups are referenced by id. */
public final class SnapshotJsonEncoder {
    private static final int MAX_SAMPLE_KEY_ATTEMPTS = 10_000;

    private SnapshotJsonEncoder() {}

    static String encodeString(String text) {
        return new JsonWriter().stringValue(text).toString();
    }

    /** Serializes the shard map: the groups, the nodes and the owner of each shard. */
    public static String encodeShardMap(String cluster, ShardMap map) {
        JsonWriter json = new JsonWriter().beginContainer('{');
        json.fieldName("rev").numberValue(map.revision()).fieldName("number").numberValue(map.number());
        json.fieldName("programs").booleanValue(map.isOfPrograms());
        json.fieldName("cluster").stringValue(cluster).fieldName("groups").beginContainer('[');
        for (ShardMap.Group group : map.groups()) {
            json.beginContainer('{')
                    .fieldName("id")
                    .numberValue(group.groupId())
                    .fieldName("name")
                    .stringValue(group.name());
            json.fieldName("key").stringValue(findSampleKey(map, group.groupId()));
            writeNumbers(json.fieldName("nodes"), group.nodeIds()).endContainer('}');
        }
        json.endContainer(']').fieldName("nodes").beginContainer('[');
        for (ShardMap.Node node : map.nodes()) {
            json.beginContainer('{')
                    .fieldName("id")
                    .numberValue(node.nodeId())
                    .fieldName("name")
                    .stringValue(node.name())
                    .endContainer('}');
        }
        json.endContainer(']').fieldName("shards").beginContainer('[');
        for (int owner : map.shardGroups()) {
            json.numberValue(owner);
        }
        json.endContainer(']').fieldName("moving").beginContainer('[');
        for (int targetGroup : map.movingTo()) {
            json.numberValue(targetGroup);
        }
        return json.endContainer(']').endContainer('}').toString();
    }

    /**
     * Returns an example key that the group owns, with which a user can send a request to that group, or null if none
     * is found.
     */
    private static @Nullable String findSampleKey(ShardMap map, int groupId) {
        for (int i = 1; i < MAX_SAMPLE_KEY_ATTEMPTS && groupId != ShardMap.CONTROLLER; i++) {
            String key = "key" + i;
            if (map.shardGroups()[Shards.forKey(Bytes.of(key), map.shardGroups().length)] == groupId) {
                return key;
            }
        }
        return null;
    }

    public static String encodeEvents(Collection<ClusterPoller.NodeEvent> events) {
        return encodeEvents(events, text -> true);
    }

    /**
     * Serializes node events as a JSON array.
     *
     * @param mayRead decides whether to include the text of a warning about a user's external program, since such
     *     warnings quote log entries and the program's output
     */
    static String encodeEvents(Collection<ClusterPoller.NodeEvent> events, Predicate<String> mayRead) {
        JsonWriter json = new JsonWriter().beginContainer('[');
        for (ClusterPoller.NodeEvent each : events) {
            NodeSight.Event event = each.event();
            json.beginContainer('{')
                    .fieldName("node")
                    .numberValue(each.nodeId())
                    .fieldName("at")
                    .numberValue(event.atMs());
            json.fieldName("kind").stringValue(event.kind()).fieldName("group").numberValue(event.groupId());
            json.fieldName("term").numberValue(event.term()).fieldName("peer").numberValue(event.peerId());
            json.fieldName("value").numberValue(event.value()).fieldName("text");
            json.stringValue(EventFormatter.isProgramWarning(event) && !mayRead.test(event.text()) ? "" : event.text());
            json.endContainer('}');
        }
        return json.endContainer(']').toString();
    }

    /**
     * Serializes a cluster snapshot.
     *
     * @param mayRead decides which log entry texts, and which warnings about a user's external program, are included
     */
    public static String encodeSnapshot(ClusterSnapshot snapshot, long atMs, Predicate<String> mayRead) {
        ShardMap map = snapshot.map();
        JsonWriter json = new JsonWriter().beginContainer('{').fieldName("at").numberValue(atMs);
        json.fieldName("rev")
                .numberValue(map.revision())
                .fieldName("slow")
                .numberValue(SlowMotion.factor(snapshot.activeFaults()));
        json.fieldName("nodes").beginContainer('[');
        Map<Integer, ReplicaLogComparison> logs = compareGroupLogs(snapshot);
        for (ShardMap.Node member : map.nodes()) {
            ClusterSnapshot.ObservedNode node = snapshot.node(member.nodeId());
            NodeSight diagnostics = node.diagnostics();
            json.beginContainer('{')
                    .fieldName("id")
                    .numberValue(member.nodeId())
                    .fieldName("state")
                    .stringValue(node.state().text());
            json.fieldName("seen").numberValue(diagnostics == null ? 0 : diagnostics.nowMs());
            json.fieldName("replicas").beginContainer('[');
            if (diagnostics != null) {
                diagnostics.replicas().forEach(replica -> writeReplica(json, replica, logs.get(replica.groupId())));
            }
            json.endContainer(']').endContainer('}');
        }
        writeGroups(json.endContainer(']').fieldName("groups"), snapshot);
        writeEntries(json.fieldName("entries"), snapshot, mayRead);
        writeFaults(json.fieldName("faults"), snapshot);
        writeMigrations(json.fieldName("moves"), snapshot);
        if (snapshot.traffic() != null) {
            writeTraffic(json.fieldName("traffic"), snapshot.traffic(), mayRead);
        }
        return json.endContainer('}').toString();
    }

    private static void writeTraffic(JsonWriter json, MessageTrafficSummary traffic, Predicate<String> mayRead) {
        json.beginContainer('{').fieldName("sent").beginContainer('[');
        for (MessageTrafficSummary.SentMessage sent : traffic.sent()) {
            json.beginContainer('[')
                    .stringValue(sent.from())
                    .stringValue(sent.to())
                    .stringValue(sent.type());
            json.booleanValue(sent.isLost()).endContainer(']');
        }
        json.endContainer(']').fieldName("rates").beginContainer('[');
        traffic.ratesByType()
                .forEach((type, count) -> json.beginContainer('[')
                        .stringValue(type)
                        .numberValue(count.longValue())
                        .endContainer(']'));
        json.endContainer(']').fieldName("remarks").beginContainer('[');
        for (MessageTrafficSummary.ProgramWarning warning : traffic.warnings()) {
            json.beginContainer('{')
                    .fieldName("at")
                    .numberValue(warning.atMs())
                    .fieldName("time")
                    .stringValue(warning.time());
            json.fieldName("kind").stringValue(warning.kind());
            json.fieldName("text")
                    .stringValue(mayRead.test(warning.text()) ? warning.text() : "")
                    .endContainer('}');
        }
        json.endContainer(']').endContainer('}');
    }

    /** Writes how many more node failures each group can tolerate. */
    private static void writeGroups(JsonWriter json, ClusterSnapshot snapshot) {
        json.beginContainer('[');
        for (ShardMap.Group group : snapshot.map().groups()) {
            json.beginContainer('{').fieldName("id").numberValue(group.groupId());
            json.fieldName("spare")
                    .numberValue(snapshot.quorumHealth(group).tolerableFailures())
                    .endContainer('}');
        }
        json.endContainer(']');
    }

    /** Writes the texts of the log entries as an object whose keys have the form {@code GROUP/INDEX/TERM}. */
    private static void writeEntries(JsonWriter json, ClusterSnapshot snapshot, Predicate<String> mayRead) {
        json.beginContainer('{');
        snapshot.nodes().values().stream()
                .flatMap(node -> node.entries().stream())
                .distinct()
                .filter(entry -> mayRead.test(entry.text()))
                .forEach(entry -> json.fieldName(entry.groupId() + "/" + entry.index() + "/" + entry.term())
                        .stringValue(entry.text()));
        json.endContainer('}');
    }

    private static Map<Integer, ReplicaLogComparison> compareGroupLogs(ClusterSnapshot snapshot) {
        Map<Integer, ReplicaLogComparison> logs = new LinkedHashMap<>();
        for (ShardMap.Group group : snapshot.map().groups()) {
            List<NodeSight.Replica> responsive = new ArrayList<>();
            List<NodeSight.Replica> unresponsive = new ArrayList<>();
            for (ClusterSnapshot.ObservedNode node : snapshot.nodes().values()) {
                NodeSight.Replica replica =
                        node.diagnostics() == null ? null : node.diagnostics().replica(group.groupId());
                if (replica != null) {
                    (node.isResponsive() ? responsive : unresponsive).add(replica);
                }
            }
            logs.put(group.groupId(), ReplicaLogComparison.compare(responsive, unresponsive));
        }
        return logs;
    }

    /**
     * Writes the state of one replica.
     *
     * @param logs the logs of the replica's group; null if the group is no longer in the shard map, in which case
     *     nothing is written
     */
    private static void writeReplica(JsonWriter json, NodeSight.Replica replica, @Nullable ReplicaLogComparison logs) {
        if (logs == null || logs.mostCommitted() == null) {
            return;
        }
        json.beginContainer('{')
                .fieldName("group")
                .numberValue(replica.groupId())
                .fieldName("role")
                .stringValue(replica.role());
        json.fieldName("term").numberValue(replica.term()).fieldName("vote").numberValue(replica.votedFor());
        json.fieldName("leader").numberValue(replica.leaderId());
        json.fieldName("left")
                .numberValue(replica.electionLeftMs())
                .fieldName("wait")
                .numberValue(replica.electionMs());
        json.fieldName("committed")
                .numberValue(logs.lastCommittedIndex(replica))
                .fieldName("lost")
                .numberValue(logs.firstOverwrittenIndex(replica));
        json.fieldName("first")
                .numberValue(replica.firstIndex())
                .fieldName("last")
                .numberValue(replica.lastIndex());
        json.fieldName("reads").numberValue(replica.reads()).fieldName("writes").numberValue(replica.writes());
        json.fieldName("terms").beginContainer('[');
        replica.stretches().forEach(each -> writeNumbers(json, List.of(each.firstIndex(), each.term())));
        json.endContainer(']').fieldName("peers").beginContainer('[');
        for (NodeSight.Peer peer : replica.peers()) {
            json.beginContainer('{')
                    .fieldName("id")
                    .numberValue(peer.nodeId())
                    .fieldName("match")
                    .numberValue(peer.matchIndex());
            json.fieldName("next")
                    .numberValue(peer.nextIndex())
                    .fieldName("alive")
                    .booleanValue(peer.alive())
                    .endContainer('}');
        }
        json.endContainer(']').endContainer('}');
    }

    private static JsonWriter writeNumbers(JsonWriter json, List<? extends Number> numbers) {
        json.beginContainer('[');
        numbers.forEach(number -> json.numberValue(number.longValue()));
        return json.endContainer(']');
    }

    /** Writes each active fault once, with the union of its rules on all nodes, such as {@code cut 1>2}. */
    private static void writeFaults(JsonWriter json, ClusterSnapshot snapshot) {
        Map<String, Set<String>> rules = new LinkedHashMap<>();
        Map<String, String> texts = new LinkedHashMap<>();
        for (FaultStatus fault : snapshot.activeFaults()) {
            if (!fault.id().equals(SlowMotion.ID)) {
                // Skip the slow-motion fault: it only slows the cluster so that users can watch it, and has its own
                // JSON field.
                texts.put(fault.id(), fault.description());
                Set<String> known = rules.computeIfAbsent(fault.id(), id -> new TreeSet<>());
                fault.rules().forEach(rule -> known.add(rule.fault().text(String::valueOf)));
            }
        }
        json.beginContainer('[');
        rules.forEach((id, ruleTexts) -> {
            json.beginContainer('{')
                    .fieldName("id")
                    .stringValue(id)
                    .fieldName("text")
                    .stringValue(texts.get(id));
            json.fieldName("rules").beginContainer('[');
            ruleTexts.forEach(json::stringValue);
            json.endContainer(']').endContainer('}');
        });
        json.endContainer(']');
    }

    /** Writes the progress of shard migrations as reported by the target groups. */
    private static void writeMigrations(JsonWriter json, ClusterSnapshot snapshot) {
        ShardMap map = snapshot.map();
        Map<Integer, ShardStatus> migrations = new LinkedHashMap<>();
        for (ClusterSnapshot.ObservedNode node : snapshot.nodes().values()) {
            for (ShardStatus shard : node.shards()) {
                boolean isIncoming = map.movingTo()[shard.shardId()] == shard.groupId()
                        && shard.state().equals("receiving");
                ShardStatus known = isIncoming ? migrations.get(shard.shardId()) : null;
                if (isIncoming && (known == null || known.copiedBytes() < shard.copiedBytes())) {
                    migrations.put(shard.shardId(), shard);
                }
            }
        }
        json.beginContainer('[');
        for (ShardStatus shard : migrations.values()) {
            json.beginContainer('{')
                    .fieldName("shard")
                    .numberValue(shard.shardId())
                    .fieldName("copied")
                    .numberValue(shard.copiedBytes());
            json.fieldName("total")
                    .numberValue(shard.totalBytes())
                    .fieldName("waits")
                    .stringValue(shard.waitsFor())
                    .endContainer('}');
        }
        json.endContainer(']');
    }
}
