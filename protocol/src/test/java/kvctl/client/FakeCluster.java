package kvctl.client;

import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import kvctl.protocol.Ack;
import kvctl.protocol.Freshness;
import kvctl.protocol.Limits;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * An in-memory fake cluster from which the fake nodes serve requests. Like the real state machine, it has one
 * consistent key-value table, group leaders and deduplication sessions. Tests inject faults by changing its non-private
 * fields.
 */
class FakeCluster {
    private static final NodeStatus.Store STORE = new NodeStatus.Store(true, 0, 100, 0, 1 << 30, 0);

    /**
     * Intercepts a request before the fake cluster processes it. It returns the response to send instead, or null to
     * process the request normally.
     */
    interface RequestInterceptor {
        Response intercept(int nodeId, Request request);
    }

    /** The sentinel that an interceptor returns to drop a request without responding. */
    static final Response NO_RESPONSE = new Response.Ok();

    final int shards;
    final Map<Integer, Integer> ports = new TreeMap<>();
    volatile int leaderId = 1;
    volatile RequestInterceptor interceptor = (nodeId, request) -> null;
    volatile long sessionEvictionFloorMs;

    /** Whether requests are applied but their responses are dropped. */
    volatile boolean dropResponses;

    /** Whether a retried write is applied again, which simulates a bug that the linearizability checker must detect. */
    volatile boolean deduplicationDisabled;

    boolean supportsMergedScan = true;
    int spareNodeId;
    int mergedRowsSent;

    int appliedWrites;
    int duplicateWrites;

    /**
     * Computes the responses to requests that reach the leader of the controller group, which manages the shard
     * assignment.
     */
    Function<Request, Response> controller = request -> new Response.Ok();

    /** The replication lag by node id: the number of writes that the node has not applied yet. */
    final Map<Integer, Integer> replicationLag = new HashMap<>();

    /** The time in milliseconds since each node last had contact with its leader, by node id. */
    final Map<Integer, Long> leaderContactAgeMs = new HashMap<>();

    long term = 1;

    /** The number of shard map revisions by which each node lags, by node id. */
    final Map<Integer, Integer> mapLag = new HashMap<>();

    /** Maps a node id to the host name that the shard map lists for that node. */
    Function<Integer, String> host = nodeId -> "127.0.0.1";

    private final Map<Integer, List<Integer>> members = new TreeMap<>();
    private final Map<Integer, Integer> leaders = new HashMap<>();
    private final List<ShardMap> maps = new ArrayList<>();
    private final int[] owners;
    private final int[] movingTo;

    /** For each shard, the group that actually serves it regardless of the shard map, or 0 if none does. */
    private final int[] serving;

    private int respondingGroupId = 1;
    private Map<String, Response.Row> rows = new HashMap<>();

    /**
     * The undo log: for each version, the key that was written and its previous row, which is null if the key did not
     * exist.
     */
    private final List<Map.Entry<String, Response.Row>> undoLog = new ArrayList<>();

    private final Map<String, Response> results = new HashMap<>();
    private long version;

    FakeCluster(int shards, int... nodeIds) {
        this.shards = shards;
        for (int nodeId : nodeIds) {
            ports.put(nodeId, 1000 + nodeId);
        }
        owners = new int[shards];
        movingTo = new int[shards];
        serving = new int[shards];
        Arrays.fill(owners, 1);
        Arrays.fill(serving, 1);
        members.put(1, List.copyOf(ports.keySet()));
        publishShardMap();
    }

    /** Adds a group with a fixed leader. Group 0 is the controller. */
    synchronized void addGroup(int groupId, int leader, Integer... nodeIds) {
        members.put(groupId, List.of(nodeIds));
        leaders.put(groupId, leader);
        publishShardMap();
    }

    synchronized void setGroupMembers(int groupId, Integer... nodeIds) {
        members.put(groupId, List.of(nodeIds));
        publishShardMap();
    }

    synchronized void removeGroup(int groupId) {
        members.remove(groupId);
        publishShardMap();
    }

    /**
     * Assigns a shard to a group immediately, without a migration. A group id of 0 leaves the shard without an owner.
     */
    synchronized void assignShard(int shardId, int groupId) {
        owners[shardId] = groupId;
        serving[shardId] = groupId;
        movingTo[shardId] = 0;
        publishShardMap();
    }

    synchronized void startMigration(int shardId, int groupId) {
        movingTo[shardId] = groupId;
        publishShardMap();
    }

    synchronized void freezeShard(int shardId) {
        serving[shardId] = 0;
    }

    synchronized void installShardAtTarget(int shardId) {
        serving[shardId] = movingTo[shardId];
    }

    synchronized void finishMigration(int shardId) {
        owners[shardId] = movingTo[shardId];
        movingTo[shardId] = 0;
        publishShardMap();
    }

    synchronized int ownerGroupOf(int shardId) {
        return owners[shardId];
    }

    private void publishShardMap() {
        maps.add(currentShardMap());
    }

    private int leaderOf(int groupId) {
        return groupId == 1 ? leaderId : leaders.getOrDefault(groupId, 0);
    }

    /** Returns the possibly outdated shard map that the given node has. */
    synchronized ShardMap shardMapSeenBy(int nodeId) {
        int lag = mapLag.getOrDefault(nodeId, 0);
        return lag == 0 ? currentShardMap() : maps.get(Math.max(0, maps.size() - 1 - lag));
    }

    synchronized ShardMap currentShardMap() {
        List<ShardMap.Node> nodes = new ArrayList<>();
        ports.forEach((nodeId, port) -> nodes.add(new ShardMap.Node(nodeId, "n" + nodeId, host.apply(nodeId), port)));
        List<ShardMap.Group> groups = new ArrayList<>();
        members.forEach((groupId, ids) -> groups.add(
                new ShardMap.Group(groupId, groupId == 0 ? "controller" : "g" + groupId, ids, leaderOf(groupId))));
        return new ShardMap(
                maps.size() + 1,
                1,
                "toy",
                owners.clone(),
                movingTo.clone(),
                groups,
                nodes,
                ShardMap.MigrationSettings.FREE);
    }

    synchronized Response handleRequest(int nodeId, Request request) {
        Response intercepted = interceptor.intercept(nodeId, request);
        if (intercepted != null) {
            return intercepted == NO_RESPONSE ? null : intercepted;
        }
        if (request instanceof Request.GetMap) {
            return new Response.MapReply(shardMapSeenBy(nodeId));
        }
        if (request instanceof Request.GetStatus) {
            return new Response.StatusReply(new NodeStatus(
                    nodeId,
                    "n" + nodeId,
                    1,
                    1,
                    1,
                    0,
                    0,
                    STORE,
                    List.of(),
                    List.of(),
                    false,
                    List.of(),
                    List.of(),
                    List.of(),
                    List.of()));
        }
        int shardId = shardOf(request);
        int requestedGroupId =
                request instanceof Request.TransferLeadership transfer ? transfer.groupId() : ShardMap.CONTROLLER;
        int groupId = shardId >= 0 ? serving[shardId] : requestedGroupId;
        if (!members.containsKey(groupId)
                || shardId >= 0 && groupId == 0
                || !members.get(groupId).contains(nodeId)) {
            return new Response.Refused(Response.Code.WRONG_GROUP, "shard " + shardId + " is not here", 0);
        }
        respondingGroupId = groupId;
        if (request instanceof Request.ReadAs readAs && readAs.freshness().here()) {
            return readOnReplica(nodeId, readAs.read(), readAs.freshness());
        }
        if (nodeId != leaderOf(groupId)) {
            return new Response.Refused(Response.Code.NOT_LEADER, "not the leader", leaderOf(groupId));
        }
        Response response = shardId >= 0 ? executeRequest(request) : controller.apply(request);
        return dropResponses ? null : response;
    }

    /** Serves a read on the replica that received it, without redirecting the client to the leader. */
    private Response readOnReplica(int nodeId, Request read, Freshness freshness) {
        if (freshness.level() != Freshness.Level.STALE) {
            return leaderOf(respondingGroupId) == 0
                    ? new Response.Refused(Response.Code.NOT_LEADER, "no leader is known", 0)
                    : executeRequest(read);
        }
        int appliedVersion = Math.max(0, (int) version - replicationLag.getOrDefault(nodeId, 0));
        long contactAgeMs = leaderContactAgeMs.getOrDefault(nodeId, 0L);
        if (appliedVersion < freshness.minVersion()
                || freshness.maxAgeMs() > 0 && contactAgeMs > freshness.maxAgeMs()) {
            return new Response.Refused(Response.Code.TOO_OLD, "heard the leader " + contactAgeMs + " ms ago", 0);
        }
        Map<String, Response.Row> currentRows = rows;
        rows = new HashMap<>(currentRows);
        for (int i = undoLog.size() - 1; i >= appliedVersion; i--) {
            rows.put(undoLog.get(i).getKey(), undoLog.get(i).getValue());
        }
        rows.values().removeIf(Objects::isNull);
        long newest = version;
        version = appliedVersion;
        Response response = executeRequest(read);
        version = newest;
        rows = currentRows;
        return response instanceof Response.Refused
                ? response
                : new Response.WeakRead(freshness.level(), response, term, contactAgeMs, appliedVersion);
    }

    private int shardOf(Request request) {
        if (request instanceof Request.ReadAs readAs) {
            return shardOf(readAs.read());
        }
        if (request instanceof Request.AckBy ackBy) {
            return shardOf(ackBy.write());
        }
        if (request.key() != null) {
            return Shards.forKey(request.key(), shards);
        }
        if (request instanceof Request.MergedScan scan) {
            return scan.shardIds().get(0);
        }
        return request instanceof Request.Scan scan ? scan.shardId() : -1;
    }

    private Response executeRequest(Request request) {
        if (request instanceof Request.ReadAs readAs) {
            return executeRequest(readAs.read());
        }
        if (request instanceof Request.AckBy ackBy) {
            Response response = executeRequest(ackBy.write());
            return response instanceof Response.Refused || ackBy.ack() == Ack.QUORUM
                    ? response
                    : new Response.Accepted(term, respondingGroupId, version);
        }
        if (request instanceof Request.Get get) {
            Response.Row row = rows.get(toLatin1String(get.key()));
            return row == null
                    ? new Response.NotFound(version, respondingGroupId, version)
                    : new Response.Value(row.value(), row.version(), respondingGroupId, version);
        }
        if (request instanceof Request.Scan scan) {
            return scan.limit() == Request.Scan.COUNT ? countRows(scan) : scanPage(scan);
        }
        if (request instanceof Request.MergedScan scan) {
            return mergedPage(scan);
        }
        if (request instanceof Request.Write write) {
            Request.WriteId tag = write.tag();
            String requestId = tag.sessionMs() + "-" + tag.sessionRandom() + "-" + tag.seq();
            Response cached = results.get(requestId);
            if (cached != null && !deduplicationDisabled) {
                duplicateWrites++;
                return cached;
            }
            if (tag.sessionMs() <= sessionEvictionFloorMs) {
                return Response.Refused.expired("pushed out", sessionEvictionFloorMs);
            }
            Response.Row row = rows.get(toLatin1String(write.key()));
            Response result = applyWrite(write);
            if (version > undoLog.size()) {
                undoLog.add(new AbstractMap.SimpleEntry<>(toLatin1String(write.key()), row));
            }
            appliedWrites++;
            results.put(requestId, result);
            return result;
        }
        return new Response.Ok();
    }

    private Response applyWrite(Request.Write write) {
        String key = toLatin1String(write.key());
        Response.Row row = rows.get(key);
        long currentVersion = row == null ? 0 : row.version();
        if (write instanceof Request.Delete) {
            rows.remove(key);
            return row == null
                    ? new Response.Unchanged(0, version, respondingGroupId, version)
                    : new Response.Written(++version, 0, respondingGroupId, version);
        }
        byte[] value;
        if (write instanceof Request.Append append) {
            byte[] old = row == null ? new byte[0] : row.value();
            value = Arrays.copyOf(old, old.length + append.value().length);
            System.arraycopy(append.value(), 0, value, old.length, append.value().length);
        } else if (write instanceof Request.Cas cas) {
            if (cas.expectedVersion() != currentVersion) {
                return new Response.Unchanged(currentVersion, version, respondingGroupId, version);
            }
            value = cas.value();
        } else {
            value = ((Request.Put) write).value();
        }
        rows.put(key, new Response.Row(write.key(), value, ++version));
        return new Response.Written(version, value.length, respondingGroupId, version);
    }

    /** Counts rows in small chunks. */
    private Response countRows(Request.Scan scan) {
        Response.Page page = (Response.Page) scanPage(new Request.Scan(scan.shardId(), scan.prefix(), scan.from(), 7));
        int rows = page.rows().size();
        byte[] last = rows == 0 ? new byte[0] : page.rows().get(rows - 1).key();
        byte[] next = page.more() ? Arrays.copyOf(last, last.length + 1) : new byte[0];
        return new Response.Counted(rows, next, version, respondingGroupId, version);
    }

    private Response mergedPage(Request.MergedScan scan) {
        if (!supportsMergedScan) {
            return new Response.Refused(Response.Code.BAD_REQUEST, "A merged scan needs linearizable reads.", 0);
        }
        List<Response.Row> found = scan.shardIds().stream()
                .filter(shardId -> serving[shardId] == respondingGroupId)
                .map(shardId -> scanPage(new Request.Scan(shardId, scan.prefix(), scan.from(), scan.limit() + 1)))
                .flatMap(page -> ((Response.Page) page).rows().stream())
                .sorted((a, b) -> Arrays.compareUnsigned(a.key(), b.key()))
                .toList();
        List<Response.Row> page = new ArrayList<>();
        long bytes = 0;
        while (page.size() < Math.min(found.size(), scan.limit()) && bytes < Limits.TARGET_PAGE_BYTES) {
            bytes += found.get(page.size()).value().length;
            page.add(found.get(page.size()));
        }
        mergedRowsSent += page.size();
        return new Response.MergedPage(
                page,
                page.size() < found.size() ? found.get(page.size()).key() : new byte[0],
                scan.shardIds().stream()
                        .map(id -> serving[id] == respondingGroupId ? version : Response.MergedPage.NOT_SERVED)
                        .toList(),
                respondingGroupId,
                version,
                spareNodeId);
    }

    private Response scanPage(Request.Scan scan) {
        List<Response.Row> found = new ArrayList<>();
        for (Response.Row row : rows.values()) {
            byte[] key = row.key();
            if (Shards.forKey(key, shards) == scan.shardId()
                    && Arrays.compareUnsigned(key, scan.from()) >= 0
                    && toLatin1String(key).startsWith(toLatin1String(scan.prefix()))) {
                found.add(row);
            }
        }
        found.sort((a, b) -> Arrays.compareUnsigned(a.key(), b.key()));
        boolean more = found.size() > scan.limit();
        return new Response.Page(
                new ArrayList<>(found.subList(0, Math.min(scan.limit(), found.size()))),
                more,
                version,
                respondingGroupId,
                version);
    }

    static String toLatin1String(byte[] bytes) {
        return new String(bytes, java.nio.charset.StandardCharsets.ISO_8859_1);
    }
}
