package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import kvctl.TestSet;
import kvctl.protocol.Placement;
import kvctl.sim.Fault;
import kvctl.sim.FaultSchedule;
import kvctl.sim.SeedRange;
import kvctl.sim.SeedResult;
import kvctl.sim.SeedResults;
import kvctl.storage.common.CodeProbe;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs many seeds of the whole-cluster simulation, in which groups join and leave and shards migrate under client load
 * and every kind of fault. See {@link SeedRange#fromProperties} for how to select other seeds. Running a single seed prints its
 * trace.
 */
class ClusterSeedsTest {
    /** The default number of seeds, which together reach every {@link CodeProbe}. */
    private static final int SEEDS = 120;

    /** The number of seeds with zones that together inject every {@link LastingFault}. */
    private static final int ZONE_SEEDS = 50;

    @Test
    void G15_shardsMigrateUnderFaultsWithoutLosingOrDuplicatingWrites() {
        SeedRange range = SeedRange.fromProperties(System.getProperties(), TestSet.IS_SHORT ? SEEDS / 4 : SEEDS);
        if (range.count() == 1) {
            SeedResult outcome = ClusterSimulationRun.runWithTrace(
                    ClusterSimulationRun.RunOptions.of(range.first(), ClusterSize.RANDOM), 20_000);
            System.out.println(outcome.formatReport());
            assertThat(outcome.violation()).isNull();
            return;
        }
        long startNs = System.nanoTime();
        FaultCoverage coverage = new FaultCoverage();
        List<SeedResult> outcomes = range.seeds()
                .mapToObj(seed -> ClusterSimulationRun.run(
                        ClusterSimulationRun.RunOptions.of(seed, ClusterSize.RANDOM), coverage))
                .toList();
        System.out.println(
                "cluster simulator: " + SeedResults.formatSummary(outcomes, (System.nanoTime() - startNs) / 1e6));
        assertThat(SeedResults.formatFailures(outcomes)).isEmpty();
        if (range.count() >= SEEDS) {
            assertAllOperationsAndFaultsCovered(coverage);
            assertThat(coverage.survivedFaults())
                    .as("faults of a minority that a liveness phase has survived")
                    .containsAll(FaultyMinority.KINDS)
                    .contains((Object[]) FaultyMinority.Condition.values());
            assertThat(CodeProbe.values())
                    .filteredOn(branch -> coverage.countRunsThatReached(branch) == 0)
                    .as("rare branches that no seed has reached")
                    .isEmpty();
        }
    }

    /** Searches other seeds in every run, in all combinations of the modes. A failure prints how to replay its seed. */
    @ParameterizedTest(name = "ring: {0}, zones: {1}")
    @CsvSource({"false, false, 150", "false, true, 75", "true, false, 50", "true, true, 25"})
    @Tag("soak")
    void newSeedsSatisfyAllProperties(boolean isRing, boolean hasZones, int seedCount) {
        ClusterSize size =
                new ClusterSize(0, 0, isRing ? new Placement(Placement.DEFAULT_VNODES) : Placement.BALANCED, hasZones);
        List<SeedResult> outcomes = SeedRange.fromClock(seedCount)
                .seeds()
                .mapToObj(seed -> ClusterSimulationRun.RunOptions.of(seed, size).withTxnWorkload(seed % 5 == 0))
                .map(options -> ClusterSimulationRun.run(options, new FaultCoverage()))
                .toList();
        assertThat(SeedResults.formatFailures(outcomes)).isEmpty();
    }

    @Test
    @Tag("ci")
    void shardsMigrateUnderFaultsOnRing() {
        ClusterSize ring = new ClusterSize(0, 0, new Placement(Placement.DEFAULT_VNODES), false);
        List<SeedResult> outcomes = LongStream.rangeClosed(1, 15)
                .mapToObj(seed ->
                        ClusterSimulationRun.run(ClusterSimulationRun.RunOptions.of(seed, ring), new FaultCoverage()))
                .toList();
        assertThat(SeedResults.formatFailures(outcomes)).isEmpty();
        assertThat(outcomes.get(0).formatReport()).contains("kvctl simulate --trace --placement ring --seed 1");
        assertThat(outcomes.get(0).traceHash())
                .isNotEqualTo(ClusterSimulationRun.run(1).traceHash());
    }

    @Test
    void M13_M14_automaticPlacementDoesNoHarmAndSettles() {
        ClusterSize zones = new ClusterSize(0, 0, Placement.BALANCED, true);
        FaultCoverage coverage = new FaultCoverage();
        int seedCount = TestSet.IS_SOAK ? SEEDS : 12;
        List<SeedResult> outcomes = SeedRange.fromProperties(System.getProperties(), seedCount)
                .seeds()
                .mapToObj(seed -> ClusterSimulationRun.run(ClusterSimulationRun.RunOptions.of(seed, zones), coverage))
                .toList();
        assertThat(SeedResults.formatFailures(outcomes)).isEmpty();
        assertThat(outcomes.get(0).formatReport()).contains("kvctl simulate --trace --zones --seed");
        if (outcomes.size() >= ZONE_SEEDS) {
            assertThat(coverage.lastingFaults())
                    .contains((Object[]) LastingFault.Kind.values())
                    .contains((Object[]) LastingFault.Onset.values());
        }
    }

    @Test
    @Tag("ci")
    void clusterIsCorrectWithTheTimerResolutionOfWindows() {
        SeedRange range = TestSet.IS_SOAK ? SeedRange.fromClock(30) : new SeedRange(1, 10);
        List<SeedResult> outcomes = range.seeds()
                .mapToObj(seed -> ClusterSimulationRun.runWithClockResolution(seed, 15_625))
                .toList();
        assertThat(SeedResults.formatFailures(outcomes)).isEmpty();
        assertThat(outcomes.get(0).traceHash())
                .isNotEqualTo(ClusterSimulationRun.run(range.first()).traceHash());
    }

    /** In this seed, the map gives a group of one more members just before a rollback is aimed at its only voter. */
    @Test
    @Tag("ci")
    void onlyCopyOfAGroupIsNotRolledBack() {
        assertThat(ClusterSimulationRun.run(1_798_956_008_344L).violation()).isNull();
    }

    /** In this seed, a client's only direct connection is to another node than the slow one that forwards for it. */
    @Test
    @Tag("ci")
    void A13_clientLeavesASlowForwarderToWhichItHasNoConnectionOfItsOwn() {
        assertThat(ClusterSimulationRun.run(960_064).violation()).isNull();
    }

    /** In this seed, a follower asks for a handover whenever a recurring cut leaves its group without a majority. */
    @Test
    @Tag("ci")
    void takeoverRequestThatCannotTakeEffectIsNoAction() {
        assertZoneSeedPasses(1_110_786);
    }

    /** In this seed, a round trip between a leader and a follower takes longer than a whole measurement. */
    @Test
    @Tag("ci")
    void M17_followerKeepsMeasuringWhileRepliesAreVeryLate() {
        assertZoneSeedPasses(1_310_135);
    }

    /** In this seed, full logs refuse a migration's chunks until a snapshot has reached a follower. */
    @Test
    @Tag("ci")
    void A14_refusedChunkDoesNotHoldUpASnapshot() {
        assertThat(ClusterSimulationRun.run(1_401_843).violation()).isNull();
    }

    /** In this seed, the rounds that confirm normal speed begin in time, but end after the promised time. */
    @Test
    @Tag("ci")
    void livenessDoesNotCountTheTimeOfItsConfirmation() {
        assertThat(ClusterSimulationRun.run(1_401_290).violation()).isNull();
    }

    /** In this seed, the target of a migration has a leader whose clock runs at about 1 % of its speed. */
    @Test
    @Tag("ci")
    void livenessAllowsForAMigrationThatWaitsForASlowClock() {
        assertThat(ClusterSimulationRun.run(1_400_941).violation()).isNull();
    }

    private static void assertZoneSeedPasses(long seed) {
        ClusterSize zones = new ClusterSize(0, 0, Placement.BALANCED, true);
        SeedResult result =
                ClusterSimulationRun.run(ClusterSimulationRun.RunOptions.of(seed, zones), new FaultCoverage());
        assertThat(result.violation()).isNull();
    }

    /** In this seed, a leader with lossy links is exempt from takeovers for seconds, because it has sent a copy. */
    @Test
    @Tag("ci")
    void livenessAllowsForALeaderWhoseCopyFillsALink() {
        assertThat(ClusterSimulationRun.run(1_799_030_786_678L).violation()).isNull();
    }

    /** In this seed, a second node crashes between the decision to replace a replica and its commit. */
    @Test
    @Tag("ci")
    void replacementIsNotJudgedByAFaultThatFollowsTheDecision() {
        ClusterSimulationRun.RunOptions options = ClusterSimulationRun.RunOptions.of(
                        1_799_030_786_740L, ClusterSize.RANDOM)
                .withTxnWorkload(true);
        assertThat(ClusterSimulationRun.run(options, new FaultCoverage()).violation())
                .isNull();
    }

    /** In this seed, the only node that reaches both others keeps crashing. */
    @Test
    @Tag("ci")
    void M18_nodeWithRecurringOutagesDoesNotTakeOverFromALeaderWithABrokenLink() {
        assertThat(ClusterSimulationRun.run(910_662).violation()).isNull();
    }

    /** In this seed, the link from a new replica to its leader is delayed before the snapshot has arrived. */
    @Test
    @Tag("ci")
    void M17_leaderThatIsSlowForANewReplicaIsReplaced() {
        assertThat(runWithZones(920_093).violation()).isNull();
    }

    /** In this seed, a starved leader has a clogged link to a node outside its group. */
    @Test
    @Tag("ci")
    void livenessRecognizesAStarvedLeaderWhileItIsPaused() {
        assertThat(runWithZones(920_557).violation()).isNull();
    }

    /** In this seed, two of a group's three voters are faulty, and the third still has the previous membership. */
    @Test
    @Tag("ci")
    void livenessRequiresAHealthyMajorityOfTheNewestVoters() {
        assertThat(runWithZones(920_200).violation()).isNull();
    }

    /** In this seed, a departed group cannot commit its last entries, because its only other replica is full. */
    @Test
    @Tag("ci")
    void A1_groupThatCannotCommitDoesNotBlockTheLargeEntriesOfOthers() {
        assertThat(ClusterSimulationRun.run(1_100_931).violation()).isNull();
    }

    /** In this seed, a takeover follows shortly after the end of the packet loss that has caused it. */
    @Test
    @Tag("ci")
    void takeoverIsNotJudgedWhileItsMeasurementsIncludeAnEarlierFault() {
        assertThat(runWithZones(1_200_684).violation()).isNull();
    }

    /** In this seed, a node with a slow disk gets a leadership soon after it has restarted with most of its peers. */
    @Test
    @Tag("ci")
    void restartedNodeIsNotExpectedToKnowAtOnceThatItIsSlow() {
        assertThat(runWithZones(1_200_805).violation()).isNull();
    }

    private static SeedResult runWithZones(long seed) {
        ClusterSize zones = new ClusterSize(0, 0, Placement.BALANCED, true);
        return ClusterSimulationRun.run(ClusterSimulationRun.RunOptions.of(seed, zones), new FaultCoverage());
    }

    @Test
    void sameSeedProducesSameRun() {
        for (long seed = 5_000; seed < 5_005; seed++) {
            SeedResult first = ClusterSimulationRun.run(seed);
            SeedResult replay =
                    ClusterSimulationRun.runWithTrace(ClusterSimulationRun.RunOptions.of(seed, ClusterSize.RANDOM), 10);
            assertThat(replay.traceHash()).as("trace of seed %d", seed).isEqualTo(first.traceHash());
            assertThat(replay.events()).isEqualTo(first.events());
            assertThat(replay.counters()).isEqualTo(first.counters());
        }
    }

    @Test
    void differentSeedsProduceDifferentRuns() {
        assertThat(LongStream.range(6_000, 6_005)
                        .map(seed -> ClusterSimulationRun.run(seed).traceHash())
                        .distinct())
                .hasSize(5);
    }

    /** Covers the extremes of the allowed cluster sizes and a typical size. */
    @Test
    void requestedClusterSizeIsUsedAndAppearsInReplayCommand() {
        for (ClusterSize size :
                List.of(new ClusterSize(5, 4), new ClusterSize(3, 8), new ClusterSize(9, 1), new ClusterSize(9, 8))) {
            SeedResult outcome =
                    ClusterSimulationRun.run(ClusterSimulationRun.RunOptions.of(17, size), new FaultCoverage());
            assertThat(outcome.violation()).as("%s", size).isNull();
            ClusterRunParameters swarm = (ClusterRunParameters) outcome.options();
            assertThat(swarm.nodes()).isEqualTo(size.nodes());
            assertThat(swarm.groups()).isEqualTo(size.groups());
            assertThat(outcome.formatReport())
                    .contains("kvctl simulate --trace --nodes " + size.nodes() + " --groups " + size.groups()
                            + " --seed 17");
        }
        ClusterRunParameters randomSize =
                (ClusterRunParameters) ClusterSimulationRun.run(17).options();
        ClusterRunParameters fixedGroups = (ClusterRunParameters) ClusterSimulationRun.run(
                        ClusterSimulationRun.RunOptions.of(17, new ClusterSize(0, 4)), new FaultCoverage())
                .options();
        assertThat(fixedGroups.nodes()).isEqualTo(randomSize.nodes());
        assertThat(fixedGroups.load()).isEqualTo(randomSize.load());
        assertThat(ClusterSimulationRun.run(17).formatReport()).contains("kvctl simulate --trace --seed 17");
    }

    /**
     * Replaying the full fault schedule must reproduce the run exactly, so that a shrunk schedule contains only faults
     * of the original run.
     */
    @Test
    @Tag("ci")
    void replayingFullFaultScheduleReproducesRun() {
        for (long seed = 5_000; seed < 5_005; seed++) {
            ClusterSimulationRun.RunOptions options = ClusterSimulationRun.RunOptions.of(seed, ClusterSize.RANDOM);
            List<FaultSchedule.InjectedFault> rows =
                    ClusterSimulationRun.recordFaultSchedule(options).injectedFaults();
            assertThat(rows)
                    .extracting(FaultSchedule.InjectedFault::number)
                    .containsExactlyElementsOf(
                            IntStream.rangeClosed(1, rows.size()).boxed().toList());
            assertThat(rows).isSortedAccordingTo(Comparator.comparingLong(FaultSchedule.InjectedFault::atUs));
            List<Integer> all =
                    rows.stream().map(FaultSchedule.InjectedFault::number).toList();
            SeedResult first = ClusterSimulationRun.run(options, new FaultCoverage());
            SeedResult replay = ClusterSimulationRun.run(options.withOnlyFaults(all), new FaultCoverage());
            assertThat(replay.traceHash()).as("trace of seed %d", seed).isEqualTo(first.traceHash());
            assertThat(replay.counters().subList(0, 4))
                    .isEqualTo(first.counters().subList(0, 4));
        }
    }

    @Test
    void omittedFaultIsNotInjected() {
        ClusterSimulationRun.RunOptions options = LongStream.rangeClosed(1, SEEDS)
                .mapToObj(seed -> ClusterSimulationRun.RunOptions.of(seed, ClusterSize.RANDOM))
                .filter(each -> ClusterSimulationRun.recordFaultSchedule(each).injectedFaults().stream()
                        .anyMatch(row -> row.kind() == Fault.Kind.KILL))
                .findFirst()
                .orElseThrow();
        SeedResult withoutFaults = ClusterSimulationRun.runWithTrace(options.withOnlyFaults(List.of()), 20_000);
        assertThat(withoutFaults.violation()).isNull();
        assertThat(withoutFaults.trace())
                .doesNotContain("fault ")
                .doesNotContain("crash")
                .doesNotContain("lost: ");
        assertThat(withoutFaults.formatReport())
                .contains("kvctl simulate --trace --only none --seed " + options.seed());
        FaultSchedule.InjectedFault kill = ClusterSimulationRun.recordFaultSchedule(options).injectedFaults().stream()
                .filter(row -> row.kind() == Fault.Kind.KILL)
                .findFirst()
                .orElseThrow();
        SeedResult withOneFault =
                ClusterSimulationRun.runWithTrace(options.withOnlyFaults(List.of(kill.number())), 20_000);
        assertThat(withOneFault.violation()).isNull();
        assertThat(withOneFault.trace().lines().filter(line -> line.contains(" crash")))
                .hasSize(1);
        assertThat(withOneFault.trace()).contains("fault " + kill.number() + ": " + kill.description());
        assertThat(withOneFault.counters().get(4)).hasToString("1 faults");
    }

    /**
     * Asserts that every operation and every fault kind was counted, which shows that all of them report to the
     * coverage tracker.
     */
    private static void assertAllOperationsAndFaultsCovered(FaultCoverage coverage) {
        for (FaultCoverage.Operation operation : FaultCoverage.Operation.values()) {
            assertThat(FaultCoverage.FAULT_KINDS.stream()
                            .mapToLong(fault -> coverage.countRunsWithOverlap(operation, fault)))
                    .as("%s", operation)
                    .anyMatch(runs -> runs > 0);
        }
        for (Fault.Kind fault : FaultCoverage.FAULT_KINDS) {
            assertThat(coverage.countRunsWithOverlap(FaultCoverage.Operation.APPEND, fault))
                    .as("%s", fault)
                    .isBetween(1L, coverage.runCount() - 1L);
        }
        assertThat(coverage.coveredPairCount())
                .isBetween(FaultCoverage.totalPairCount() / 2, FaultCoverage.totalPairCount());
    }

    @Test
    void runWithoutFaultsHasNoFaultCoverage() {
        FaultCoverage coverage = new FaultCoverage();
        ClusterSimulationRun.run(
                ClusterSimulationRun.RunOptions.of(1, ClusterSize.RANDOM).withOnlyFaults(List.of()), coverage);
        assertThat(coverage.runCount()).isEqualTo(1);
        assertThat(coverage.coveredPairCount()).isZero();
    }
}
