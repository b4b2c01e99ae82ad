package kvctl.cli.core.monitor;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import kvctl.cli.core.output.Json;
import kvctl.cluster.SlowMotion;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.NodeSight;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.protocol.Shards;
import kvctl.text.Bytes;

/** Serializes cluster state as single-line JSON for the web UI. Nodes and groups are referenced by id. */
public final class SnapshotJson {
    private static final int MAX_SAMPLE_KEY_ATTEMPTS = 10_000;

    private SnapshotJson() {}

    static String encodeString(String text) {
        return new Json().text(text).toString();
    }

    /** Serializes the shard map: the groups, the nodes and the owner of each shard. */
    public static String encodeShardMap(String cluster, ShardMap map) {
        Json json = new Json().open('{');
        json.name("rev").number(map.revision()).name("number").number(map.number());
        json.name("programs").bool(map.isOfPrograms());
        json.name("cluster").text(cluster).name("groups").open('[');
        for (ShardMap.Group group : map.groups()) {
            json.open('{').name("id").number(group.groupId()).name("name").text(group.name());
            json.name("key").text(findSampleKey(map, group.groupId()));
            writeNumbers(json.name("nodes"), group.nodeIds()).close('}');
        }
        json.close(']').name("nodes").open('[');
        for (ShardMap.Node node : map.nodes()) {
            json.open('{')
                    .name("id")
                    .number(node.nodeId())
                    .name("name")
                    .text(node.name())
                    .close('}');
        }
        json.close(']').name("shards").open('[');
        for (int owner : map.shardGroups()) {
            json.number(owner);
        }
        json.close(']').name("moving").open('[');
        for (int targetGroup : map.movingTo()) {
            json.number(targetGroup);
        }
        return json.close(']').close('}').toString();
    }

    /** Returns an example key that the group owns, for trying out the group, or null if none is found. */
    private static String findSampleKey(ShardMap map, int groupId) {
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
        Json json = new Json().open('[');
        for (ClusterPoller.NodeEvent each : events) {
            NodeSight.Event event = each.event();
            json.open('{').name("node").number(each.nodeId()).name("at").number(event.atMs());
            json.name("kind").text(event.kind()).name("group").number(event.groupId());
            json.name("term").number(event.term()).name("peer").number(event.peerId());
            json.name("value").number(event.value()).name("text");
            json.text(EventFormatter.isProgramWarning(event) && !mayRead.test(event.text()) ? "" : event.text());
            json.close('}');
        }
        return json.close(']').toString();
    }

    /**
     * Serializes a cluster snapshot.
     *
     * @param mayRead decides which log entry texts, and which warnings about a user's external program, are included
     */
    public static String encodeSnapshot(ClusterSnapshot snapshot, long atMs, Predicate<String> mayRead) {
        ShardMap map = snapshot.map();
        Json json = new Json().open('{').name("at").number(atMs);
        json.name("rev").number(map.revision()).name("slow").number(SlowMotion.factor(snapshot.activeFaults()));
        json.name("nodes").open('[');
        Map<Integer, GroupLogs> logs = compareGroupLogs(snapshot);
        for (ShardMap.Node member : map.nodes()) {
            ClusterSnapshot.ObservedNode node = snapshot.node(member.nodeId());
            NodeSight diagnostics = node.diagnostics();
            json.open('{')
                    .name("id")
                    .number(member.nodeId())
                    .name("state")
                    .text(node.state().text());
            json.name("seen").number(diagnostics == null ? 0 : diagnostics.nowMs());
            json.name("replicas").open('[');
            if (diagnostics != null) {
                diagnostics.replicas().forEach(replica -> writeReplica(json, replica, logs.get(replica.groupId())));
            }
            json.close(']').close('}');
        }
        writeGroups(json.close(']').name("groups"), snapshot);
        writeEntries(json.name("entries"), snapshot, mayRead);
        writeFaults(json.name("faults"), snapshot);
        writeMigrations(json.name("moves"), snapshot);
        if (snapshot.traffic() != null) {
            writeTraffic(json.name("traffic"), snapshot.traffic(), mayRead);
        }
        return json.close('}').toString();
    }

    private static void writeTraffic(Json json, TrafficSummary traffic, Predicate<String> mayRead) {
        json.open('{').name("sent").open('[');
        for (TrafficSummary.SentMessage sent : traffic.sent()) {
            json.open('[').text(sent.from()).text(sent.to()).text(sent.type());
            json.bool(sent.isLost()).close(']');
        }
        json.close(']').name("rates").open('[');
        traffic.ratesByType()
                .forEach((type, count) ->
                        json.open('[').text(type).number(count.longValue()).close(']'));
        json.close(']').name("remarks").open('[');
        for (TrafficSummary.ProgramWarning warning : traffic.warnings()) {
            json.open('{').name("at").number(warning.atMs()).name("time").text(warning.time());
            json.name("kind").text(warning.kind());
            json.name("text")
                    .text(mayRead.test(warning.text()) ? warning.text() : "")
                    .close('}');
        }
        json.close(']').close('}');
    }

    /** Writes how many more node failures each group can tolerate. */
    private static void writeGroups(Json json, ClusterSnapshot snapshot) {
        json.open('[');
        for (ShardMap.Group group : snapshot.map().groups()) {
            json.open('{').name("id").number(group.groupId());
            json.name("spare")
                    .number(snapshot.quorumHealth(group).tolerableFailures())
                    .close('}');
        }
        json.close(']');
    }

    /** Writes the texts of the log entries as an object whose keys have the form {@code GROUP/INDEX/TERM}. */
    private static void writeEntries(Json json, ClusterSnapshot snapshot, Predicate<String> mayRead) {
        json.open('{');
        snapshot.nodes().values().stream()
                .flatMap(node -> node.entries().stream())
                .distinct()
                .filter(entry -> mayRead.test(entry.text()))
                .forEach(entry -> json.name(entry.groupId() + "/" + entry.index() + "/" + entry.term())
                        .text(entry.text()));
        json.close('}');
    }

    private static Map<Integer, GroupLogs> compareGroupLogs(ClusterSnapshot snapshot) {
        Map<Integer, GroupLogs> logs = new LinkedHashMap<>();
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
            logs.put(group.groupId(), GroupLogs.of(responsive, unresponsive));
        }
        return logs;
    }

    /**
     * Writes the state of one replica.
     *
     * @param logs the logs of the replica's group; null if the group is no longer in the shard map, in which case
     *     nothing is written
     */
    private static void writeReplica(Json json, NodeSight.Replica replica, GroupLogs logs) {
        if (logs == null || logs.mostCommitted() == null) {
            return;
        }
        json.open('{').name("group").number(replica.groupId()).name("role").text(replica.role());
        json.name("term").number(replica.term()).name("vote").number(replica.votedFor());
        json.name("leader").number(replica.leaderId());
        json.name("left").number(replica.electionLeftMs()).name("wait").number(replica.electionMs());
        json.name("committed")
                .number(logs.lastCommittedIndex(replica))
                .name("lost")
                .number(logs.firstOverwrittenIndex(replica));
        json.name("first").number(replica.firstIndex()).name("last").number(replica.lastIndex());
        json.name("reads").number(replica.reads()).name("writes").number(replica.writes());
        json.name("terms").open('[');
        replica.stretches().forEach(each -> writeNumbers(json, List.of(each.firstIndex(), each.term())));
        json.close(']').name("peers").open('[');
        for (NodeSight.Peer peer : replica.peers()) {
            json.open('{').name("id").number(peer.nodeId()).name("match").number(peer.matchIndex());
            json.name("next")
                    .number(peer.nextIndex())
                    .name("alive")
                    .bool(peer.alive())
                    .close('}');
        }
        json.close(']').close('}');
    }

    private static Json writeNumbers(Json json, List<? extends Number> numbers) {
        json.open('[');
        numbers.forEach(number -> json.number(number.longValue()));
        return json.close(']');
    }

    /** Writes each active fault once, with the union of its rules on all nodes, such as {@code cut 1>2}. */
    private static void writeFaults(Json json, ClusterSnapshot snapshot) {
        Map<String, Set<String>> rules = new LinkedHashMap<>();
        Map<String, String> texts = new LinkedHashMap<>();
        for (FaultStatus fault : snapshot.activeFaults()) {
            if (!fault.id().equals(SlowMotion.ID)) {
                // Skip the slow-motion fault: it only slows the cluster for viewing, and has its own field.
                texts.put(fault.id(), fault.description());
                Set<String> known = rules.computeIfAbsent(fault.id(), id -> new TreeSet<>());
                fault.rules().forEach(rule -> known.add(rule.fault().text(String::valueOf)));
            }
        }
        json.open('[');
        rules.forEach((id, ruleTexts) -> {
            json.open('{').name("id").text(id).name("text").text(texts.get(id));
            json.name("rules").open('[');
            ruleTexts.forEach(json::text);
            json.close(']').close('}');
        });
        json.close(']');
    }

    /** Writes the progress of shard migrations as reported by the target groups. */
    private static void writeMigrations(Json json, ClusterSnapshot snapshot) {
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
        json.open('[');
        for (ShardStatus shard : migrations.values()) {
            json.open('{').name("shard").number(shard.shardId()).name("copied").number(shard.copiedBytes());
            json.name("total")
                    .number(shard.totalBytes())
                    .name("waits")
                    .text(shard.waitsFor())
                    .close('}');
        }
        json.close(']');
    }
}
