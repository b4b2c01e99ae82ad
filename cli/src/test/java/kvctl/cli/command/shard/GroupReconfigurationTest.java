package kvctl.cli.command.shard;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import kvctl.cli.SimulatedShell;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests, on a simulated cluster with virtual time, group changes that involve an unavailable group or that follow each
 * other immediately.
 */
final class GroupReconfigurationTest {
    @TempDir
    Path home;

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void leaveOfGroupWithoutQuorumIsRejectedAndBlocksNoLaterChange(long seed) {
        try (SimulatedShell kvctl = new SimulatedShell(seed, 5, home)) {
            kvctl.run("join g2 n1 n4 n5 --wait").assertSuccess();
            kvctl.run("kill n4 n5");

            assertThat(kvctl.run("leave g2 --no-wait --timeout 8s")
                            .assertExitCode(9)
                            .err())
                    .contains("g2 has lost its majority", "kvctl mend");
            // The rejected "leave" command started no migration that would block this change.
            kvctl.run("replica add g1 n4").assertSuccess();
            kvctl.run("start all");
            kvctl.run("leave g2 --wait").assertSuccess();

            for (String repeated :
                    List.of("leave g2", "join g1 n1 n2 n3 n4", "replica add g1 n4", "rebalance", "rebalance")) {
                assertThat(kvctl.run(repeated).assertSuccess().out())
                        .as(repeated)
                        .startsWith("configuration ");
            }
        }
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3})
    void consecutiveReplicaChangesDoNotUndoEachOther(long seed) {
        try (SimulatedShell kvctl = new SimulatedShell(seed, 5, home)) {
            // The injected network delay makes the nodes' shard maps lag behind the controller's latest configuration.
            kvctl.run("delay all 200ms").assertSuccess();

            for (String change :
                    List.of("add g1 n4", "add g1 n5", "remove g1 n4", "remove g1 n1", "add g1 n4", "add g1 n1")) {
                kvctl.run("replica " + change).assertSuccess();
            }

            assertThat(kvctl.run("query --no-header").assertSuccess().out()).contains("g1\t1\tn1 n2 n3 n4 n5\t");
        }
    }
}
