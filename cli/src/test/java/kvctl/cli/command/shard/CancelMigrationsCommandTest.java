package kvctl.cli.command.shard;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.cli.SimulatedShell;
import kvctl.client.KvClient;
import kvctl.node.health.GroupDiagnosis;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.protocol.Change;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.Placement;
import kvctl.protocol.ShardMap;
import kvctl.sim.SeedRange;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the commands that take a change back on a simulated cluster, whose controller and g1 are on n1 to n3. */
class CancelMigrationsCommandTest {
    private static final int NODES = 7;
    private static final int KEYS = 30;

    @TempDir
    Path home;

    private SimulatedShell kvctl;

    @AfterEach
    void close() {
        kvctl.close();
    }

    private void start(long seed, Placement placement) {
        kvctl = SimulatedShell.withPlacement(seed, NODES, placement, home);
        IntStream.range(0, KEYS).forEach(i -> run("put key" + i + " value" + i));
    }

    private String run(String... lines) {
        String out = "";
        for (String line : lines) {
            out = kvctl.run(line).assertSuccess().out();
        }
        return out;
    }

    static Stream<Arguments> changesAndPlacements() {
        return Stream.of("join g3 n5 n6 n7", "leave g1", "move 0 OTHER")
                .flatMap(change -> Stream.of(Placement.BALANCED, new Placement(Placement.DEFAULT_VNODES))
                        .map(placement -> Arguments.of(change, placement)));
    }

    private String resolve(String change) {
        return change.replace("OTHER", kvctl.diagnose().map().owner(0).name().equals("g1") ? "g2" : "g1");
    }

    @ParameterizedTest
    @MethodSource("changesAndPlacements")
    void undoLinesOfAFrozenChangeRestoreTheConfiguration(String change, Placement placement) {
        start(1, placement);
        String before = run("join g2 n4 n5 n6 --wait", "query");
        String out = run("migrate pause --at freeze", resolve(change) + " --no-wait -o table");
        kvctl.cluster().runFor(2_000);
        assertThat(kvctl.run("join g9 n1").assertExitCode(7).err()).contains("migrate resume", "migrate cancel");

        out.lines()
                .filter(line -> line.startsWith("undo: "))
                .forEach(line -> run(line.replaceFirst("undo: kvctl -c \\S+ ", "")));

        assertThat(run("query")).isEqualTo(before);
        kvctl.cluster().awaitQuiescenceAndVerify();
    }

    @Test
    void finishedShardsStayAndKeepTheirGroup() {
        start(1, Placement.BALANCED);
        run("migrate slow 1s", "join g2 n4 n5 n6 --no-wait", "sleep 3800ms");

        assertThat(run("migrate cancel")).contains("g1\tg2\tfinished", "g1\tg2\tcancelled");
        assertThat(run("query")).contains("g2\t1\tn4 n5 n6\t2\t6-7");
        assertThat(run("migrate cancel -o table")).contains("No shard is moving");
    }

    @Test
    void frozenShardWithALostTargetIsExplained() {
        start(1, Placement.BALANCED);
        run("migrate pause --at freeze", "join g2 n4 --no-wait", "sleep 3s", "kill n4");

        SimulatedShell.CommandResult result = kvctl.run("migrate cancel").assertExitCode(7);

        assertThat(result.out()).contains("cancelled", "pending");
        assertThat(result.err()).contains("After the freeze", "g2 has no majority", "start n4");
        assertThat(run("start n4", "wait migrated", "query")).doesNotContain("g2");
    }

    @ParameterizedTest
    @CsvSource({
        "sleep 1ms, join g2 n4 --wait",
        "sleep 1ms, explain join g2 n4",
        "join g2 n4 --no-wait, join g2 n4",
        "join g2 n4 --no-wait; replica add g1 n5 --no-wait, join g2 n4"
    })
    void waitingCommandReportsTheCancellation(String setup, String line) {
        start(1, Placement.BALANCED);
        run(("migrate pause; " + setup).split("; "));
        KvClient other = kvctl.cluster().client(null, 5_000);
        kvctl.cluster()
                .later(
                        5_000,
                        () -> other.admin()
                                .configurationAsync(0)
                                .thenAccept(latest -> other.admin()
                                        .cancelMigrationsAsync(
                                                latest.configuration().number())));

        assertThat(kvctl.runAndCancelAfter(30_000, line).assertExitCode(7).err())
                .contains("cancelled", "6 of 6 shards");
    }

    static Stream<Arguments> cancelledChanges() {
        return Stream.of(Placement.BALANCED, new Placement(Placement.DEFAULT_VNODES))
                .flatMap(placement -> Stream.of(
                        Arguments.of(placement, "sleep 1ms", "join g2 n4"),
                        Arguments.of(placement, "sleep 1ms", "join g2 n4 g3 n5 g4 n6"),
                        Arguments.of(placement, "join g2 n4 g3 n5 g4 n6 g5 n7 --wait", "leave g2 g3 g4 g5")));
    }

    @ParameterizedTest
    @MethodSource("cancelledChanges")
    void repeatedCommandFinishesAHalfCancelledChange(Placement placement, String setup, String change) {
        start(1, placement);
        run(setup, "migrate slow 1s", change + " --no-wait");
        List<String> planned = shardCounts();
        run("sleep 3800ms", "migrate cancel", "migrate slow off");
        List<String> partial = shardCounts();
        assertThat(partial).isNotEqualTo(planned);

        assertThat(run(change + " --plan")).contains("g1");
        assertThat(shardCounts()).isEqualTo(partial);
        assertThat(run(change + " --wait -o tsv").lines()).hasSize(2);

        assertThat(shardCounts()).isEqualTo(planned);
        assertThat(run(change)).contains("Already done");
        IntStream.range(0, KEYS).forEach(i -> assertThat(run("get key" + i)).isEqualTo("value" + i));
    }

    private List<String> shardCounts() {
        return run("query")
                .lines()
                .map(row -> row.split("\t", -1))
                .map(row -> row[0] + " " + row[3])
                .sorted()
                .toList();
    }

    @Test
    void joinUndoesAHalfCancelledLeave() {
        start(1, Placement.BALANCED);
        String before = run("join g2 n4 --wait", "query");
        run("migrate slow 1s", "leave g2 --no-wait", "sleep 3800ms", "migrate cancel", "migrate slow off");

        assertThat(kvctl.run("join g2 n4 --no-wait").assertExitCode(7).err()).contains("without --no-wait");
        assertThat(run("join g2 n4", "query")).isEqualTo(before);
    }

    @Test
    void interruptedContinuationCanBeRepeated() {
        start(1, Placement.BALANCED);
        String planned = run("migrate slow 1s", "join g2 n4 --no-wait", "query");
        run("sleep 3800ms", "migrate cancel");
        kvctl.run("join g2 n4 --max-wait 1s").assertExitCode(10);
        run("migrate cancel");
        kvctl.run("join g2 n4 --max-wait 1s").assertExitCode(10);

        assertThat(run("join g2 n4", "query")).isEqualTo(planned);
    }

    @Test
    void repeatedJoinKeepsAShardThatWasMovedAway() {
        start(1, Placement.BALANCED);
        String moved = run("join g2 n4 --wait", "move 6 g1 --wait", "query");

        assertThat(run("join g2 n4 --wait")).contains("Already done");
        assertThat(run("query")).isEqualTo(moved);
    }

    @Test
    void repeatedJoinFailsWhileItsCancellationIsUndecided() {
        start(1, Placement.BALANCED);
        run("migrate pause --at freeze", "join g2 n4 --no-wait", "sleep 3s", "kill n4");
        kvctl.run("migrate cancel").assertExitCode(7);

        kvctl.run("join g2 n4 --yes --no-wait").assertExitCode(7);
    }

    @Test
    void repeatedJoinFailsIfTheSourceCannotReportItsShards() {
        start(1, Placement.BALANCED);
        run("join g2 n4 --wait", "leave g1 --wait", "migrate slow 1s", "join g3 n5 --no-wait", "sleep 3800ms");
        run("migrate cancel", "kill n4");

        assertThat(kvctl.run("join g3 n5")
                        .assertExitCode(ExitCode.NO_QUORUM.code())
                        .err())
                .contains("start n4");
    }

    @Test
    void replicaChangeFailsIfItsGroupLeavesMeanwhile() {
        start(1, Placement.BALANCED);
        run("join g2 n4 --wait", "isolate n5");
        KvClient other = kvctl.cluster().client(null, 5_000);
        kvctl.cluster().later(5_000, () -> other.admin().reconfigureAsync(new Change.Leave(List.of("g2")), 0, false));

        assertThat(kvctl.run("replica add g2 n5 --wait").assertExitCode(7).err())
                .contains("g2 has left");
    }

    @Test
    void nodeIsRemovedWhileItsGroupsMigrate() {
        start(1, Placement.BALANCED);
        run(
                "join g2 n3 n4 n5 --wait",
                "migrate pause --at catch-up",
                "leave g1 --no-wait",
                "sleep 2s",
                "kill n3",
                "node remove n3");

        assertThat(run("migrations --phases")).contains("catch-up");
        assertThat(run("mend", "wait migrated", "query")).doesNotContain("g1", "n3");
    }

    @Test
    void mendEndsAPlainPause() {
        start(1, Placement.BALANCED);
        run("migrate pause", "join g2 n4 --no-wait", "mend", "wait migrated");

        assertThat(kvctl.diagnose().map().migrationSettings()).isEqualTo(ShardMap.MigrationSettings.FREE);
    }

    static LongStream seeds() {
        return SeedRange.fromProperties(System.getProperties(), TestSet.IS_SOAK ? 400 : 10)
                .seeds();
    }

    /** Follows the manual's procedure for lost nodes from a random state. */
    @ParameterizedTest
    @MethodSource("seeds")
    void G17_documentedCommandsSettleTheClusterWithoutItsLostNodes(long seed) {
        RandomGenerator random = new SplittableRandom(seed);
        Object[] change = pick(random, changesAndPlacements().toList()).get();
        start(seed, (Placement) change[1]);
        run("join g2 " + pick(random, List.of("n2 n3 n4", "n4", "n3 n4 n5")) + " --wait");
        int phase = random.nextInt(MigrationPhase.values().length + 1);
        run("migrate pause" + (phase == 0 ? "" : " --at " + MigrationPhase.values()[phase - 1].word()));
        run(resolve((String) change[0]) + " --no-wait", "sleep 4s");
        List<String> lost = loseNodes(random);
        assertThat(lost).isNotEmpty();
        if (random.nextBoolean()) {
            // This first attempt leaves a group that has lost its majority with a change that can never finish.
            run("rebalance --without " + String.join(",", lost) + " --no-wait");
        }

        run("migrate cancel", "migrate resume", "sleep 4s");
        List<String> lostGroups = kvctl.diagnose().groups().stream()
                .filter(GroupDiagnosis::needsRepair)
                .map(GroupDiagnosis::name)
                .toList();
        if (!lostGroups.isEmpty()) {
            run("leave " + String.join(" ", lostGroups) + " --wait");
        }
        run("rebalance --without " + String.join(",", lost) + " --wait");
        lost.forEach(node -> run("node remove " + node + " --yes"));

        run("wait migrated", "wait healthy", "join g9 --wait");
        assertThat(kvctl.diagnose().nodes()).hasSize(NODES - lost.size());
        IntStream.range(0, KEYS).forEach(i -> assertThat(run("get key" + i)).isEqualTo("value" + i));
    }

    private static <T> T pick(RandomGenerator random, List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    /** Kills as many nodes as leave a majority to the controller, and to each group that may have a shard's latest data. */
    private List<String> loseNodes(RandomGenerator random) {
        Diagnosis diagnosis = kvctl.diagnose();
        List<GroupDiagnosis> needed = new ArrayList<>(List.of(diagnosis.group(ShardMap.CONTROLLER)));
        diagnosis
                .shards()
                .forEach(shard -> needed.addAll(
                        shard.isFrozen() ? List.of(shard.owner(), shard.target()) : List.of(shard.server())));
        List<Integer> ids =
                new ArrayList<>(IntStream.rangeClosed(1, NODES).boxed().toList());
        Collections.shuffle(ids, new Random(random.nextLong()));
        List<Integer> lostIds = new ArrayList<>();
        for (Integer id : ids) {
            lostIds.add(id);
            if (needed.stream()
                    .anyMatch(group -> 2
                                    * group.members().stream()
                                            .filter(lostIds::contains)
                                            .count()
                            >= group.members().size())) {
                lostIds.remove(id);
            }
        }
        List<String> names = lostIds.stream().map(diagnosis.map()::nodeName).toList();
        run("kill " + String.join(" ", names), "sleep 4s");
        return names;
    }
}
