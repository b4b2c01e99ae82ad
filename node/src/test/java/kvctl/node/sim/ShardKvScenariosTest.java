package kvctl.node.sim;

import static org.assertj.core.api.Assertions.assertThat;

/**
 * The shardkv scenarios of the MIT 6.5840 course that need to inspect node internals, with the course's size limits.
 * The other scenarios are cases of {@code kvctl verify}, which the tests of the cli module run on virtual time. The
 * test methods have the names of the course's tests.
 */
class ShardKvScenariosTest {
    @Seeds
    void Snapshot(long seed) {
        MitShards c = new MitShards(seed, 1_000);
        c.join(0);
        for (int i = 0; i < 30; i++) {
            c.put("s" + i, 20);
        }
        c.checkAll();
        c.join(1, 2);
        c.settle();
        c.leave(0);
        c.checkAll();
        c.appendAll(20);
        c.settle();
        c.leave(1);
        c.settle();
        c.join(0);
        c.checkAll();
        c.appendAll(20);
        c.sleep(1_000);
        c.checkAll();
        c.checkLogs();
        c.settle();
        c.shutdown(0, 1, 2);
        c.start(0, 1, 2);
        c.checkAll();
        c.finish();
    }

    /** Checks that a group deletes a shard's data after the shard has migrated away (HAZARDS G9). */
    @Seeds
    void Challenge1Delete(long seed) {
        MitShards c = new MitShards(seed, 1);
        c.join(0);
        for (int i = 0; i < 30; i++) {
            c.put("d" + i, 1_000);
        }
        c.checkAll();
        for (int cycle = 0; cycle < 2; cycle++) {
            c.settle();
            c.join(1);
            c.sleep(300);
            c.settle();
            c.leave(0);
            c.sleep(300);
            c.settle();
            c.join(0);
            c.sleep(300);
            c.settle();
            c.leave(1);
            c.sleep(300);
            c.settle();
        }
        c.join(1, 2);
        c.settle();
        c.sleep(1_000);
        c.checkAll();
        c.sleep(8_000); // The data of a group that has left is deleted in batches, about one per second.
        long bytes = c.cluster.servers().stream()
                .filter(server -> server.nodeId() > 3)
                .mapToLong(server -> server.disk().tableBytes())
                .sum();
        assertThat(bytes).as("bytes of 30,000 on three servers each").isLessThanOrEqualTo(117_000);
        c.finish();
    }
}
