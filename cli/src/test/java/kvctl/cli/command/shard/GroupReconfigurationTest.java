package kvctl.cli.command.shard;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import kvctl.cli.SimulatedShell;
import org.junit.jupiter.api.Test;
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
                    .contains("Not changed. g2 has no majority: n4 and n5 are down.", "start n4' or");
            // The rejected "leave" command started no migration that would block this change.
            kvctl.run("replica add g1 n4 --no-wait").assertSuccess();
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

    @Test
    void changesReportTheirEffectAndAnUndoThatRestoresTheConfiguration() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(1, 5, home)) {
            for (int i = 0; i < 40; i++) {
                kvctl.run("put k" + i + " v").assertSuccess();
            }
            assertUndoable(kvctl, "join g2", "g2 joins on n1, n4 and n5, and takes 6 of the 12 shards.");
            kvctl.run("join g2 n3 n4 n5 --weight 3").assertSuccess();
            assertUndoable(kvctl, "move 0 g2", "Shard 0 moves from g1 to g2.");
            assertUndoable(kvctl, "leave g2", "g2 leaves, and hands its 9 shards to g1.");

            long keysOfG2 = kvctl.run("shards -o tsv")
                    .out()
                    .lines()
                    .map(line -> line.split("\t"))
                    .filter(cells -> cells[1].equals("g2"))
                    .mapToLong(cells -> Long.parseLong(cells[4]))
                    .sum();
            assertThat(kvctl.run("leave g2").out())
                    .containsPattern("Moved 9 shards with " + keysOfG2 + " keys in [0-9.]+ m?s. Shards now: g1 12.\n");
            assertThat(kvctl.run("move 0 g1").out()).isEqualTo("The shard is already there; nothing changed.\n");
        }
    }

    private static void assertUndoable(SimulatedShell kvctl, String command, String effect) {
        String before = kvctl.run("query -o tsv").assertSuccess().out();
        String out = kvctl.run(command).assertSuccess().out();
        assertThat(out).startsWith(effect + "\n").doesNotContain("configuration");
        assertThat(kvctl.run("query -o tsv").out()).isNotEqualTo(before);

        kvctl.run(out.replaceFirst("(?s).*\nundo: kvctl( -c \\S+)? ", "").strip())
                .assertSuccess();

        assertThat(kvctl.run("query -o tsv").out()).isEqualTo(before);
    }

    @Test
    void joinWithoutNodesAvoidsNodesThatAreDownAndCanBeRepeated() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(1, 5, home)) {
            kvctl.run("kill n4");
            assertThat(kvctl.run("join g2").assertSuccess().out()).startsWith("g2 joins on n1, n2 and n5,");
            assertThat(kvctl.run("join g2").assertSuccess().out()).isEqualTo("Already done; nothing changed.\n");
            assertThat(kvctl.run("join n6").assertExitCode(2).err()).contains("node add n6");
        }
    }

    @Test
    void groupWithoutMajorityIsExplainedByShardsAndByAStalledMove() {
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(1, 5, home)) {
            kvctl.run("join g2 n1 n4 n5").assertSuccess();
            kvctl.run("isolate n4 n5").assertSuccess();

            assertThat(kvctl.run("shards").assertSuccess().out())
                    .containsPattern("11 +g2 +no majority")
                    .contains("Reads and writes fail for the keys of g2: n4 and n5 are cut off", "heal f1");
            assertThat(kvctl.runAndCancelAfter(8_000, "move 0 g2 --yes").err())
                    .containsOnlyOnce("can't finish, because g2 has no majority.")
                    .contains("'isolate n4 n5' is active.", "heal f1");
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
                kvctl.run("replica " + change + " --no-wait").assertSuccess();
            }

            assertThat(kvctl.run("query --no-header").assertSuccess().out()).contains("g1\t1\tn1 n2 n3 n4 n5\t");
        }
    }
}
