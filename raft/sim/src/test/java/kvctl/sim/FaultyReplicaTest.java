package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

/** Tests that Raft by itself keeps one replica with a lasting fault from stopping the two others. */
public class FaultyReplicaTest {
    private static final int TIMEOUT_MS = 1_000;

    /** Runs all scenarios, for the mutation tests. */
    public static void runSeed(long seed) {
        FaultyReplicaTest test = new FaultyReplicaTest();
        test.R20_candidateWithFastClockDoesNotPreventElections(seed);
        test.R21_leaderStepsDownIfItsQuorumAnswersOnlyVeryOldRounds(seed);
        test.R22_recoveringReplicaThatKeepsRestartingCausesFewElections(seed);
        test.R22_distantRecoveringReplicaThatKeepsRestartingCausesFewElections(seed);
        test.R23_candidateThatCrashesOnEveryWriteDoesNotPreventElections(seed);
    }

    private static SimCluster start(long seed) {
        SimCluster cluster = SimCluster.createAndStart(seed, 3);
        cluster.commitCommand(8, 3, 10 * TIMEOUT_MS);
        return cluster;
    }

    private static void delayLinksOf(SimCluster cluster, int nodeId, long delayMs) {
        LinkFaults delayed = new LinkFaults(1000 * delayMs, 100, 0, 0, 0, 0, 0);
        for (int other : cluster.nodeIds()) {
            cluster.network().setFaults(nodeId, other, delayed);
            cluster.network().setFaults(other, nodeId, delayed);
        }
    }

    @ForEachSeed
    void R20_candidateWithFastClockDoesNotPreventElections(long seed) {
        SimCluster cluster = start(seed);
        int hasty = cluster.leader();
        delayLinksOf(cluster, hasty, 20);
        cluster.node(hasty).setClock(100, cluster.node(hasty).nowMs());
        cluster.runFor(5 * TIMEOUT_MS);

        assertThat(cluster.leader()).as("%s", cluster).isNotIn(0, hasty);
        cluster.commitCommand(8, 2, TIMEOUT_MS);
    }

    @ForEachSeed
    void R21_leaderStepsDownIfItsQuorumAnswersOnlyVeryOldRounds(long seed) {
        SimCluster cluster = start(seed);
        int slow = cluster.leader();
        for (int delayMs = 100; delayMs <= 30 * TIMEOUT_MS && cluster.leader() == slow; delayMs += 100) {
            delayLinksOf(cluster, slow, delayMs);
            cluster.runFor(TIMEOUT_MS);
        }
        cluster.runFor(30 * TIMEOUT_MS);

        assertThat(cluster.leader()).as("%s", cluster).isNotIn(0, slow);
    }

    @ForEachSeed
    void R22_recoveringReplicaThatKeepsRestartingCausesFewElections(long seed) {
        SimCluster cluster = start(seed);
        int faulty = cluster.leader() % 3 + 1;
        cluster.crash(faulty, SimDisk.CrashOutcome.ROLLED_BACK);
        int depositions = 0;
        for (int cycle = 0; cycle < 100; cycle++) {
            int leader = cluster.awaitLeader(10 * TIMEOUT_MS);
            // Each start raises the term, and only the last one lasts until a heartbeat arrives.
            for (int uptimeMs : new int[] {5, 5, 110}) {
                cluster.start(faulty);
                cluster.runFor(uptimeMs);
                cluster.crash(faulty);
            }
            depositions += cluster.leader() == leader ? 0 : 1;
        }

        assertThat(depositions).isBetween(1, 15);
    }

    /** Each of its failed writes may store a new term. Its rejections arrive before or after the pre-vote has been won. */
    @ForEachSeed
    void R23_candidateThatCrashesOnEveryWriteDoesNotPreventElections(long seed) {
        for (int delayMs = 0; delayMs <= 2; delayMs++) {
            SimCluster cluster = start(seed);
            int faulty = cluster.leader();
            delayLinksOf(cluster, faulty, delayMs);
            Runnable restart = () -> {
                cluster.start(faulty);
                cluster.node(faulty).setClock(10, cluster.node(faulty).nowMs());
                cluster.node(faulty).disk().failNthWrite(1);
            };
            cluster.setDiskFailureHandler(node -> cluster.simulation().schedule(0, restart));
            cluster.crash(faulty);
            restart.run();
            cluster.runFor(5 * TIMEOUT_MS);

            assertThat(cluster.leader()).as("%s", cluster).isNotIn(0, faulty);
        }
    }

    /** The replica's answer to the election arrives when the winner already leads, and has a higher term by then. */
    @ForEachSeed
    void R22_distantRecoveringReplicaThatKeepsRestartingCausesFewElections(long seed) {
        SimCluster cluster = start(seed);
        int faulty = cluster.leader() % 3 + 1;
        delayLinksOf(cluster, faulty, 300);
        cluster.crash(faulty, SimDisk.CrashOutcome.ROLLED_BACK);
        int depositions = 0;
        for (int cycle = 0; cycle < 600; cycle++) {
            int leader = cluster.leader();
            cluster.start(faulty);
            cluster.runFor(100);
            cluster.crash(faulty);
            depositions += leader == 0 || cluster.leader() == leader ? 0 : 1;
        }

        assertThat(depositions).isBetween(1, 15);
    }
}
