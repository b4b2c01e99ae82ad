package kvctl.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Nested;

/**
 * Runs the MIT 6.5840 Raft scenarios that limit the number of messages, the bytes sent and the log size, under their
 * original names. Requests and replies are counted separately, whereas the course counts RPCs. The remaining scenarios
 * are test cases of {@code kvctl verify}, which the tests of the cli module run in virtual time.
 */
class MitRaftScenariosTest {

    @Nested
    @DisplayName("3B log")
    class LogReplication {
        @ForEachSeed
        void RPCBytes(long seed) {
            MitLabCluster c = new MitLabCluster(seed, 3);
            c.commitCommand(99, 3);
            long before = c.cluster.network().sentBytes();
            long sent = 0;
            for (int i = 0; i < 10; i++) {
                c.commitCommand(5_000, 3);
                sent += 5_000;
            }
            assertThat(c.cluster.network().sentBytes() - before).isLessThanOrEqualTo(3 * sent + 50_000);
        }

        @ForEachSeed
        void Backup(long seed) {
            MitLabCluster c = new MitLabCluster(seed, 5);
            c.commitCommand(5);
            int first = c.checkOneLeader();
            c.disconnect(c.nthNodeAfter(first, 2), c.nthNodeAfter(first, 3), c.nthNodeAfter(first, 4));
            c.submitCommand(first, 50);
            c.sleep(500);
            c.disconnect(first, c.nthNodeAfter(first, 1));
            IntStream.rangeClosed(2, 4).forEach(n -> c.connect(c.nthNodeAfter(first, n)));
            c.commitCommands(3, 50);
            int second = c.checkOneLeader();
            int other = c.nthNodeAfter(first, 2) == second ? c.nthNodeAfter(second, 1) : c.nthNodeAfter(first, 2);
            c.disconnect(other);
            c.submitCommand(second, 50);
            c.sleep(500);
            IntStream.rangeClosed(1, 5).forEach(c::disconnect);
            c.connect(first);
            c.connect(c.nthNodeAfter(first, 1));
            c.connect(other);
            c.commitCommands(3, 50);
            long beforeHealing = c.cluster.network().sentMessageCount();
            long healedUs = c.cluster.simulation().nowUs();
            c.connectAll();
            c.commitCommand(5);
            c.cluster.awaitConvergence(5_000);
            long heartbeats = 2 * 4 * (2 + (c.cluster.simulation().nowUs() - healedUs) / 100_000);
            assertThat(c.cluster.network().sentMessageCount() - beforeHealing - heartbeats)
                    .as("R9: the messages needed for log backtracking depend on the number of terms, not of"
                            + " entries")
                    .isLessThan(60);
            assertThat(c.cluster.simulation().nowUs()).isLessThan(120_000_000);
        }

        @ForEachSeed
        void Count(long seed) {
            MitLabCluster c = new MitLabCluster(seed, 3);
            int leader = c.checkOneLeader();
            assertThat(c.cluster.network().sentMessageCount())
                    .as("messages to elect")
                    .isBetween(1L, 30L);
            c.sleep(150);
            long before = c.cluster.network().sentMessageCount();
            List<SimCluster.Proposal> proposals = c.submitCommand(leader, 10);
            assertThat(c.cluster.runUntil(() -> proposals.stream().allMatch(SimCluster.Proposal::isApplied), 2_000))
                    .isTrue();
            assertThat(c.cluster.network().sentMessageCount() - before)
                    .as("messages for 10 entries")
                    .isLessThanOrEqualTo(42);
            before = c.cluster.network().sentMessageCount();
            c.sleep(1_000);
            assertThat(c.cluster.network().sentMessageCount() - before)
                    .as("messages in an idle second")
                    .isLessThanOrEqualTo(60);
        }
    }

    @Nested
    @DisplayName("3D snapshots")
    class Snapshots {
        private static final long MAX_LOG_BYTES = 2_000;

        @ForEachSeed
        void SnapshotInstallUnCrash(long seed) {
            MitLabCluster c = MitLabCluster.createWithSnapshots(seed, 3).withUnreliableNetwork();
            c.commitCommand(3);
            int leader = c.checkOneLeader();
            for (int round = 0; round < 30; round++) {
                boolean leaderIsVictim = round % 3 == 1;
                int victim = leaderIsVictim ? leader : c.nthNodeAfter(leader, 1);
                int sender = leaderIsVictim ? c.nthNodeAfter(leader, 1) : leader;
                c.crash(victim);
                c.commitCommand(2);
                c.submitCommand(sender, 5 + c.random.nextInt(10));
                c.commitCommand(2);
                assertThat(c.maxRaftStateBytes()).as("bytes of log on disk").isLessThan(MAX_LOG_BYTES);
                c.start(victim);
                c.commitCommand(3);
                leader = c.checkOneLeader();
            }
            assertThat(c.cluster.simulation().nowUs()).isLessThan(120_000_000);
        }
    }
}
