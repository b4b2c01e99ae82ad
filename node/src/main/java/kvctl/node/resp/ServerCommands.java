package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.resp.command.RespWriter;
import kvctl.node.topology.Topology;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/**
 * Implements the Redis server commands {@code INFO}, {@code CONFIG}, {@code COMMAND}, {@code DBSIZE} and {@code TIME}.
 */
final class ServerCommands {
    /** The Redis version reported to clients, which use it to decide which commands they may send. */
    static final String REDIS_VERSION = "7.2.0";

    private static final long STATUS_MS = 1000;

    private static final int PATTERNS_MAX = 64;

    private final Gateway node;

    /** The number of commands that Redis clients have sent to this node, regardless of which node executed them. */
    long commands;

    ServerCommands(Gateway node) {
        this.node = node;
    }

    private boolean isCluster() {
        return !ClusterCommands.isProxy(node);
    }

    static Reply time() {
        Instant now = Instant.now();
        return new Reply.All(List.of(
                Reply.text(Long.toString(now.getEpochSecond())), Reply.text(Integer.toString(now.getNano() / 1000))));
    }

    CompletableFuture<Reply> size() {
        return keys().thenApply(keys -> keys >= 0
                ? Reply.number(keys)
                : Reply.error("CLUSTERDOWN no replica of "
                        + node.map().group((int) -keys).name() + " answers"));
    }

    /**
     * Counts the keys for {@code DBSIZE} and {@code INFO}, in the same scope that {@link Scans} lists for an up-to-date
     * client.
     *
     * @return the key count, or the negated id of a group if none of its replicas responds
     */
    private CompletableFuture<Long> keys() {
        List<CompletableFuture<NodeStatus>> asked = new ArrayList<>();
        for (ShardMap.Node each : node.map().nodes()) {
            if (!isCluster() || each.nodeId() == node.node().id()) {
                asked.add(node.client().statusAsync(each.nodeId(), STATUS_MS).exceptionally(gone -> null));
            }
        }
        return CompletableFuture.allOf(asked.toArray(new CompletableFuture<?>[0]))
                .thenApply(done -> keys(asked.stream()
                        .map(CompletableFuture::join)
                        .filter(Objects::nonNull)
                        .toList()));
    }

    private long keys(List<NodeStatus> nodes) {
        long keys = 0;
        boolean all = !isCluster() || ClusterCommands.master(node) != 0;
        for (ShardMap.Group group : node.map().dataGroups()) {
            NodeStatus.Replica best = null;
            for (NodeStatus each : nodes) {
                for (NodeStatus.Replica replica : each.replicas()) {
                    boolean better = best == null || replica.lastApplied() > best.lastApplied();
                    best = replica.groupId() == group.groupId() && better ? replica : best;
                }
            }
            if (best == null && !isCluster()) {
                return -group.groupId();
            }
            keys += best == null || !all && !best.is(Role.LEADER) ? 0 : best.keys();
        }
        return keys;
    }

    CompletableFuture<Reply> info(byte[][] words) {
        List<String> wanted =
                Arrays.stream(words).skip(1).map(RedisCommand::upper).toList();
        boolean all = wanted.isEmpty() || wanted.stream().anyMatch(List.of("ALL", "DEFAULT", "EVERYTHING")::contains);
        CompletableFuture<Long> keys =
                all || wanted.contains("KEYSPACE") ? keys() : CompletableFuture.completedFuture(0L);
        return node.client()
                .statusAsync(node.node().id())
                .thenCombine(
                        keys,
                        (status, count) -> Reply.text(sections(status, count).entrySet().stream()
                                .filter(section ->
                                        all || wanted.contains(section.getKey().toUpperCase(Locale.ROOT)))
                                .map(section -> "# " + section.getKey() + "\r\n" + section.getValue())
                                .collect(Collectors.joining("\r\n"))));
    }

    private Map<String, String> sections(NodeStatus status, long keys) {
        Map<String, String> sections = new LinkedHashMap<>();
        sections.put(
                "Server",
                lines(
                        "redis_version:" + REDIS_VERSION,
                        "redis_mode:" + (isCluster() ? "cluster" : "standalone"),
                        "process_id:" + status.pid(),
                        "tcp_port:" + node.node().port(),
                        "uptime_in_seconds:" + status.uptimeMs() / 1000,
                        "kvctl_cluster:" + node.topology().cluster(),
                        "kvctl_node:" + status.name(),
                        "kvctl_atomic:each key for itself; several keys of one shard with MULTI"));
        sections.put("Clients", lines("connected_clients:" + node.connections(), "blocked_clients:0"));
        // The order matters: redis-cli uses the first line that starts with the field name it is looking for.
        sections.put(
                "Memory",
                lines("used_memory:" + status.rssBytes(), "used_memory_rss:" + status.rssBytes(), "maxmemory:0"));
        sections.put(
                "Persistence",
                lines(
                        "loading:0",
                        "rdb_bgsave_in_progress:0",
                        "aof_enabled:" + (node.topology().isInMemory() ? 0 : 1),
                        "aof_rewrite_in_progress:0"));
        sections.put(
                "Stats",
                lines("total_connections_received:" + RespSession.count(), "total_commands_processed:" + commands));
        sections.put("Replication", replication(status));
        // Some Redis Cluster clients check this field before they send CLUSTER, which every node supports.
        sections.put("Cluster", lines("cluster_enabled:1"));
        sections.put("Keyspace", keys <= 0 ? "" : lines("db0:keys=" + keys + ",expires=0,avg_ttl=0"));
        return sections;
    }

    private String replication(NodeStatus status) {
        int master = ClusterCommands.master(node);
        long replicas = node.map().dataGroups().stream()
                .filter(group -> group.leaderId() == status.nodeId())
                .flatMap(group -> group.nodeIds().stream())
                .filter(each -> each != status.nodeId() && node.reaches(each))
                .distinct()
                .count();
        long applied = status.replicas().stream()
                .mapToLong(NodeStatus.Replica::lastApplied)
                .sum();
        String numbers = lines("connected_slaves:" + replicas, "master_repl_offset:" + applied);
        if (master == 0) {
            return lines("role:master") + numbers;
        }
        Topology.Node there = node.node(master);
        String where = lines("master_host:" + there.host(), "master_port:" + there.port(), "master_link_status:up");
        return lines("role:slave") + where + numbers;
    }

    private static String lines(String... lines) {
        return String.join("\r\n", lines) + "\r\n";
    }

    /** Executes {@code CONFIG GET} for the few settings that Redis tools query on startup. */
    Reply config(byte[][] words) {
        if (!RedisCommand.upper(words[1]).equals("GET") || words.length < 3) {
            return Reply.error("ERR only CONFIG GET is supported: the settings of a node are in its topology");
        }
        List<Glob> wanted = Arrays.stream(words)
                .skip(2)
                .limit(PATTERNS_MAX)
                .map(Glob::new)
                .filter(glob -> glob.length() <= Glob.MAX_BYTES)
                .toList();
        String lasts = node.topology().isInMemory() ? "no" : "yes";
        Map<String, String> found = new TreeMap<>(
                Map.of("save", "", "appendonly", lasts, "maxmemory", "0", "databases", "1", "timeout", "0"));
        found.keySet().removeIf(name -> wanted.stream().noneMatch(glob -> glob.matches(name.getBytes(UTF_8))));
        return out -> {
            out.map(found.size());
            found.forEach((name, value) -> {
                out.text(name);
                out.text(value);
            });
        };
    }

    Reply command(byte[][] words) {
        String what = words.length == 1 ? "" : RedisCommand.upper(words[1]);
        List<RedisCommand> named = words.length > 2
                ? Arrays.stream(words).skip(2).map(RedisCommand::of).toList()
                : List.of(RedisCommand.values());
        List<RedisCommand> known = named.stream().filter(Objects::nonNull).toList();
        return switch (what) {
            case "", "INFO" ->
                out -> {
                    out.array(named.size());
                    named.forEach(verb -> describe(out, verb));
                };
            case "COUNT" -> Reply.number(RedisCommand.values().length);
            case "LIST" ->
                new Reply.All(
                        known.stream().map(verb -> Reply.text(verb.lower())).toList());
            case "DOCS" ->
                out -> {
                    out.map(known.size());
                    known.forEach(verb -> document(out, verb));
                };
            default -> ConnectionCommands.unknownPart("command", words[1]);
        };
    }

    /**
     * Writes one {@code COMMAND INFO} entry: name, arity, flags, first key, last key and key step. The fields that
     * clients do not use (ACL categories, tips, key specifications and subcommands) are empty.
     */
    private static void describe(RespWriter out, RedisCommand verb) {
        if (verb == null) {
            out.nil();
            return;
        }
        out.array(10);
        out.text(verb.lower());
        out.number(verb.arity);
        out.array(1);
        out.simple(
                switch (verb.kind) {
                    case READ -> "readonly";
                    case WRITE -> "write";
                    case TALK -> "fast";
                    case FIRST -> "no_auth";
                });
        out.number(verb.firstKey);
        out.number(verb.lastKey);
        out.number(verb.keyStep);
        for (int i = 0; i < 4; i++) {
            out.array(0);
        }
    }

    private static void document(RespWriter out, RedisCommand verb) {
        out.text(verb.lower());
        out.map(4);
        out.text("summary");
        out.text(verb.summary);
        out.text("since");
        out.text("1.0.0");
        out.text("group");
        out.text(verb.group);
        out.text("arguments");
        int count = Math.abs(verb.arity) - 1;
        out.array(count);
        for (int i = 0; i < count; i++) {
            out.map(2);
            out.text("name");
            out.text(i == 0 && verb.firstKey == 1 ? "key" : "argument");
            out.text("type");
            out.text("string");
        }
    }
}
