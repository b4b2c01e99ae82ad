package kvctl.node.sim;

import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import kvctl.node.topology.Topology;
import kvctl.sim.RandomConfigPicker;

/**
 * A cluster without faults whose links have a limited rate and steady distances, and the job that fills those links.
 *
 * @param siteByNode the site of each node, starting with n1; the last node has no replica at first
 * @param nearMs the round trip within site 0; the nodes of any other site are neighbours
 * @param farMs the round trip between two sites
 * @param bytesPerS the rate of each node's uplink
 * @param clients the number of concurrent requests of a load
 */
record CapacityScenario(
        Job job,
        List<Integer> siteByNode,
        int groups,
        int nearMs,
        int farMs,
        int bytesPerS,
        int valueBytes,
        int clients) {
    /** The work that the cluster does. */
    enum Job {
        IDLE,
        WRITES,
        READS,
        SNAPSHOT,
        LOG_CATCH_UP,
        MIGRATION
    }

    private static final int BYTES_PER_MBIT = 125_000;

    /** A value is never split, so the manual asks for links that carry one to all followers within about this time. */
    private static final int MAX_VALUE_MS = 400;

    static CapacityScenario generate(RandomGenerator random) {
        RandomConfigPicker picker = new RandomConfigPicker(random, 0);
        Job job = Job.values()[random.nextInt(Job.values().length)];
        int replicas = picker.pickOneOf(3, job == Job.IDLE ? 5 : 3, 5);
        int sites = job == Job.IDLE ? picker.pickOneOf(2, 2, 3) : picker.pickOneOf(1, 1, 2);
        boolean isLoad = job == Job.WRITES || job == Job.READS;
        int bytesPerS =
                BYTES_PER_MBIT * (isLoad ? picker.pickOneOf(1, 2, 4) : picker.pickOneOf(1, 1, 2, 2, 5, 20, 100));
        int maxValueBytes = bytesPerS / 1000 * MAX_VALUE_MS / (replicas - 1);
        int clients = picker.pickOneOf(2, 4, 8);
        int valueBytes = isLoad
                ? maxValueBytes / (job == Job.READS ? clients : 1) / picker.pickOneOf(2, 3)
                : Math.min(maxValueBytes, picker.pickOneOf(500, 2_000, 10_000, 100_000));
        return new CapacityScenario(
                job,
                IntStream.rangeClosed(0, replicas)
                        .mapToObj(node -> random.nextInt(sites))
                        .toList(),
                picker.pickOneOf(1, 2, 3),
                sites == 1 ? 0 : picker.pickOneOf(0, 5, 20),
                sites == 1 ? 0 : picker.pickOneOf(30, 70, 120),
                bytesPerS,
                valueBytes,
                clients);
    }

    int replicas() {
        return siteByNode.size() - 1;
    }

    int roundTripMs(int fromId, int toId) {
        int site = siteByNode.get(fromId - 1);
        return site != siteByNode.get(toId - 1) ? farMs : site == 0 ? nearMs : 0;
    }

    /** Returns a topology with the timing of real nodes, whose logs are compacted only if the job needs a snapshot. */
    Topology topology() {
        Topology.Settings usual = Topology.Settings.DEFAULT;
        Topology.Settings settings = new Topology.Settings(
                usual.heapBytes(),
                job == Job.SNAPSHOT ? 20 : 100_000,
                16 << 20,
                usual.heartbeatMs(),
                usual.electionMs(),
                true);
        List<Integer> memberIds = IntStream.rangeClosed(1, replicas()).boxed().toList();
        return ClusterRunParameters.topology(
                2 * (groups + 1),
                siteByNode.size(),
                settings,
                IntStream.rangeClosed(1, groups)
                        .mapToObj(id -> new Topology.Group(id, "g" + id, memberIds))
                        .toList(),
                false);
    }
}
