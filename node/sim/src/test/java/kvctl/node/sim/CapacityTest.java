package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import java.util.List;
import java.util.SplittableRandom;
import kvctl.node.sim.CapacityScenario.Job;
import kvctl.sim.Simulation;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests copies and leaders on links with a limited rate. Every tenth seed of the cluster simulator adds a random case. */
class CapacityTest {
    private static void run(CapacityScenario scenario) {
        assertThatNoException().isThrownBy(new CapacityChecker(new Simulation(1), scenario)::run);
    }

    private static void runGenerated(long seed) {
        CapacityScenario scenario = CapacityScenario.generate(new SplittableRandom(seed));
        assertThatNoException().isThrownBy(new CapacityChecker(new Simulation(seed), scenario)::run);
    }

    @ParameterizedTest
    @EnumSource
    void A14_noJobDisturbsAClusterWithLinksOfOneMegabit(Job job) {
        run(new CapacityScenario(job, List.of(0, 0, 0, 0), 2, 0, 0, 125_000, 2_000, 4));
    }

    @ParameterizedTest
    @EnumSource(names = {"SNAPSHOT", "LOG_CATCH_UP", "MIGRATION"})
    void A14_copiesOfLargeValuesTakeTurns(Job job) {
        run(new CapacityScenario(job, List.of(0, 0, 0, 0), 3, 0, 0, 250_000, 50_000, 0));
    }

    @ParameterizedTest
    @CsvSource({"1, 32", "3, 30"})
    void A14_heartbeatsDoNotQueueBehindTheEntriesOfManyClients(int groups, int clients) {
        run(new CapacityScenario(Job.WRITES, List.of(0, 0, 0, 0), groups, 0, 0, 250_000, 40_000, clients));
    }

    /** A node of the smaller site seems better than the loaded leader, and the old leader then seems better again. */
    @Test
    void M18_leadershipDoesNotAlternateBetweenTwoSites() {
        assertThat(ClusterSimulationRun.run(860).violation()).isNull();
    }

    /** Balancing hands the load to a node whose links were measured while it was idle. */
    @Test
    @Tag("soak")
    void M18_balancingDoesNotMakeAUselessTakeoverSeemSuccessful() {
        assertThat(ClusterSimulationRun.run(1_201_400).violation()).isNull();
    }

    /** The probes queue on the narrow uplinks, which adds 50 ms to every round trip and makes the sites seem similar. */
    @Test
    void M18_balancingAvoidsADistantSiteBehindNarrowUplinks() {
        assertThat(ClusterSimulationRun.run(960090).violation()).isNull();
    }

    /** The leader's distant links are almost slow, and the pieces of the copy queue on the uplink that they share. */
    @Test
    void M18_copyDoesNotMoveALeaderBetweenTwoSites() {
        assertThat(ClusterSimulationRun.run(910320).violation()).isNull();
    }

    /** The windows of the distant followers are still small, while the leader's site commits and compacts the log. */
    @Test
    void A14_followerThatWaitsForItsWindowNeedsNoSnapshot() {
        assertThat(ClusterSimulationRun.run(911030).violation()).isNull();
    }

    /** A distant follower has as many small messages in flight as Raft allows. */
    @Test
    void A14_followerWithManyMessagesInFlightNeedsNoSnapshot() {
        assertThat(ClusterSimulationRun.run(1_401_480).violation()).isNull();
    }

    /** In the last case, the follower is so far from all its peers that it counts as slow. */
    @ParameterizedTest
    @ValueSource(longs = {509, 2216, 2464, 702})
    @Tag("soak")
    void A14_distantFollowerNeedsNoSnapshotAfterManySmallWrites(long seed) {
        runGenerated(seed);
    }

    /** The leader's neighbour still sends a copy, which hides that it is far from the other site's candidate. */
    @Test
    void M18_copyOfAFollowerDoesNotMoveALeaderBetweenTwoSites() {
        runGenerated(417);
    }

    /** One sample without a gap makes a link seem wide, and each later chunk is much smaller than such a link allows. */
    @Test
    void A14_chunksForFourFollowersCauseNoElection() {
        runGenerated(591);
    }

    /** A leader moves while the data is written, so snapshots for the distant followers precede the measured copy. */
    @Test
    @Tag("ci")
    void earlierSnapshotsDoNotCountTowardsACopy() {
        runGenerated(380);
    }

    /** New small entries arrive faster than the old large ones are copied, so the lag grows although the copy gains. */
    @Test
    void M18_copyOfLargeEntriesDoesNotCountAsStalled() {
        CapacityChecker checker = new CapacityChecker(
                new Simulation(2),
                new CapacityScenario(Job.LOG_CATCH_UP, List.of(0, 0, 1, 0), 3, 0, 120, 125_000, 10_000, 2));
        checker.run();
        assertThat(checker.decisions()).noneMatch(decision -> decision.contains("makes no progress"));
    }
}
