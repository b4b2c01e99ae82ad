package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The shardkv scenarios of the MIT 6.5840 course that need to inspect node internals, with the course's size limits.
 * The other scenarios are cases of {@code kvctl verify}, which the tests of the cli module run on virtual time. The
 * test methods have the names of the course's tests.
 */
class ShardKvScenariosTest {
    @ForEachClusterSeed
    void Snapshot(long seed) {
        ShardKvHarness harness = new ShardKvHarness(seed, 1_000);
        harness.joinGroups(0);
        for (int i = 0; i < 30; i++) {
            harness.put("s" + i, 20);
        }
        harness.checkAllValues();
        harness.joinGroups(1, 2);
        harness.awaitMigrations();
        harness.leaveGroups(0);
        harness.checkAllValues();
        harness.appendToAllKeys(20);
        harness.awaitMigrations();
        harness.leaveGroups(1);
        harness.awaitMigrations();
        harness.joinGroups(0);
        harness.checkAllValues();
        harness.appendToAllKeys(20);
        harness.advanceVirtualTime(1_000);
        harness.checkAllValues();
        harness.checkLogSizes();
        harness.awaitMigrations();
        harness.crashGroups(0, 1, 2);
        harness.startGroups(0, 1, 2);
        harness.checkAllValues();
        harness.stopAndVerify();
    }

    /** Checks that a group deletes a shard's data after the shard has migrated away (HAZARDS G9). */
    @ForEachClusterSeed
    void Challenge1Delete(long seed) {
        ShardKvHarness harness = new ShardKvHarness(seed, 1);
        harness.joinGroups(0);
        for (int i = 0; i < 30; i++) {
            harness.put("d" + i, 1_000);
        }
        harness.checkAllValues();
        for (int cycle = 0; cycle < 2; cycle++) {
            harness.awaitMigrations();
            harness.joinGroups(1);
            harness.advanceVirtualTime(300);
            harness.awaitMigrations();
            harness.leaveGroups(0);
            harness.advanceVirtualTime(300);
            harness.awaitMigrations();
            harness.joinGroups(0);
            harness.advanceVirtualTime(300);
            harness.awaitMigrations();
            harness.leaveGroups(1);
            harness.advanceVirtualTime(300);
            harness.awaitMigrations();
        }
        harness.joinGroups(1, 2);
        harness.awaitMigrations();
        harness.advanceVirtualTime(1_000);
        harness.checkAllValues();
        harness.advanceVirtualTime(
                8_000); // The data of a group that has left is deleted in batches, about one per second.
        long bytes = harness.cluster.servers().stream()
                .filter(server -> server.nodeId() > 3)
                .mapToLong(server -> server.disk().tableBytes())
                .sum();
        assertThat(bytes)
                .as("stored bytes for 30,000 bytes of values with three replicas")
                .isLessThanOrEqualTo(117_000);
        harness.stopAndVerify();
    }
}
