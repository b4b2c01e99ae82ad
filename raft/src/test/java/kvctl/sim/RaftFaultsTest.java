package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import kvctl.raft.CompletionCallback;
import kvctl.raft.RaftConfig;
import kvctl.raft.RaftStatus;
import org.junit.jupiter.api.Test;

/**
 * Tests rows of the fault matrix on a single Raft group, with recovery time limits expressed in election timeouts.
 * {@link InvariantChecker} checks the safety properties after every event, for example that no acknowledged write is
 * lost and no read is stale. {@link ConnectivityTest} covers more rows.
 */
class RaftFaultsTest {
    private static final int ET = 600;
    private static final int COMMAND = 8;

    private static SimCluster five(long seed) {
        SimCluster cluster = SimCluster.started(seed, 5);
        cluster.awaitLeader(5 * ET);
        cluster.agree(COMMAND, 5, 5_000);
        return cluster;
    }

    private static long term(SimCluster cluster) {
        return cluster.nodes().stream()
                .filter(SimNode::up)
                .mapToLong(node -> node.status(SimCluster.GROUP).currentTerm())
                .max()
                .orElse(0);
    }

    /** Returns the leader followed by the next {@code others} node ids, wrapping around. */
    private static List<Integer> leaderAnd(SimCluster cluster, int others) {
        List<Integer> nodes = new ArrayList<>(List.of(cluster.leader()));
        while (nodes.size() <= others) {
            nodes.add(nodes.get(nodes.size() - 1) % cluster.nodeIds().size() + 1);
        }
        return nodes;
    }

    private static List<Integer> rest(SimCluster cluster, List<Integer> without) {
        return cluster.nodeIds().stream().filter(id -> !without.contains(id)).toList();
    }

    private static long msUntil(SimCluster cluster, Runnable done) {
        long startUs = cluster.simulation().nowUs();
        done.run();
        return (cluster.simulation().nowUs() - startUs) / 1_000;
    }

    // --- crashes and power cuts ---

    @Seeds
    void D2_killedServersAreDoneWithoutOrBackWithinTwoElectionTimeouts(long seed) {
        SimCluster cluster = five(seed);
        for (int killed : new int[] {1, 2, 5, 1, 2, 5}) {
            List<Integer> victims = leaderAnd(cluster, killed - 1);
            cluster.propose(victims.get(0), COMMAND);
            victims.forEach(cluster::crash);
            if (killed == 5) {
                cluster.runFor(100);
                cluster.startAll();
            }
            cluster.agree(COMMAND, 3, 2 * ET);
            cluster.startAll();
            cluster.agree(COMMAND, 5, 2 * ET);
        }
        cluster.awaitEqual(2 * ET);
    }

    /**
     * On a power cut, the disk keeps an arbitrary prefix of the unsynced writes, and the in-flight write may be torn.
     */
    @Seeds
    void D2_powerCutsAtAnyInstantLoseNothingThatWasAcknowledged(long seed) {
        SimCluster cluster = five(seed);
        RandomGenerator dice = cluster.simulation().random("power");
        for (int round = 0; round < 20; round++) {
            int leader = cluster.awaitLeader(5 * ET);
            for (int i = 0; i < 10; i++) {
                cluster.propose(leader, 100);
                cluster.simulation().runFor(dice.nextInt(400));
            }
            if (round % 2 == 0) {
                cluster.nodeIds().forEach(cluster::crash);
                cluster.startAll();
            } else {
                cluster.restart(leader);
            }
            cluster.agree(COMMAND, 3, 2 * ET);
        }
        cluster.awaitEqual(5_000);
    }

    /**
     * A single-member group has no other copy of its data, so every write must be on disk before it is acknowledged.
     */
    @Seeds
    void R7_aLoneMemberAnswersOnlyWhatAPowerCutLeaves(long seed) {
        SimCluster cluster = SimCluster.started(seed, 1);
        RandomGenerator dice = cluster.simulation().random("power");
        cluster.node(1).disk().latency(1_000, 2_000);
        int done = 0;
        for (int round = 0; round < 30; round++) {
            cluster.awaitLeader(2 * ET);
            List<SimCluster.Proposal> proposals = new ArrayList<>();
            for (int i = 0; i < 5; i++) {
                proposals.add(cluster.propose(1, COMMAND));
                cluster.simulation().runFor(dice.nextInt(3_000));
            }
            done += (int) proposals.stream().filter(SimCluster.Proposal::done).count();
            cluster.restart(1);
        }
        cluster.awaitLeader(2 * ET);
        cluster.agree(COMMAND, 1, ET);
        assertThat(done).isBetween(20, 149);
        assertThat(cluster.node(1).disk().state(SimCluster.GROUP).commands()).isGreaterThan(done);
    }

    // --- slow disks, pauses and clocks ---

    /**
     * With 50 times the normal disk latency, a slow follower does not delay commits, and a slow leader delays them only
     * by its own writes. Neither causes an election.
     */
    @Seeds
    void A11_aSlowDiskHoldsUpNobodyElse(long seed) {
        SimCluster cluster = five(seed);
        int leader = cluster.leader();
        long term = term(cluster);
        long usual = msUntil(cluster, () -> agree(cluster, 50));
        for (int slow : leaderAnd(cluster, 2).subList(1, 3)) {
            cluster.node(slow).disk().latency(5_000, 15_000);
        }
        assertThat(msUntil(cluster, () -> agree(cluster, 50)))
                .as("two slow followers, usually %d ms", usual)
                .isLessThan(usual * 3 / 2);
        cluster.nodes().forEach(node -> node.disk().latency(100, 300));
        cluster.node(leader).disk().latency(5_000, 15_000);
        assertThat(msUntil(cluster, () -> agree(cluster, 50)))
                .as("a leader waits for its disk in each turn")
                .isLessThan(50 * 4 * 20);
        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(term(cluster)).isEqualTo(term);
        cluster.node(leader).disk().latency(100, 300);
        cluster.awaitEqual(5_000);
    }

    private static void agree(SimCluster cluster, int times) {
        for (int i = 0; i < times; i++) {
            cluster.agree(COMMAND, 3, 2 * ET);
        }
    }

    /**
     * Pauses the leader, a follower or all nodes, as SIGSTOP would, for half an election timeout and for 2 and 20
     * election timeouts.
     */
    @Seeds
    void A8_C3_C9_whoStoodStillServesNothingOldAndEverythingGoesOn(long seed) {
        for (int who = 0; who < 3; who++) {
            SimCluster cluster = five(seed);
            for (int forMs : new int[] {ET / 2, 2 * ET, 20 * ET}) {
                long term = term(cluster);
                int leader = cluster.leader();
                List<Integer> stopped = who == 2 ? cluster.nodeIds() : List.of(who == 0 ? leader : leader % 5 + 1);
                cluster.read(leader, () -> {});
                // Lets the read start, and some heartbeat replies arrive, before the pause.
                cluster.simulation().runFor(300);
                stopped.forEach(cluster::pause);
                cluster.read(leader, () -> {});
                cluster.propose(leader, COMMAND);
                if (who == 0 && forMs > ET) {
                    cluster.agree(COMMAND, 4, 2 * ET);
                }
                cluster.runFor(forMs);
                stopped.forEach(id -> cluster.read(id, () -> {}));
                stopped.forEach(cluster::resume);
                cluster.agree(COMMAND, 3, 2 * ET);
                cluster.agree(COMMAND, 5, 2 * ET);
                assertThat(term(cluster) - term).as("terms").isLessThanOrEqualTo(2);
            }
            cluster.awaitEqual(2 * ET);
        }
    }

    /** Every node's clock has a different offset and a different rate, from half to twice the normal speed. */
    @Seeds
    void C8_clocksOfAnyRateAndTimeBreakNothing(long seed) {
        SimCluster cluster = new SimCluster(new Simulation(seed), SimCluster.Options.of(5));
        double[] rates = {0.5, 0.75, 1, 1.5, 2};
        for (int nodeId : cluster.nodeIds()) {
            cluster.node(nodeId).clock(rates[(nodeId + (int) seed) % 5], 3_600_000L * nodeId);
        }
        cluster.startAll();
        cluster.awaitLeader(5 * ET);
        for (int round = 0; round < 10; round++) {
            agree(cluster, 10);
            int leader = cluster.leader();
            cluster.read(leader, () -> {});
            if (round % 3 == 2) {
                cluster.restart(leader);
                cluster.awaitLeader(4 * ET);
            }
        }
        cluster.awaitEqual(2 * ET);
    }

    /**
     * A node's clock jumps ahead by an hour. A leader then steps down and a new election follows, whereas a follower
     * requests votes and is rejected.
     */
    @Seeds
    void C8_aClockThatJumpsAheadCostsElectionsAndNothingElse(long seed) {
        SimCluster cluster = five(seed);
        for (int round = 1; round <= 4; round++) {
            int jumping = round % 2 == 0 ? cluster.leader() : cluster.leader() % 5 + 1;
            long term = term(cluster);
            cluster.node(jumping).clock(1, 3_600_000L * round);
            cluster.read(cluster.leader(), () -> {});
            cluster.agree(COMMAND, 3, 2 * ET);
            cluster.agree(COMMAND, 5, 2 * ET);
            assertThat(term(cluster) - term).as("terms").isLessThanOrEqualTo(4);
        }
        cluster.awaitEqual(2 * ET);
    }

    /**
     * Simulates a suspended machine: both the process and its clock stop, so the node cannot tell that any time has
     * passed.
     */
    @Seeds
    void A8_aSuspendedMachineWhoseClockStoodStillServesNothingOld(long seed) {
        int forMs = 30_000;
        for (boolean all : new boolean[] {false, true}) {
            SimCluster cluster = five(seed);
            int old = cluster.leader();
            long term = term(cluster);
            List<Integer> suspended = all ? cluster.nodeIds() : List.of(old);
            suspended.forEach(cluster::pause);
            if (!all) {
                cluster.agree(COMMAND, 4, 2 * ET);
            }
            cluster.runFor(forMs);
            suspended.forEach(id -> cluster.node(id).clock(1, -forMs));
            cluster.read(old, () -> {});
            cluster.propose(old, COMMAND);
            suspended.forEach(cluster::resume);
            cluster.agree(COMMAND, 3, 2 * ET);
            cluster.agree(COMMAND, 5, 2 * ET);
            assertThat(term(cluster) - term).as("terms").isLessThanOrEqualTo(2);
            cluster.awaitEqual(2 * ET);
        }
    }

    // --- network faults ---

    /**
     * During a partition, the minority serves no reads or writes and the majority resumes within the time limit. All
     * nodes catch up after the partition heals.
     */
    @Seeds
    void R10_C2_aMinorityServesNothingAndTheMajorityGoesOn(long seed) {
        for (int behindLeader : new int[] {0, 1, 2}) {
            SimCluster cluster = five(seed);
            int leader = cluster.leader();
            List<Integer> one = leaderAnd(cluster, behindLeader);
            List<Integer> other = rest(cluster, one);
            boolean leaderIsInMinority = one.size() < other.size();
            List<Integer> minority = leaderIsInMinority ? one : other;
            cluster.network().partition(List.of(one, other));
            boolean[] served = {false};
            List<SimCluster.Proposal> lost = new ArrayList<>();
            for (int nodeId : minority) {
                lost.add(cluster.propose(nodeId, COMMAND));
                cluster.read(nodeId, () -> served[0] = true);
            }
            List<Integer> majority = leaderIsInMinority ? other : one;
            cluster.agree(() -> leaderOf(cluster, majority), COMMAND, 3, 2 * ET);
            cluster.runFor(4 * ET);
            assertThat(lost).noneMatch(SimCluster.Proposal::done);
            assertThat(served[0]).isFalse();
            assertThat(leaderOf(cluster, minority))
                    .as("n%d and %s", leader, minority)
                    .isZero();
            cluster.heal();
            cluster.agree(COMMAND, 5, 2 * ET);
        }
    }

    private static int leaderOf(SimCluster cluster, List<Integer> nodes) {
        return nodes.stream()
                .filter(id -> cluster.node(id).status(SimCluster.GROUP).role() == RaftStatus.Role.LEADER)
                .findFirst()
                .orElse(0);
    }

    /** A follower that can receive but not send keeps following the leader, and the group does not need its replies. */
    @Seeds
    void R10_aMuteFollowerDisturbsNobody(long seed) {
        SimCluster cluster = five(seed);
        int leader = cluster.leader();
        int mute = leader % 5 + 1;
        cluster.nodeIds().forEach(other -> cluster.network().cut(mute, other));
        long term = term(cluster);
        cluster.runFor(60_000);
        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(term(cluster)).isEqualTo(term);
        cluster.agree(COMMAND, 4, 2 * ET);
        cluster.heal();
        cluster.agree(COMMAND, 5, 2 * ET);
    }

    /**
     * The nodes form a ring, S1-S2-S3-S4-S5-S1, in which every node reaches a majority but no two nodes reach the same
     * one.
     */
    @Seeds
    void R12_aRingOfMajoritiesHasOneLeaderAndTermsStayCalm(long seed) {
        SimCluster cluster = five(seed);
        cluster.network().partition(List.of(List.of(1, 2), List.of(2, 3), List.of(3, 4), List.of(4, 5), List.of(5, 1)));
        cluster.awaitLeader(20 * ET);
        cluster.agree(COMMAND, 3, 2 * ET);
        cluster.runFor(10 * ET);
        long term = term(cluster);
        cluster.runFor(60_000);
        assertThat(term(cluster) - term).as("terms in a minute").isLessThanOrEqualTo(2);
        cluster.agree(COMMAND, 3, 2 * ET);
        cluster.heal();
        cluster.agree(COMMAND, 5, 2 * ET);
    }

    /**
     * One link is repeatedly cut for between a fifth of an election timeout and two election timeouts, for half a
     * minute, while a client writes continuously.
     */
    @Seeds
    void R10_aFlappingLinkLeavesAtLeastHalfOfTheThroughput(long seed) {
        long sound = doneInHalfAMinute(five(seed), false);
        long flapping = doneInHalfAMinute(five(seed), true);
        assertThat(flapping).as("of %d", sound).isGreaterThan(sound / 2);
    }

    private static long doneInHalfAMinute(SimCluster cluster, boolean flaps) {
        int one = cluster.leader();
        int two = one % 5 + 1;
        long before = cluster.checks().answers().proposals();
        for (int i = 0; i < 50; i++) {
            if (flaps) {
                cluster.network().cut(i % 2 == 0 ? one : two, i % 2 == 0 ? two : one);
            }
            int forMs = ET / 5 + i % 10 * ET / 5;
            for (int ms = 0; ms < forMs; ms += 10) {
                if (cluster.leader() != 0) {
                    cluster.propose(cluster.leader(), COMMAND);
                }
                cluster.runFor(10);
            }
            cluster.heal();
        }
        return cluster.checks().answers().proposals() - before;
    }

    /**
     * The network drops 30% of the messages, duplicates half of them, delivers them in any order, delays some by up to
     * two seconds, and replays old ones.
     */
    @Seeds
    void A5_R4_lossDuplicatesReorderingAndReplayOnlyCostTime(long seed) {
        SimCluster cluster = five(seed);
        cluster.network().faults(new LinkFaults(200, 3_000, 0.3, 0.5, 1, 0.1, 0.3));
        for (int second = 0; second < 30; second += 5) {
            long before = cluster.checks().answers().proposals();
            for (int ms = 0; ms < 5_000; ms += 25) {
                if (cluster.leader() != 0) {
                    cluster.propose(cluster.leader(), COMMAND);
                    cluster.read(cluster.leader(), () -> {});
                }
                cluster.runFor(25);
            }
            assertThat(cluster.checks().answers().proposals() - before)
                    .as("done from second %d on: %s", second, cluster)
                    .isPositive();
        }
        cluster.network().faults(LinkFaults.NONE);
        cluster.awaitEqual(10 * ET);
    }

    // --- load ---

    /**
     * A follower that reads no messages for a minute does not make the leader's log exceed its size limit, and does not
     * slow down the other nodes.
     */
    @Seeds
    void A1_A2_aPeerThatReadsNothingHoldsUpNobodyAndIsBounded(long seed) {
        int limit = 20_000;
        RaftConfig.Limits limits = RaftConfig.Limits.DEFAULT.withSnapshots(10_000, limit, 20);
        SimCluster cluster =
                new SimCluster(new Simulation(seed), SimCluster.Options.of(3).withLimits(limits)).startAll();
        int leader = cluster.awaitLeader(5 * ET);
        long usual = msUntil(cluster, () -> agree(cluster, 100, 2));
        cluster.pause(leader % 3 + 1);
        assertThat(msUntil(cluster, () -> agree(cluster, 100, 2)))
                .as("usually %d ms", usual)
                .isLessThan(2 * usual);
        long sent = cluster.network().messages();
        for (int ms = 0; ms < 60_000; ms += 50) {
            cluster.propose(leader, 400);
            cluster.runFor(50);
            assertThat(cluster.node(leader).status(SimCluster.GROUP).logBytes()).isLessThanOrEqualTo(limit + 1_000);
        }
        assertThat(cluster.network().messages() - sent)
                .as("heartbeats, and one message each way for a command")
                .isLessThan(1_200 * 3 * 3);
        cluster.resume(leader % 3 + 1);
        cluster.agree(COMMAND, 3, 2 * ET);
        cluster.awaitEqual(2 * ET);
    }

    private static void agree(SimCluster cluster, int times, int expected) {
        for (int i = 0; i < times; i++) {
            cluster.agree(400, expected, 2 * ET);
        }
    }

    /**
     * Offers two and then ten times as many proposals as the limit on uncommitted bytes allows. The excess must be
     * rejected immediately with a definite failure, the leader must not change, and all proposals must be accepted
     * again after the overload.
     */
    @Seeds
    void A1_A4_overloadIsRefusedDefinitelyAndLeavesNothingBehind(long seed) {
        RaftConfig.Limits d = RaftConfig.Limits.DEFAULT;
        RaftConfig.Limits limits = new RaftConfig.Limits(
                d.messageBytes(),
                d.inflightMessages(),
                d.inflightBytes(),
                1_000,
                d.waitingReads(),
                d.applyBytes(),
                d.snapshotEntries(),
                d.snapshotBytes(),
                d.keptEntries(),
                d.chunkBytes());
        SimCluster cluster =
                new SimCluster(new Simulation(seed), SimCluster.Options.of(3).withLimits(limits)).startAll();
        int leader = cluster.awaitLeader(5 * ET);
        long term = term(cluster);
        double capacity = offered(cluster, 6).share();
        Offered twice = offered(cluster, (int) Math.ceil(2 * 6 * capacity));
        Offered burst = offered(cluster, (int) Math.ceil(10 * 6 * capacity));
        assertThat(twice.refused()).isPositive();
        assertThat(burst.refused()).isGreaterThan(twice.refused());
        assertThat(burst.done()).as("of %d in half a second", twice.done()).isGreaterThan(twice.done() / 2);
        cluster.runFor(20);
        Offered calm = offered(cluster, 1);
        assertThat(calm.done()).isEqualTo(calm.asked());
        assertThat(cluster.leader()).isEqualTo(leader);
        assertThat(term(cluster)).isEqualTo(term);
    }

    private record Offered(int asked, int done, int refused) {
        double share() {
            return (double) done / asked;
        }
    }

    /**
     * Proposes {@code perStep} commands of 300 bytes every 2 ms for half a second, and returns how many succeeded and
     * how many were rejected.
     */
    private static Offered offered(SimCluster cluster, int perStep) {
        List<SimCluster.Proposal> all = new ArrayList<>();
        for (int ms = 0; ms < 500; ms += 2) {
            for (int i = 0; i < perStep; i++) {
                all.add(cluster.propose(cluster.leader(), 300));
            }
            cluster.runFor(2);
        }
        BooleanSupplier answered = () -> all.stream().allMatch(SimCluster.Proposal::answered);
        assertThat(cluster.until(answered, ET)).as("nobody waits for ever").isTrue();
        assertThat(all)
                .filteredOn(proposal -> !proposal.done())
                .allMatch(proposal -> proposal.failure() == CompletionCallback.Failure.TOO_BUSY);
        int done = (int) all.stream().filter(SimCluster.Proposal::done).count();
        return new Offered(all.size(), done, all.size() - done);
    }

    /**
     * Runs 200 groups on the same three nodes, and checks their elections at startup and after one node crashes and
     * restarts.
     */
    @Test
    void A7_manyGroupsElectInTimeAndNotAllOnOneNode() {
        int groups = 200;
        SimCluster.Options options = new SimCluster.Options(3, groups, 50, 300, ET, RaftConfig.Limits.DEFAULT, 100);
        SimCluster cluster = new SimCluster(new Simulation(1), options).startAll();
        assertThat(cluster.until(() -> ledGroups(cluster, 0) == groups, 3 * ET))
                .as("%d of %d are led", ledGroups(cluster, 0), groups)
                .isTrue();
        for (int nodeId : cluster.nodeIds()) {
            assertThat(ledGroups(cluster, nodeId)).as("led by S%d", nodeId).isGreaterThan(groups / 10);
        }
        int led = ledGroups(cluster, 1);
        cluster.crash(1);
        assertThat(cluster.until(() -> ledGroups(cluster, 0) == groups, 3 * ET)).isTrue();
        long[] terms = new long[groups + 1];
        for (int group = 1; group <= groups; group++) {
            terms[group] = cluster.node(2).status(group).currentTerm();
        }
        cluster.start(1);
        assertThat(cluster.until(() -> followedBy(cluster, 1) == groups, 2 * ET))
                .as("groups that S1 follows, of %d that it led %d of", groups, led)
                .isTrue();
        cluster.runFor(4 * ET);
        for (int group = 1; group <= groups; group++) {
            assertThat(cluster.node(2).status(group).currentTerm()).isEqualTo(terms[group]);
        }
    }

    /** Returns the number of groups led by the given node, or by any node if {@code nodeId} is 0. */
    private static int ledGroups(SimCluster cluster, int nodeId) {
        int led = 0;
        for (int group = 1; group <= cluster.options().groups(); group++) {
            for (SimNode node : cluster.nodes()) {
                boolean asked = nodeId == 0 || node.nodeId() == nodeId;
                led += asked && node.up() && node.replicas().leaderId(group) == node.nodeId() ? 1 : 0;
            }
        }
        return led;
    }

    private static int followedBy(SimCluster cluster, int nodeId) {
        int followed = 0;
        for (int group = 1; group <= cluster.options().groups(); group++) {
            followed += cluster.node(nodeId).status(group).leaderId() != 0 ? 1 : 0;
        }
        return followed;
    }
}
