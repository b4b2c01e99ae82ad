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
    private static final int SAMPLES_MOST = 10_000;

    private SnapshotJson() {}

    static String line(String text) {
        return new Json().text(text).toString();
    }

    /** Serializes the shard map: the groups, the nodes and the owner of each shard. */
    public static String map(String cluster, ShardMap map) {
        Json json = new Json().open('{');
        json.name("rev").number(map.revision()).name("number").number(map.number());
        json.name("programs").bool(map.isOfPrograms());
        json.name("cluster").text(cluster).name("groups").open('[');
        for (ShardMap.Group group : map.groups()) {
            json.open('{').name("id").number(group.groupId()).name("name").text(group.name());
            json.name("key").text(sample(map, group.groupId()));
            numbers(json.name("nodes"), group.nodeIds()).close('}');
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
        for (int taker : map.movingTo()) {
            json.number(taker);
        }
        return json.close(']').close('}').toString();
    }

    /** Returns an example key that the group owns, for trying out the group, or null if none is found. */
    private static String sample(ShardMap map, int groupId) {
        for (int i = 1; i < SAMPLES_MOST && groupId != ShardMap.CONTROLLER; i++) {
            String key = "key" + i;
            if (map.shardGroups()[Shards.forKey(Bytes.of(key), map.shardGroups().length)] == groupId) {
                return key;
            }
        }
        return null;
    }

    public static String news(Collection<LiveCluster.Happened> all) {
        return news(all, text -> true);
    }

    /**
     * Serializes node events as a JSON array.
     *
     * @param mayRead decides whether the text of a program warning is included, since such warnings quote log entries
     *     and program output
     */
    static String news(Collection<LiveCluster.Happened> all, Predicate<String> mayRead) {
        Json json = new Json().open('[');
        for (LiveCluster.Happened each : all) {
            NodeSight.Event event = each.event();
            json.open('{').name("node").number(each.nodeId()).name("at").number(event.atMs());
            json.name("kind").text(event.kind()).name("group").number(event.groupId());
            json.name("term").number(event.term()).name("peer").number(event.peerId());
            json.name("value").number(event.value()).name("text");
            json.text(EventText.isRemark(event) && !mayRead.test(event.text()) ? "" : event.text());
            json.close('}');
        }
        return json.close(']').toString();
    }

    /**
     * Serializes a cluster snapshot.
     *
     * @param mayRead decides which log entry texts and program warning texts are included
     */
    public static String moment(ClusterSnapshot now, long atMs, Predicate<String> mayRead) {
        ShardMap map = now.map();
        Json json = new Json().open('{').name("at").number(atMs);
        json.name("rev").number(map.revision()).name("slow").number(SlowMotion.factor(now.inForce()));
        json.name("nodes").open('[');
        Map<Integer, GroupLogs> logs = logs(now);
        for (ShardMap.Node place : map.nodes()) {
            ClusterSnapshot.Seen node = now.node(place.nodeId());
            NodeSight sight = node.sight();
            json.open('{').name("id").number(place.nodeId()).name("state").text(node.state());
            json.name("seen").number(sight == null ? 0 : sight.nowMs());
            json.name("replicas").open('[');
            if (sight != null) {
                sight.replicas().forEach(replica -> replica(json, replica, logs.get(replica.groupId())));
            }
            json.close(']').close('}');
        }
        groups(json.close(']').name("groups"), now);
        entries(json.name("entries"), now, mayRead);
        faults(json.name("faults"), now);
        moves(json.name("moves"), now);
        if (now.traffic() != null) {
            traffic(json.name("traffic"), now.traffic(), mayRead);
        }
        return json.close('}').toString();
    }

    private static void traffic(Json json, Traffic traffic, Predicate<String> mayRead) {
        json.open('{').name("sent").open('[');
        for (Traffic.Sent sent : traffic.sent()) {
            json.open('[').text(sent.from()).text(sent.to()).text(sent.type());
            json.bool(sent.isLost()).close(']');
        }
        json.close(']').name("rates").open('[');
        traffic.perSecond()
                .forEach((type, count) ->
                        json.open('[').text(type).number(count.longValue()).close(']'));
        json.close(']').name("remarks").open('[');
        for (Traffic.Wrong wrong : traffic.wrongs()) {
            json.open('{').name("at").number(wrong.atMs()).name("time").text(wrong.time());
            json.name("kind").text(wrong.kind());
            json.name("text")
                    .text(mayRead.test(wrong.text()) ? wrong.text() : "")
                    .close('}');
        }
        json.close(']').close('}');
    }

    /** Writes how many more node failures each group can tolerate. */
    private static void groups(Json json, ClusterSnapshot now) {
        json.open('[');
        for (ShardMap.Group group : now.map().groups()) {
            json.open('{').name("id").number(group.groupId());
            json.name("spare").number(now.quorum(group).tolerableFailures()).close('}');
        }
        json.close(']');
    }

    /** Writes the texts of the log entries as an object whose keys have the form {@code GROUP/INDEX/TERM}. */
    private static void entries(Json json, ClusterSnapshot now, Predicate<String> mayRead) {
        json.open('{');
        now.nodes().values().stream()
                .flatMap(node -> node.entries().stream())
                .distinct()
                .filter(entry -> mayRead.test(entry.text()))
                .forEach(entry -> json.name(entry.groupId() + "/" + entry.index() + "/" + entry.term())
                        .text(entry.text()));
        json.close('}');
    }

    private static Map<Integer, GroupLogs> logs(ClusterSnapshot now) {
        Map<Integer, GroupLogs> logs = new LinkedHashMap<>();
        for (ShardMap.Group group : now.map().groups()) {
            List<NodeSight.Replica> answering = new ArrayList<>();
            List<NodeSight.Replica> past = new ArrayList<>();
            for (ClusterSnapshot.Seen node : now.nodes().values()) {
                NodeSight.Replica replica =
                        node.sight() == null ? null : node.sight().replica(group.groupId());
                if (replica != null) {
                    (node.answers() ? answering : past).add(replica);
                }
            }
            logs.put(group.groupId(), GroupLogs.of(answering, past));
        }
        return logs;
    }

    /**
     * Writes the state of one replica.
     *
     * @param logs the logs of the replica's group; null if the group is no longer in the shard map, in which case
     *     nothing is written
     */
    private static void replica(Json json, NodeSight.Replica replica, GroupLogs logs) {
        if (logs == null || logs.surest() == null) {
            return;
        }
        json.open('{').name("group").number(replica.groupId()).name("role").text(replica.role());
        json.name("term").number(replica.term()).name("vote").number(replica.votedFor());
        json.name("leader").number(replica.leaderId());
        json.name("left").number(replica.electionLeftMs()).name("wait").number(replica.electionMs());
        json.name("committed").number(logs.committed(replica)).name("lost").number(logs.lostFrom(replica));
        json.name("first").number(replica.firstIndex()).name("last").number(replica.lastIndex());
        json.name("reads").number(replica.reads()).name("writes").number(replica.writes());
        json.name("terms").open('[');
        replica.stretches().forEach(each -> numbers(json, List.of(each.firstIndex(), each.term())));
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

    private static Json numbers(Json json, List<? extends Number> numbers) {
        json.open('[');
        numbers.forEach(number -> json.number(number.longValue()));
        return json.close(']');
    }

    /** Writes each active fault once, with the union of its rules on all nodes, such as {@code cut 1>2}. */
    private static void faults(Json json, ClusterSnapshot now) {
        Map<String, Set<String>> rules = new LinkedHashMap<>();
        Map<String, String> texts = new LinkedHashMap<>();
        for (FaultStatus fault : now.inForce()) {
            if (!fault.id().equals(SlowMotion.ID)) { // Slow motion breaks nothing and is reported in a separate field.
                texts.put(fault.id(), fault.description());
                Set<String> known = rules.computeIfAbsent(fault.id(), id -> new TreeSet<>());
                fault.rules().forEach(rule -> known.add(rule.fault().text(String::valueOf)));
            }
        }
        json.open('[');
        rules.forEach((id, texted) -> {
            json.open('{').name("id").text(id).name("text").text(texts.get(id));
            json.name("rules").open('[');
            texted.forEach(json::text);
            json.close(']').close('}');
        });
        json.close(']');
    }

    /** Writes the progress of shard migrations as reported by the target groups. */
    private static void moves(Json json, ClusterSnapshot now) {
        ShardMap map = now.map();
        Map<Integer, ShardStatus> moves = new LinkedHashMap<>();
        for (ClusterSnapshot.Seen node : now.nodes().values()) {
            for (ShardStatus shard : node.shards()) {
                boolean comes = map.movingTo()[shard.shardId()] == shard.groupId()
                        && shard.state().equals("receiving");
                ShardStatus known = comes ? moves.get(shard.shardId()) : null;
                if (comes && (known == null || known.copiedBytes() < shard.copiedBytes())) {
                    moves.put(shard.shardId(), shard);
                }
            }
        }
        json.open('[');
        for (ShardStatus shard : moves.values()) {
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
