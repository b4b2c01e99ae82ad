package kvctl.node.sim;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import kvctl.check.History;
import kvctl.check.Operation;
import kvctl.node.core.PendingRequest;
import kvctl.protocol.Freshness;
import kvctl.protocol.Freshness.Level;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Relaxed;
import kvctl.protocol.Response.Value;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.raft.RaftStatus;

/**
 * Sends reads directly to individual simulated nodes, bypassing the client library: linearizable reads to followers,
 * lease reads to leaders, and stale reads to any replica. Each response is checked against the guarantees of its
 * consistency level.
 */
final class NodeReads {
    private static final long PATIENCE_MS = 500;
    private static final int[] AGES_MS = {0, 20, 100, 400};

    /** A completed stale read, with the freshness that was requested and the response. */
    private record Old(Freshness wanted, Relaxed answer, int shardId, String key, long startNs) {
        boolean mustHold(Operation write) {
            return wanted.maxAgeMs() > 0 && write.endNs() <= startNs - wanted.maxAgeMs() * 1_000_000;
        }
    }

    private final KvCluster cluster;
    private final RandomGenerator dice;
    private final boolean leases;
    private final List<Operation> linearizable = new ArrayList<>();
    private final List<Old> old = new ArrayList<>();
    /** The highest shard version that each client has seen, keyed by client and shard. */
    private final Map<String, Long> seen = new HashMap<>();

    /**
     * Creates the direct reader for a cluster.
     *
     * @param useLeases whether clock drift is small enough for lease reads to be safe
     */
    NodeReads(KvCluster cluster, boolean leases) {
        this.cluster = cluster;
        this.dice = cluster.simulation().newRandom("reads at nodes");
        this.leases = leases;
    }

    private int shardOf(String key) {
        return Shards.forKey(Load.bytes(key), cluster.topology().shards());
    }

    /**
     * Records that a client has seen this version of the key's shard. Its later stale reads require at least that
     * version (monotonic reads).
     */
    void saw(int clientId, String key, long version) {
        seen.merge(clientId + "/" + shardOf(key), version, Math::max);
    }

    /**
     * Reads a key from a random node at a random consistency level. Runs {@code onDone} exactly once, when the node has
     * responded or the read has timed out.
     */
    void get(int clientId, int process, String key, Runnable then) {
        int shardId = shardOf(key);
        Level level = Level.values()[dice.nextInt(3)];
        Freshness wanted = switch (level) {
            case LINEARIZABLE -> new Freshness(level, true, 0, 0);
            case LEASE -> leases ? Freshness.LEASE : Freshness.LINEARIZABLE;
            case STALE -> {
                long minVersion = seen.getOrDefault(clientId + "/" + shardId, 0L);
                yield new Freshness(level, true, AGES_MS[dice.nextInt(AGES_MS.length)], minVersion);
            }
        };
        SimServer server = cluster.server(someNode(shardId, !wanted.here()));
        long startNs = nowNs();
        boolean[] isOver = {false};
        Runnable once = () -> {
            if (!isOver[0]) {
                isOver[0] = true;
                then.run();
            }
        };
        cluster.simulation().schedule(PATIENCE_MS * 1000, once);
        if (!server.isUp()) {
            return;
        }
        Request request = new Request.ReadAs(new Request.Get(Load.bytes(key)), wanted);
        long deadlineMs = server.nowMs() + PATIENCE_MS;
        server.take(new PendingRequest(
                new Door() {
                    @Override
                    public void answer(PendingRequest pending, Response response) {
                        if (!isOver[0]) {
                            took(clientId, wanted, response, kvctl.check.Call.get(process, key, startNs));
                        }
                        cluster.simulation().schedule(0, once);
                    }
                },
                0,
                request,
                deadlineMs,
                100));
    }

    /** A response sink that never applies backpressure. */
    private interface Door extends PendingRequest.ResponseSink {
        @Override
        default boolean isFull() {
            return false;
        }
    }

    private long nowNs() {
        return cluster.simulation().nowUs() * 1000;
    }

    /**
     * Picks the node to read from, usually one that has the shard. If {@code needsLeader} is set, it prefers a node
     * that considers itself the leader, which includes deposed and paused leaders.
     */
    private int someNode(int shardId, boolean leads) {
        ShardMap map = cluster.map();
        ShardMap.Group group = map.group(map.shardGroups()[shardId]);
        if (group == null || dice.nextInt(8) == 0) {
            return 1 + dice.nextInt(cluster.nodeIds().size());
        }
        List<Integer> able = group.nodeIds().stream()
                .filter(id -> !leads || believesToLead(cluster.server(id), group.groupId()))
                .toList();
        List<Integer> among = able.isEmpty() ? group.nodeIds() : able;
        return among.get(dice.nextInt(among.size()));
    }

    private static boolean believesToLead(SimServer server, int groupId) {
        return server.isUp()
                && server.core().groups().contains(groupId)
                && server.core().status(groupId).role() == RaftStatus.Role.LEADER;
    }

    private void took(int clientId, Freshness wanted, Response response, kvctl.check.Call call) {
        Response answer = response instanceof Relaxed relaxed ? relaxed.answer() : response;
        if (response instanceof Relaxed relaxed && relaxed.level() == Level.STALE) {
            old.add(new Old(wanted, relaxed, shardOf(call.key()), call.key(), call.startNs()));
            saw(clientId, call.key(), relaxed.shardVersion());
        } else if (answer instanceof Value value) {
            linearizable.add(call.read(nowNs(), text(value), value.version()).at(value.groupId(), value.index()));
        } else if (answer instanceof Response.NotFound none) {
            linearizable.add(call.read(nowNs(), null, 0).at(none.groupId(), none.index()));
        }
    }

    private static String text(Value value) {
        return new String(value.value(), StandardCharsets.ISO_8859_1);
    }

    // --- final checks ---

    /** Returns the number of direct reads that got a response. */
    int answers() {
        return linearizable.size() + old.size();
    }

    /** Returns the clients' history extended with the direct reads that must be linearizable. */
    History with(History history) {
        List<Operation> all = new ArrayList<>(history.operations());
        all.addAll(linearizable);
        return new History(List.copyOf(all));
    }

    /**
     * Checks the stale reads. Each must return the state of its key as of the shard version that it reports, and that
     * version must be as fresh as requested.
     */
    void verify(History history) {
        Map<Integer, List<Operation>> writes = new HashMap<>();
        for (Operation operation : history.operations()) {
            if (operation.effective()) {
                writes.computeIfAbsent(shardOf(operation.key()), id -> new ArrayList<>())
                        .add(operation);
            }
        }
        for (Old read : old) {
            long version = read.answer.shardVersion();
            RuleViolation.unless(
                    version >= read.wanted.minVersion(), Rule.AS_OLD_AS_ASKED, "a client was there before: %s", read);
            long keyVersion = read.answer.answer() instanceof Value value ? value.version() : 0;
            for (Operation write : writes.getOrDefault(read.shardId, List.of())) {
                RuleViolation.unless(
                        write.version() <= version || !read.mustHold(write),
                        Rule.AS_OLD_AS_ASKED,
                        "%s lacks %s",
                        read,
                        write);
                if (write.key().equals(read.key) && write.version() <= version) {
                    RuleViolation.unless(
                            fits(read, write, keyVersion), Rule.AS_OLD_AS_ASKED, "%s after %s", read, write);
                }
            }
        }
    }

    /**
     * Returns whether a stale read is consistent with an earlier write of its key. A missing key is always accepted,
     * because the last write may be a delete that was never acknowledged.
     */
    private static boolean fits(Old read, Operation write, long keyVersion) {
        if (write.version() != keyVersion) {
            return write.version() < keyVersion || keyVersion == 0;
        }
        String value = text((Value) read.answer.answer());
        return write.kind() == Operation.Kind.APPEND
                ? value.endsWith(write.argument())
                : value.equals(write.argument());
    }
}
