package kvctl.node.sim;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.node.topology.Topology;
import kvctl.protocol.Change;
import kvctl.protocol.ShardMap;
import kvctl.sim.Simulation;

/**
 * A test harness modeled on the shardkv harness of the MIT 6.5840 course. It has a controller on nodes 1 to 3, the
 * groups "100", "101" and "102" with three servers each on nodes 4 to 12, and ten shards. It also tracks the expected
 * value of every key.
 */
final class MitShards {
    static final int SHARDS = 10;
    static final long LIMIT_MS = 60_000;
    private static final long MOMENT_MS = 500;

    private static final int PER_GROUP = 3;

    final KvCluster cluster;
    final Load load;
    final TreeMap<String, String> expected = new TreeMap<>();
    private final int logBytesMax;
    private int values;

    /**
     * Starts the simulated cluster, initially without data groups.
     *
     * @param maxRaftState the log size in bytes that triggers compaction, named as in the course
     */
    MitShards(long seed, int maxRaftState) {
        logBytesMax = 8 * maxRaftState;
        Topology topology = ShardSwarm.topology(SHARDS, 3 + 3 * PER_GROUP, 8, maxRaftState, List.of());
        cluster = new KvCluster(new Simulation(seed), topology, false).clientTimeout(LIMIT_MS);
        load = new Load(cluster, new Load.Options(1, 10, 10, 0, 0));
        cluster.startAll();
    }

    static List<Integer> nodesOf(int group) {
        return IntStream.range(0, PER_GROUP)
                .map(i -> 4 + PER_GROUP * group + i)
                .boxed()
                .toList();
    }

    static String name(int group) {
        return "10" + group;
    }

    // --- configuration changes (as in the course, these return while migrations are still running) ---

    void join(int... groups) {
        List<Change.NewGroup> made = IntStream.of(groups)
                .mapToObj(group -> new Change.NewGroup(name(group), nodesOf(group), 1))
                .toList();
        cluster.reconfigure(new Change.Join(made), LIMIT_MS);
    }

    void leave(int... groups) {
        String[] names = IntStream.of(groups).mapToObj(MitShards::name).toArray(String[]::new);
        cluster.reconfigure(KvCluster.leave(names), LIMIT_MS);
    }

    /** Waits until all shard migrations of the latest configuration have finished. */
    void settle() {
        cluster.awaitComplete(LIMIT_MS);
    }

    void shutdown(int... groups) {
        IntStream.of(groups).forEach(group -> nodesOf(group).forEach(cluster::crash));
    }

    void start(int... groups) {
        IntStream.of(groups).forEach(group -> nodesOf(group).forEach(cluster::start));
    }

    void sleep(long ms) {
        cluster.runFor(ms);
    }

    // --- requests ---

    void put(String key, int bytes) {
        String value = text(bytes);
        await(load.put(key, value));
        expected.put(key, value);
    }

    void append(String key, int bytes) {
        String value = text(bytes);
        await(load.append(key, value));
        expected.merge(key, value, String::concat);
    }

    private String text(int bytes) {
        return ("v" + ++values + "_").repeat(1 + bytes / 3).substring(0, bytes);
    }

    void appendAll(int bytes) {
        expected.keySet().forEach(key -> append(key, bytes));
    }

    /** Reads every key and checks that it has its expected value. */
    void checkAll() {
        expected.forEach((key, value) -> {
            byte[] found = await(load.get(key)).value();
            String text = found == null ? "" : new String(found, StandardCharsets.ISO_8859_1);
            RuleViolation.unless(text.equals(value), Rule.ACKNOWLEDGED_ONCE, "%s is '%s', not '%s'", key, text, value);
        });
    }

    <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, LIMIT_MS);
    }

    // --- size limits ---

    /**
     * Checks that no data group's log is larger than eight times the compaction threshold. A log may exceed that
     * briefly while many entries are in flight.
     */
    void checkLogs() {
        for (SimServer server : cluster.servers()) {
            if (!server.isRunning()) {
                continue;
            }
            for (int groupId : server.core().groups()) {
                boolean isShort = groupId == ShardMap.CONTROLLER
                        || cluster.until(() -> server.core().status(groupId).logBytes() <= logBytesMax, MOMENT_MS);
                RuleViolation.unless(
                        isShort,
                        Rule.NO_LEFTOVERS,
                        "the log of group %d on n%d has %d bytes",
                        groupId,
                        server.nodeId(),
                        server.core().status(groupId).logBytes());
            }
        }
    }

    /**
     * Stops the workload, heals the network and starts all nodes, then checks that the cluster converges and that the
     * clients' history is linearizable.
     */
    void finish() {
        load.stop();
        cluster.healLinks();
        cluster.startAll();
        cluster.awaitQuiet(LIMIT_MS);
        checkAll();
        load.verify();
    }
}
