package kvctl.node.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.node.migration.MigrationLimits;
import kvctl.node.topology.ServiceBuilder;
import kvctl.node.topology.Topology;
import kvctl.sim.FaultRates;
import kvctl.sim.LinkFaults;
import kvctl.sim.RandomConfigPicker;

/**
 * The randomized test parameters that one seed chooses for a simulated cluster (swarm testing): its size, migration
 * limits, workload and configuration changes, and the faults that {@link kvctl.sim.ChaosInjector} injects. Rates are given as
 * mean intervals in virtual milliseconds, where 0 disables the event. The component names appear in failure reports.
 *
 * @param nodes number of nodes
 * @param groups initial number of groups
 * @param shards number of shards
 * @param chaosMs duration of the fault injection phase, after which all faults are removed and the cluster must
 *     converge
 * @param snapshotEntries number of entries after which a Raft log is compacted
 * @param links faults of the links between nodes
 * @param faults rates of process and disk faults
 * @param clientLoss fraction of the frames between clients and nodes that are lost, which breaks their connection
 * @param clientDelayMs mean delay of frames between clients and nodes
 * @param changeMs mean interval between join, leave and move requests
 * @param steerMs mean interval between requests to pause, resume or throttle migrations
 * @param clientCutMs mean interval between partitions that separate a client from some nodes
 * @param load the client workload
 * @param filler number of keys that are written before the workload starts
 * @param fillerBytes value size of those initial keys
 * @param pace limits that control how shard migrations are split into steps
 * @param patienceMs request timeout of the clients
 * @param onOneMachine whether all nodes share one host, in which case one node tends to lead all groups
 * @param roundTripMs the round-trip time that distance adds between all nodes
 * @param deadConnectionMs mean interval between faults that make connections between nodes drop their messages
 */
public record ClusterRunParameters(
        int nodes,
        int groups,
        int shards,
        int chaosMs,
        int snapshotEntries,
        LinkFaults links,
        FaultRates faults,
        double clientLoss,
        int clientDelayMs,
        int changeMs,
        int steerMs,
        int clientCutMs,
        SimWorkload.Options load,
        int filler,
        int fillerBytes,
        MigrationLimits pace,
        int patienceMs,
        boolean onOneMachine,
        int roundTripMs,
        int deadConnectionMs) {
    private static final int HEARTBEAT_INTERVAL_MS = 50;
    static final int ELECTION_TIMEOUT_MS = 200;
    private static final int FIRST_PORT = 7101;
    private static final int MAX_CHUNK_GROWTH = 32;

    /**
     * Generates the random parameters for a seed. Values that {@code size} fixes are still generated and then
     * discarded, so that fixing them does not change the other parameters.
     */
    public static ClusterRunParameters generate(RandomGenerator random, ClusterSize size) {
        RandomConfigPicker swarmRandom = new RandomConfigPicker(random, ELECTION_TIMEOUT_MS);
        return new ClusterRunParameters(
                requestedOrRandom(
                        size.nodes(),
                        size.hasZones() ? swarmRandom.pickOneOf(4, 5, 6, 7) : swarmRandom.pickOneOf(3, 3, 4, 5)),
                requestedOrRandom(
                        size.groups(),
                        size.hasZones() ? swarmRandom.pickOneOf(2, 4, 6) : swarmRandom.pickOneOf(1, 2, 3)),
                Math.max(size.groups(), swarmRandom.pickOneOf(2, 5, 8)),
                swarmRandom.pickOneOf(1_500, 2_500, 4_000),
                swarmRandom.pickOneOf(4, 20, 100, 10_000),
                LinkFaults.generateRandom(swarmRandom),
                FaultRates.generateRandom(swarmRandom),
                swarmRandom.pickZeroOrRandomUpTo(0.05),
                swarmRandom.pickOneOf(0, 1, 10),
                swarmRandom.pickOneOf(150, 400, 1_000),
                swarmRandom.pickZeroOrOneOf(700),
                swarmRandom.pickZeroOrOneOf(500),
                new SimWorkload.Options(
                        1 + random.nextInt(4),
                        swarmRandom.pickOneOf(2, 8, 30),
                        swarmRandom.pickOneOf(0, 10, 40),
                        0.35,
                        swarmRandom.pickZeroOrRandomUpTo(0.5)),
                swarmRandom.pickOneOf(0, 40, 120),
                swarmRandom.pickOneOf(1, 30, 300),
                new MigrationLimits(
                        swarmRandom.pickOneOf(1, 2, 8),
                        swarmRandom.pickOneOf(1, 200, 2_000, 64 << 10),
                        swarmRandom.pickOneOf(0, 3, 64),
                        swarmRandom.pickOneOf(3, 50),
                        2_000),
                swarmRandom.pickOneOf(300, 1_000, 4_000),
                swarmRandom.pickOneOf(0, 0, 1) == 1,
                swarmRandom.pickOneOf(0, 0, 0, 0, 0, 0, 0, 0, 60, 120),
                swarmRandom.pickOneOf(0, 0, 0, 0, 0, 0, 0, 0, 400, 1_500));
    }

    /** Returns the limits of migrations. Chunks grow only between distant nodes, and otherwise stay small and many. */
    MigrationLimits migrationLimits() {
        return roundTripMs == 0 ? pace : pace.withMaxChunkBytes(MAX_CHUNK_GROWTH * pace.chunkBytes());
    }

    private static int requestedOrRandom(int requested, int randomValue) {
        return requested == 0 ? randomValue : requested;
    }

    /**
     * Returns the initial topology. Each group has three replicas, and the controller runs on the first three nodes.
     */
    public Topology topology() {
        List<Topology.Group> groupEntries = new ArrayList<>();
        for (int group = 1; group <= groups; group++) {
            int first = group - 1;
            groupEntries.add(new Topology.Group(
                    group,
                    "g" + group,
                    IntStream.range(0, 3)
                            .map(i -> 1 + (first + i) % nodes)
                            .sorted()
                            .boxed()
                            .toList()));
        }
        return topology(shards, nodes, snapshotEntries, 16 << 20, groupEntries, onOneMachine);
    }

    /** Returns the initial topology with {@code replace_after}, and optionally with two to five random zones. */
    Topology topologyWithReplacement(boolean hasZones, RandomGenerator random) {
        Topology plain = topology();
        int zoneCount = 2 + random.nextInt(4);
        List<Topology.Node> nodeEntries = new ArrayList<>();
        for (Topology.Node node : plain.nodes()) {
            Topology.Settings settings = node.settings().withZone(hasZones ? "z" + random.nextInt(zoneCount) : "");
            nodeEntries.add(new Topology.Node(node.id(), node.name(), node.host(), node.port(), settings));
        }
        return new Topology(
                plain.cluster(),
                shards,
                nodeEntries,
                plain.controller(),
                plain.groups(),
                replacingAfter(PlacementChecker.REPLACE_AFTER_MS));
    }

    /** Returns the default settings with the given {@code replace_after}, which may be shorter than a file allows. */
    static Topology.Service replacingAfter(int ms) {
        return ServiceBuilder.edit(Topology.Service.DEFAULT, copy -> copy.replaceAfterMs = ms);
    }

    /**
     * Creates a topology with the heartbeat and election timing used in simulations. Each node has its own host, and
     * the controller runs on the first three nodes.
     */
    public static Topology topology(
            int shards, int nodes, int snapshotEntries, int snapshotBytes, List<Topology.Group> groups) {
        return topology(shards, nodes, snapshotEntries, snapshotBytes, groups, false);
    }

    private static Topology topology(
            int shards,
            int nodes,
            int snapshotEntries,
            int snapshotBytes,
            List<Topology.Group> groups,
            boolean onOneMachine) {
        Topology.Settings settings = new Topology.Settings(
                Topology.Settings.DEFAULT.heapBytes(),
                snapshotEntries,
                snapshotBytes,
                HEARTBEAT_INTERVAL_MS,
                ELECTION_TIMEOUT_MS,
                true);
        return topology(shards, nodes, settings, groups, onOneMachine);
    }

    /** Creates a simulated topology whose nodes use the given settings, including their timing. */
    public static Topology topology(
            int shards, int nodes, Topology.Settings settings, List<Topology.Group> groups, boolean onOneMachine) {
        List<Topology.Node> nodeEntries = IntStream.rangeClosed(1, nodes)
                .mapToObj(id -> new Topology.Node(
                        id, "n" + id, onOneMachine ? "127.0.0.1" : "127.0.0." + id, FIRST_PORT + id - 1, settings))
                .toList();
        return new Topology("sim", shards, nodeEntries, List.of(1, 2, 3), groups, Topology.Service.DEFAULT);
    }
}
