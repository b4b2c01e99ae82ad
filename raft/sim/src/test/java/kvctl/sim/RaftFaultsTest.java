package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import kvctl.raft.CompletionCallback;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests how a single Raft group copes with crashes, network faults, slow disks, clock errors and overload, with
 * recovery time limits expressed in election timeouts. {@link InvariantChecker} checks the safety properties after
 * every event, for example that no acknowledged write is lost and no read is stale. {@link ConnectivityTest} covers
 * more faults.
 */
class RaftFaultsTest {
    private static final int ELECTION_TIMEOUT_MS = 600;
    private static final int COMMAND_BYTES = 8;

    private static SimCluster startFiveNodeCluster(long seed) {
        SimCluster cluster = SimCluster.createAndStart(seed, 5);
        cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
        cluster.commitCommand(COMMAND_BYTES, 5, 5_000);
        return cluster;
    }

    private static long highestTerm(SimCluster cluster) {
        return cluster.nodes().stream()
                .filter(SimNode::isUp)
                .mapToLong(node -> node.status(SimCluster.GROUP).currentTerm())
                .max()
                .orElse(0);
    }

    /** Returns the leader followed by the next {@code others} node ids, wrapping around. */
    private static List<Integer> pickLeaderAndFollowers(SimCluster cluster, int others) {
        List<Integer> nodes = new ArrayList<>(List.of(cluster.leader()));
        while (nodes.size() <= others) {
            nodes.add(nodes.get(nodes.size() - 1) % cluster.nodeIds().size() + 1);
        }
        return nodes;
    }

    private static List<Integer> nodesExcept(SimCluster cluster, List<Integer> excluded) {
        return cluster.nodeIds().stream().filter(id -> !excluded.contains(id)).toList();
    }

    private static long measureVirtualMs(SimCluster cluster, Runnable action) {
        long startUs = cluster.simulation().nowUs();
        action.run();
        return (cluster.simulation().nowUs() - startUs) / 1_000;
    }

    // --- crashes and power cuts ---

    @ForEachSeed
    void D2_groupRecoversFromCrashesWithinTwoElectionTimeouts(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        for (int killed : new int[] {1, 2, 5, 1, 2, 5}) {
            List<Integer> victims = pickLeaderAndFollowers(cluster, killed - 1);
            cluster.propose(victims.get(0), COMMAND_BYTES);
            victims.forEach(cluster::crash);
            if (killed == 5) {
                cluster.runFor(100);
                cluster.startAll();
            }
            cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
            cluster.startAll();
            cluster.commitCommand(COMMAND_BYTES, 5, 2 * ELECTION_TIMEOUT_MS);
        }
        cluster.awaitConvergence(2 * ELECTION_TIMEOUT_MS);
    }

    /**
     * On a power cut, the disk keeps an arbitrary prefix of the unsynced writes, and the in-flight write may be torn.
     */
    @ForEachSeed
    void D2_powerCutAtAnyTimeLosesNoAcknowledgedWrite(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        RandomGenerator random = cluster.simulation().newRandom("power");
        for (int round = 0; round < 20; round++) {
            int leader = cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
            for (int i = 0; i < 10; i++) {
                cluster.propose(leader, 100);
                cluster.simulation().runFor(random.nextInt(400));
            }
            if (round % 2 == 0) {
                cluster.nodeIds().forEach(cluster::crash);
                cluster.startAll();
            } else {
                cluster.crash(leader);
                cluster.start(leader);
            }
            cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
        }
        cluster.awaitConvergence(5_000);
    }

    /**
     * A single-member group has no other copy of its data, so every write must be on disk before it is acknowledged.
     */
    @ForEachSeed
    void R7_singleMemberGroupAcknowledgesOnlyDurableWrites(long seed) {
        SimCluster cluster = SimCluster.createAndStart(seed, 1);
        RandomGenerator random = cluster.simulation().newRandom("power");
        cluster.node(1).disk().setLatency(1_000, 2_000);
        int succeeded = 0;
        for (int round = 0; round < 30; round++) {
            cluster.awaitLeader(2 * ELECTION_TIMEOUT_MS);
            List<SimCluster.Proposal> proposals = new ArrayList<>();
            for (int i = 0; i < 5; i++) {
                proposals.add(cluster.propose(1, COMMAND_BYTES));
                cluster.simulation().runFor(random.nextInt(3_000));
            }
            succeeded += (int)
                    proposals.stream().filter(SimCluster.Proposal::isApplied).count();
            cluster.crash(1);
            cluster.start(1);
        }
        cluster.awaitLeader(2 * ELECTION_TIMEOUT_MS);
        cluster.commitCommand(COMMAND_BYTES, 1, ELECTION_TIMEOUT_MS);
        assertThat(succeeded).isBetween(20, 149);
        assertThat(cluster.node(1).disk().appliedState(SimCluster.GROUP).commands())
                .isGreaterThan(succeeded);
    }

    // --- slow disks, pauses and clocks ---

    /**
     * With 50 times the normal disk latency, a slow follower does not delay commits, and a slow leader delays them only
     * by its own writes. Neither causes an election.
     */
    @ForEachSeed
    void A11_slowDiskDoesNotDelayOtherNodes(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        int leader = cluster.leader();
        long term = highestTerm(cluster);
        long baselineMs = measureVirtualMs(cluster, () -> commitCommands(cluster, 50));
        for (int slow : pickLeaderAndFollowers(cluster, 2).subList(1, 3)) {
            cluster.node(slow).disk().setLatency(5_000, 15_000);
        }
        assertThat(measureVirtualMs(cluster, () -> commitCommands(cluster, 50)))
                .as("time with two slow followers; the baseline is %d ms", baselineMs)
                .isLessThan(baselineMs * 3 / 2);
        cluster.nodes().forEach(node -> node.disk().setLatency(100, 300));
        cluster.node(leader).disk().setLatency(5_000, 15_000);
        assertThat(measureVirtualMs(cluster, () -> commitCommands(cluster, 50)))
                .as("a leader waits for its disk in each event-loop iteration")
                .isLessThan(50 * 4 * 20);
        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(highestTerm(cluster)).isEqualTo(term);
        cluster.node(leader).disk().setLatency(100, 300);
        cluster.awaitConvergence(5_000);
    }

    private static void commitCommands(SimCluster cluster, int times) {
        for (int i = 0; i < times; i++) {
            cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
        }
    }

    /**
     * Pauses the leader, a follower or all nodes, as SIGSTOP would, for half an election timeout and for 2 and 20
     * election timeouts.
     */
    @ForEachSeed
    void A8_C3_C9_pausedNodesServeNoStaleReadsAndGroupRecovers(long seed) {
        for (int scenario = 0; scenario < 3; scenario++) {
            SimCluster cluster = startFiveNodeCluster(seed);
            for (int durationMs :
                    new int[] {ELECTION_TIMEOUT_MS / 2, 2 * ELECTION_TIMEOUT_MS, 20 * ELECTION_TIMEOUT_MS}) {
                long term = highestTerm(cluster);
                int leader = cluster.leader();
                List<Integer> stopped =
                        scenario == 2 ? cluster.nodeIds() : List.of(scenario == 0 ? leader : leader % 5 + 1);
                cluster.read(leader, SimCluster.ReadMode.READ_INDEX, () -> {});
                // Lets the read start, and some heartbeat replies arrive, before the pause.
                cluster.simulation().runFor(300);
                stopped.forEach(nodeId -> cluster.node(nodeId).pause());
                cluster.read(leader, SimCluster.ReadMode.READ_INDEX, () -> {});
                cluster.propose(leader, COMMAND_BYTES);
                if (scenario == 0 && durationMs > ELECTION_TIMEOUT_MS) {
                    cluster.commitCommand(COMMAND_BYTES, 4, 2 * ELECTION_TIMEOUT_MS);
                }
                cluster.runFor(durationMs);
                stopped.forEach(id -> cluster.read(id, SimCluster.ReadMode.READ_INDEX, () -> {}));
                stopped.forEach(nodeId -> cluster.node(nodeId).resume());
                cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
                cluster.commitCommand(COMMAND_BYTES, 5, 2 * ELECTION_TIMEOUT_MS);
                assertThat(highestTerm(cluster) - term).as("terms").isLessThanOrEqualTo(2);
            }
            cluster.awaitConvergence(2 * ELECTION_TIMEOUT_MS);
        }
    }

    /** Every node's clock has a different offset and a different rate, from half to twice the normal speed. */
    @ForEachSeed
    void C8_clockDriftAndOffsetViolateNoProperty(long seed) {
        SimCluster cluster = new SimCluster(new Simulation(seed), SimCluster.ClusterOptions.defaultsForNodeCount(5));
        double[] rates = {0.5, 0.75, 1, 1.5, 2};
        for (int nodeId : cluster.nodeIds()) {
            cluster.node(nodeId).setClock(rates[(nodeId + (int) seed) % 5], 3_600_000L * nodeId);
        }
        cluster.startAll();
        cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
        for (int round = 0; round < 10; round++) {
            commitCommands(cluster, 10);
            int leader = cluster.leader();
            cluster.read(leader, SimCluster.ReadMode.READ_INDEX, () -> {});
            if (round % 3 == 2) {
                cluster.crash(leader);
                cluster.start(leader);
                cluster.awaitLeader(4 * ELECTION_TIMEOUT_MS);
            }
        }
        cluster.awaitConvergence(2 * ELECTION_TIMEOUT_MS);
    }

    /**
     * A node's clock jumps ahead by an hour. A leader then steps down and a new election follows, whereas a follower
     * requests votes and is rejected.
     */
    @ForEachSeed
    void C8_forwardClockJumpOnlyCausesElections(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        for (int round = 1; round <= 4; round++) {
            int jumping = round % 2 == 0 ? cluster.leader() : cluster.leader() % 5 + 1;
            long term = highestTerm(cluster);
            cluster.node(jumping).setClock(1, 3_600_000L * round);
            cluster.read(cluster.leader(), SimCluster.ReadMode.READ_INDEX, () -> {});
            cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
            cluster.commitCommand(COMMAND_BYTES, 5, 2 * ELECTION_TIMEOUT_MS);
            assertThat(highestTerm(cluster) - term).as("terms").isLessThanOrEqualTo(4);
        }
        cluster.awaitConvergence(2 * ELECTION_TIMEOUT_MS);
    }

    /**
     * Simulates a suspended machine: both the process and its clock stop, so the node cannot tell that any time has
     * passed.
     */
    @ForEachSeed
    void A8_suspendedNodeWithStoppedClockServesNoStaleReads(long seed) {
        int durationMs = 30_000;
        for (boolean all : new boolean[] {false, true}) {
            SimCluster cluster = startFiveNodeCluster(seed);
            int oldLeader = cluster.leader();
            long term = highestTerm(cluster);
            List<Integer> suspended = all ? cluster.nodeIds() : List.of(oldLeader);
            suspended.forEach(nodeId -> cluster.node(nodeId).pause());
            if (!all) {
                cluster.commitCommand(COMMAND_BYTES, 4, 2 * ELECTION_TIMEOUT_MS);
            }
            cluster.runFor(durationMs);
            suspended.forEach(id -> cluster.node(id).setClock(1, -durationMs));
            cluster.read(oldLeader, SimCluster.ReadMode.READ_INDEX, () -> {});
            cluster.propose(oldLeader, COMMAND_BYTES);
            suspended.forEach(nodeId -> cluster.node(nodeId).resume());
            cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
            cluster.commitCommand(COMMAND_BYTES, 5, 2 * ELECTION_TIMEOUT_MS);
            assertThat(highestTerm(cluster) - term).as("terms").isLessThanOrEqualTo(2);
            cluster.awaitConvergence(2 * ELECTION_TIMEOUT_MS);
        }
    }

    // --- network faults ---

    /**
     * During a partition, the minority serves no reads or writes and the majority resumes within the time limit. All
     * nodes catch up after the partition heals.
     */
    @ForEachSeed
    void R10_C2_onlyMajoritySideOfPartitionServesRequests(long seed) {
        for (int followersWithLeader : new int[] {0, 1, 2}) {
            SimCluster cluster = startFiveNodeCluster(seed);
            int leader = cluster.leader();
            List<Integer> one = pickLeaderAndFollowers(cluster, followersWithLeader);
            List<Integer> other = nodesExcept(cluster, one);
            boolean leaderIsInMinority = one.size() < other.size();
            List<Integer> minority = leaderIsInMinority ? one : other;
            cluster.network().partition(List.of(one, other));
            boolean[] served = {false};
            List<SimCluster.Proposal> lost = new ArrayList<>();
            for (int nodeId : minority) {
                lost.add(cluster.propose(nodeId, COMMAND_BYTES));
                cluster.read(nodeId, SimCluster.ReadMode.READ_INDEX, () -> served[0] = true);
            }
            List<Integer> majority = leaderIsInMinority ? other : one;
            cluster.commitCommand(() -> findLeaderAmong(cluster, majority), COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
            cluster.runFor(4 * ELECTION_TIMEOUT_MS);
            assertThat(lost).noneMatch(SimCluster.Proposal::isApplied);
            assertThat(served[0]).isFalse();
            assertThat(findLeaderAmong(cluster, minority))
                    .as("n%d and %s", leader, minority)
                    .isZero();
            cluster.network().healAll();
            cluster.commitCommand(COMMAND_BYTES, 5, 2 * ELECTION_TIMEOUT_MS);
        }
    }

    private static int findLeaderAmong(SimCluster cluster, List<Integer> nodes) {
        return nodes.stream()
                .filter(id -> cluster.node(id).status(SimCluster.GROUP).role() == RaftStatus.Role.LEADER)
                .findFirst()
                .orElse(0);
    }

    /** A follower that can receive but not send keeps following the leader, and the group does not need its replies. */
    @ForEachSeed
    void R10_followerThatCannotSendDoesNotDisruptGroup(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        int leader = cluster.leader();
        int follower = leader % 5 + 1;
        cluster.nodeIds().forEach(other -> cluster.network().cutLink(follower, other));
        long term = highestTerm(cluster);
        cluster.runFor(60_000);
        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(highestTerm(cluster)).isEqualTo(term);
        cluster.commitCommand(COMMAND_BYTES, 4, 2 * ELECTION_TIMEOUT_MS);
        cluster.network().healAll();
        cluster.commitCommand(COMMAND_BYTES, 5, 2 * ELECTION_TIMEOUT_MS);
    }

    /**
     * The nodes form a ring, S1-S2-S3-S4-S5-S1, in which every node reaches a majority but no two nodes reach the same
     * one.
     */
    @ForEachSeed
    void R12_ringTopologyElectsOneStableLeader(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        cluster.network().partition(List.of(List.of(1, 2), List.of(2, 3), List.of(3, 4), List.of(4, 5), List.of(5, 1)));
        cluster.awaitLeader(20 * ELECTION_TIMEOUT_MS);
        cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
        cluster.runFor(10 * ELECTION_TIMEOUT_MS);
        long term = highestTerm(cluster);
        cluster.runFor(60_000);
        assertThat(highestTerm(cluster) - term).as("new terms in one minute").isLessThanOrEqualTo(2);
        cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
        cluster.network().healAll();
        cluster.commitCommand(COMMAND_BYTES, 5, 2 * ELECTION_TIMEOUT_MS);
    }

    /**
     * One link is repeatedly cut for between a fifth of an election timeout and two election timeouts, for half a
     * minute, while a client writes continuously.
     */
    @ForEachSeed
    @Tag("ci")
    void R10_flappingLinkKeepsAtLeastHalfOfThroughput(long seed) {
        long healthy = countWritesInHalfAMinute(startFiveNodeCluster(seed), false);
        long flapping = countWritesInHalfAMinute(startFiveNodeCluster(seed), true);
        assertThat(flapping)
                .as("compared with %d on a healthy network", healthy)
                .isGreaterThan(healthy / 2);
    }

    private static long countWritesInHalfAMinute(SimCluster cluster, boolean flaps) {
        int one = cluster.leader();
        int two = one % 5 + 1;
        long before = cluster.invariantChecker().clientResultChecker().successfulProposalCount();
        for (int i = 0; i < 50; i++) {
            if (flaps) {
                cluster.network().cutLink(i % 2 == 0 ? one : two, i % 2 == 0 ? two : one);
            }
            int durationMs = ELECTION_TIMEOUT_MS / 5 + i % 10 * ELECTION_TIMEOUT_MS / 5;
            for (int ms = 0; ms < durationMs; ms += 10) {
                if (cluster.leader() != 0) {
                    cluster.propose(cluster.leader(), COMMAND_BYTES);
                }
                cluster.runFor(10);
            }
            cluster.network().healAll();
        }
        return cluster.invariantChecker().clientResultChecker().successfulProposalCount() - before;
    }

    /**
     * The network drops 30% of the messages, duplicates half of them, delivers them in any order, delays some by up to
     * two seconds, and replays old ones.
     */
    @ForEachSeed
    void A5_R4_groupProgressesDespiteLostDuplicatedAndReorderedMessages(long seed) {
        SimCluster cluster = startFiveNodeCluster(seed);
        cluster.network().setFaults(new LinkFaults(200, 3_000, 0.3, 0.5, 1, 0.1, 0.3));
        for (int second = 0; second < 30; second += 5) {
            long before = cluster.invariantChecker().clientResultChecker().successfulProposalCount();
            for (int ms = 0; ms < 5_000; ms += 25) {
                if (cluster.leader() != 0) {
                    cluster.propose(cluster.leader(), COMMAND_BYTES);
                    cluster.read(cluster.leader(), SimCluster.ReadMode.READ_INDEX, () -> {});
                }
                cluster.runFor(25);
            }
            assertThat(cluster.invariantChecker().clientResultChecker().successfulProposalCount() - before)
                    .as("successful proposals in the 5 s after second %d: %s", second, cluster)
                    .isPositive();
        }
        cluster.network().setFaults(LinkFaults.NONE);
        cluster.awaitConvergence(10 * ELECTION_TIMEOUT_MS);
    }

    // --- tests under load ---

    /**
     * A follower that reads no messages for a minute does not make the leader's log exceed its size limit, and does not
     * slow down the other nodes.
     */
    @ForEachSeed
    void A1_A2_stalledFollowerNeitherSlowsGroupNorGrowsLeaderLog(long seed) {
        int limit = 20_000;
        RaftConfig.Limits limits = RaftConfig.Limits.DEFAULT.withSnapshotThresholds(10_000, limit, 20);
        SimCluster cluster = new SimCluster(
                        new Simulation(seed),
                        SimCluster.ClusterOptions.defaultsForNodeCount(3).withLimits(limits))
                .startAll();
        int leader = cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
        long baselineMs = measureVirtualMs(cluster, () -> commitCommands(cluster, 100, 2));
        cluster.node(leader % 3 + 1).pause();
        assertThat(measureVirtualMs(cluster, () -> commitCommands(cluster, 100, 2)))
                .as("the baseline is %d ms", baselineMs)
                .isLessThan(2 * baselineMs);
        long sent = cluster.network().sentMessageCount();
        for (int ms = 0; ms < 60_000; ms += 50) {
            cluster.propose(leader, 400);
            cluster.runFor(50);
            assertThat(cluster.node(leader).status(SimCluster.GROUP).logBytes()).isLessThanOrEqualTo(limit + 1_000);
        }
        assertThat(cluster.network().sentMessageCount() - sent)
                .as("only heartbeats, and one message in each direction per command")
                .isLessThan(1_200 * 3 * 3);
        cluster.node(leader % 3 + 1).resume();
        cluster.commitCommand(COMMAND_BYTES, 3, 2 * ELECTION_TIMEOUT_MS);
        cluster.awaitConvergence(2 * ELECTION_TIMEOUT_MS);
    }

    private static void commitCommands(SimCluster cluster, int times, int expected) {
        for (int i = 0; i < times; i++) {
            cluster.commitCommand(400, expected, 2 * ELECTION_TIMEOUT_MS);
        }
    }

    /**
     * Offers two and then ten times as many proposals as the limit on uncommitted bytes allows. The excess must be
     * rejected immediately with a definite failure, the leader must not change, and all proposals must be accepted
     * again after the overload.
     */
    @ForEachSeed
    void A1_A4_excessProposalsAreRejectedAndGroupRecoversFromOverload(long seed) {
        RaftConfig.Limits defaults = RaftConfig.Limits.DEFAULT;
        RaftConfig.Limits limits = new RaftConfig.Limits(
                defaults.maxMessageBytes(),
                defaults.maxInflightMessages(),
                defaults.maxInflightBytes(),
                1_000,
                defaults.maxPendingReads(),
                defaults.maxApplyBytes(),
                defaults.snapshotEntries(),
                defaults.snapshotBytes(),
                defaults.retainedEntries(),
                defaults.chunkBytes(),
                defaults.maxChunkBytes());
        SimCluster cluster = new SimCluster(
                        new Simulation(seed),
                        SimCluster.ClusterOptions.defaultsForNodeCount(3).withLimits(limits))
                .startAll();
        int leader = cluster.awaitLeader(5 * ELECTION_TIMEOUT_MS);
        long term = highestTerm(cluster);
        double capacity = runProposalLoad(cluster, 6).successRate();
        LoadResult twice = runProposalLoad(cluster, (int) Math.ceil(2 * 6 * capacity));
        LoadResult burst = runProposalLoad(cluster, (int) Math.ceil(10 * 6 * capacity));
        assertThat(twice.rejected()).isPositive();
        assertThat(burst.rejected()).isGreaterThan(twice.rejected());
        assertThat(burst.succeeded())
                .as("successful proposals, compared with %d at twice the capacity", twice.succeeded())
                .isGreaterThan(twice.succeeded() / 2);
        cluster.runFor(20);
        LoadResult lightLoad = runProposalLoad(cluster, 1);
        assertThat(lightLoad.succeeded()).isEqualTo(lightLoad.proposed());
        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(highestTerm(cluster)).isEqualTo(term);
    }

    private record LoadResult(int proposed, int succeeded, int rejected) {
        double successRate() {
            return (double) succeeded / proposed;
        }
    }

    /**
     * Proposes {@code perStep} commands of 300 bytes every 2 ms for half a second, and returns how many succeeded and
     * how many were rejected.
     */
    private static LoadResult runProposalLoad(SimCluster cluster, int perStep) {
        List<SimCluster.Proposal> all = new ArrayList<>();
        for (int ms = 0; ms < 500; ms += 2) {
            for (int i = 0; i < perStep; i++) {
                all.add(cluster.propose(cluster.leader(), 300));
            }
            cluster.runFor(2);
        }
        BooleanSupplier allCompleted = () -> all.stream().allMatch(SimCluster.Proposal::isCompleted);
        assertThat(cluster.runUntil(allCompleted, ELECTION_TIMEOUT_MS))
                .as("every proposal completes")
                .isTrue();
        assertThat(all)
                .filteredOn(proposal -> !proposal.isApplied())
                .allMatch(proposal -> proposal.failure() == CompletionCallback.Failure.TOO_BUSY);
        int succeeded =
                (int) all.stream().filter(SimCluster.Proposal::isApplied).count();
        return new LoadResult(all.size(), succeeded, all.size() - succeeded);
    }

    /**
     * Runs 200 groups on the same three nodes, and checks their elections at startup and after one node crashes and
     * restarts.
     */
    @Test
    @Tag("ci")
    void A7_manyGroupsElectLeadersQuicklyAndLeadersAreSpreadAcrossNodes() {
        int groups = 200;
        SimCluster.ClusterOptions options =
                new SimCluster.ClusterOptions(3, groups, 50, 300, ELECTION_TIMEOUT_MS, RaftConfig.Limits.DEFAULT, 100);
        SimCluster cluster = new SimCluster(new Simulation(1), options).startAll();
        assertThat(cluster.runUntil(() -> countGroupsLedBy(cluster, 0) == groups, 3 * ELECTION_TIMEOUT_MS))
                .as("%d of %d groups have a leader", countGroupsLedBy(cluster, 0), groups)
                .isTrue();
        for (int nodeId : cluster.nodeIds()) {
            assertThat(countGroupsLedBy(cluster, nodeId))
                    .as("led by S%d", nodeId)
                    .isGreaterThan(groups / 10);
        }
        int led = countGroupsLedBy(cluster, 1);
        cluster.crash(1);
        assertThat(cluster.runUntil(() -> countGroupsLedBy(cluster, 0) == groups, 3 * ELECTION_TIMEOUT_MS))
                .isTrue();
        long[] terms = new long[groups + 1];
        for (int group = 1; group <= groups; group++) {
            terms[group] = cluster.node(2).status(group).currentTerm();
        }
        cluster.start(1);
        assertThat(cluster.runUntil(() -> countGroupsWithKnownLeader(cluster, 1) == groups, 2 * ELECTION_TIMEOUT_MS))
                .as("S1 knows the leader of all %d groups, %d of which it led before", groups, led)
                .isTrue();
        cluster.runFor(4 * ELECTION_TIMEOUT_MS);
        for (int group = 1; group <= groups; group++) {
            assertThat(cluster.node(2).status(group).currentTerm()).isEqualTo(terms[group]);
        }
    }

    /** Returns the number of groups led by the given node, or by any node if {@code nodeId} is 0. */
    private static int countGroupsLedBy(SimCluster cluster, int nodeId) {
        int led = 0;
        for (int group = 1; group <= cluster.options().groups(); group++) {
            for (SimNode node : cluster.nodes()) {
                boolean matches = nodeId == 0 || node.nodeId() == nodeId;
                led += matches && node.isUp() && node.replicas().leaderId(group) == node.nodeId() ? 1 : 0;
            }
        }
        return led;
    }

    private static int countGroupsWithKnownLeader(SimCluster cluster, int nodeId) {
        int followed = 0;
        for (int group = 1; group <= cluster.options().groups(); group++) {
            followed += cluster.node(nodeId).status(group).leaderId() != 0 ? 1 : 0;
        }
        return followed;
    }
}
