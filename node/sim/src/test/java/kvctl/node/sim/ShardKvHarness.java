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
final class ShardKvHarness {
    static final int SHARDS = 10;
    static final long TIMEOUT_MS = 60_000;
    private static final long COMPACTION_GRACE_MS = 500;

    private static final int NODES_PER_GROUP = 3;

    final SimKvCluster cluster;
    final SimWorkload load;
    final TreeMap<String, String> expected = new TreeMap<>();
    private final int maxLogBytes;
    private int valueCount;

    /**
     * Starts the simulated cluster, initially without data groups.
     *
     * @param maxRaftState the log size in bytes that triggers compaction, named as in MIT 6.5840
     */
    ShardKvHarness(long seed, int maxRaftState) {
        maxLogBytes = 8 * maxRaftState;
        Topology topology = ClusterRunParameters.topology(SHARDS, 3 + 3 * NODES_PER_GROUP, 8, maxRaftState, List.of());
        cluster = new SimKvCluster(new Simulation(seed), topology, false).withClientTimeout(TIMEOUT_MS);
        load = new SimWorkload(cluster, new SimWorkload.Options(1, 10, 10, 0, 0));
        cluster.startAllNodes();
    }

    static List<Integer> nodesOf(int group) {
        return IntStream.range(0, NODES_PER_GROUP)
                .map(i -> 4 + NODES_PER_GROUP * group + i)
                .boxed()
                .toList();
    }

    static String groupName(int group) {
        return "10" + group;
    }

    // --- configuration changes (as in MIT 6.5840, these return while migrations are still running) ---

    void joinGroups(int... groups) {
        List<Change.NewGroup> newGroups = IntStream.of(groups)
                .mapToObj(group -> new Change.NewGroup(groupName(group), nodesOf(group), 1))
                .toList();
        SimAdmin.reconfigure(cluster, new Change.Join(newGroups), TIMEOUT_MS);
    }

    void leaveGroups(int... groups) {
        String[] names =
                IntStream.of(groups).mapToObj(ShardKvHarness::groupName).toArray(String[]::new);
        SimAdmin.reconfigure(cluster, new Change.Leave(List.of(names)), TIMEOUT_MS);
    }

    /** Waits until all shard migrations of the latest configuration have finished. */
    void awaitMigrations() {
        SimAdmin.awaitMigrations(cluster, TIMEOUT_MS);
    }

    void crashGroups(int... groups) {
        IntStream.of(groups).forEach(group -> nodesOf(group).forEach(cluster::crashNode));
    }

    void startGroups(int... groups) {
        IntStream.of(groups).forEach(group -> nodesOf(group).forEach(cluster::startNode));
    }

    void advanceVirtualTime(long ms) {
        cluster.runFor(ms);
    }

    // --- requests ---

    void put(String key, int bytes) {
        String value = nextValue(bytes);
        await(load.put(key, value));
        expected.put(key, value);
    }

    void append(String key, int bytes) {
        String value = nextValue(bytes);
        await(load.append(key, value));
        expected.merge(key, value, String::concat);
    }

    private String nextValue(int bytes) {
        return ("v" + ++valueCount + "_").repeat(1 + bytes / 3).substring(0, bytes);
    }

    void appendToAllKeys(int bytes) {
        expected.keySet().forEach(key -> append(key, bytes));
    }

    /** Reads every key and checks that it has its expected value. */
    void checkAllValues() {
        expected.forEach((key, value) -> {
            byte[] found = await(load.get(key)).value();
            String text = found == null ? "" : new String(found, StandardCharsets.ISO_8859_1);
            RuleViolationException.throwUnless(
                    text.equals(value), ClusterRule.ACKNOWLEDGED_ONCE, "%s is '%s', not '%s'", key, text, value);
        });
    }

    <T> T await(CompletableFuture<T> future) {
        return cluster.await(future, TIMEOUT_MS);
    }

    // --- size limits ---

    /**
     * Checks that no data group's log is larger than eight times the compaction threshold. A log may exceed that
     * briefly while many entries are in flight.
     */
    void checkLogSizes() {
        for (SimServer server : cluster.servers()) {
            if (!server.isUpAndNotPaused()) {
                continue;
            }
            for (int groupId : server.core().localGroupIds()) {
                boolean isShort = groupId == ShardMap.CONTROLLER
                        || cluster.runUntil(
                                () -> server.core().raftStatus(groupId).logBytes() <= maxLogBytes, COMPACTION_GRACE_MS);
                RuleViolationException.throwUnless(
                        isShort,
                        ClusterRule.NO_LEFTOVERS,
                        "the log of group %d on n%d has %d bytes",
                        groupId,
                        server.nodeId(),
                        server.core().raftStatus(groupId).logBytes());
            }
        }
    }

    /**
     * Stops the workload, heals the network and starts all nodes, then checks that the cluster converges and that the
     * clients' history is linearizable.
     */
    void stopAndVerify() {
        load.stop();
        cluster.healLinks();
        cluster.startAllNodes();
        cluster.awaitQuiescenceAndVerify(TIMEOUT_MS);
        checkAllValues();
        load.runFinalChecks();
    }
}
