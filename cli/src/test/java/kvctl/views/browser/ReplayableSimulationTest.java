package kvctl.views.browser;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.TestSet;
import kvctl.ops.monitor.SnapshotJsonEncoder;
import kvctl.text.ExitCode;
import kvctl.views.lesson.Lesson;
import kvctl.views.lesson.LessonCluster;
import kvctl.views.lesson.LessonRunner;
import kvctl.views.lesson.LessonView;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the cluster of the in-browser simulation on the JVM. */
@Tag("ci")
final class ReplayableSimulationTest {
    private static final int SEEDS = Integer.getInteger("kvctl.seeds", TestSet.IS_SOAK ? 10 : 2);

    private static void advanceTicks(ReplayableSimulation simulation, int ticks) {
        for (int i = 0; i < ticks; i++) {
            simulation.tick();
        }
    }

    static List<String> lessons() {
        return SimulatedLessonCluster.filterSupportedLessons(Lesson.loadStandardLessons()).stream()
                .filter(lesson -> lesson.lecture().equals("Raft"))
                .map(Lesson::name)
                .toList();
    }

    @Test
    void offersLessonsThatNeedNoDisksOrTransactions() {
        assertThat(lessons())
                .containsExactly(
                        "commit",
                        "crash",
                        "minority",
                        "overwritten",
                        "restriction",
                        "figure-8",
                        "split-vote",
                        "nobody-wins",
                        "behind",
                        "retry",
                        "stale",
                        "lost-write");
    }

    @ParameterizedTest
    @MethodSource("lessons")
    void lessonRunsAsScriptedAndLeavesClusterHealthy(String name) {
        for (int seed = 1; seed <= SEEDS; seed++) {
            ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(seed);
            SimulatedLessonCluster cluster = new SimulatedLessonCluster(simulation, simulation::tick);
            List<String> leftoverFaults = List.of("slow", "pause n2", "cut n1-n3", "kill n4");
            cluster.runCommand(leftoverFaults.get(seed % leftoverFaults.size()), LessonCluster.CommandRunMode.VISIBLE);
            LessonView view = new SlowStudentLessonView(simulation, new Random(seed), 300, null);
            assertThat(new LessonRunner(
                                    cluster, Lesson.findByName(Lesson.loadStandardLessons(), name), view, () -> false)
                            .run())
                    .as("seed %d", seed)
                    .endsWith(" right.");
            assertThat(cluster.findHealthProblem()).isNull();
            assertThat(cluster.faults()).hasSize(seed % leftoverFaults.size() == 0 ? 1 : 0);
        }
    }

    @ParameterizedTest
    @MethodSource("lessons")
    void lessonLeavesExistingKeysUnchanged(String name) {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        SimulatedLessonCluster cluster = new SimulatedLessonCluster(simulation, simulation::tick);
        LessonCluster.CommandRunMode mode = LessonCluster.CommandRunMode.QUIET;
        List<String> keys = List.of("lesson", "lesson.tmp1");
        keys.forEach(key -> cluster.runCommand("put " + key + " mine", mode));
        LessonView view = new SlowStudentLessonView(simulation, new Random(1), 300, null);
        new LessonRunner(cluster, Lesson.findByName(Lesson.loadStandardLessons(), name), view, () -> false).run();
        assertThat(keys)
                .extracting(key -> cluster.runCommand("get " + key, mode).output())
                .containsOnly("mine");
        assertThat(cluster.runCommand("get lesson.tmp2", mode).exitCode()).isEqualTo(3);
    }

    @ParameterizedTest
    @ValueSource(strings = {"kill n2", "pause n3", "isolate n4"})
    void lessonRemovesFaultThatUserInjectsDuringIt(String interferingCommand) {
        for (int seed = 1; seed <= SEEDS; seed++) {
            ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(seed);
            LessonCluster cluster = new SimulatedLessonCluster(simulation, simulation::tick);
            LessonView view = new SlowStudentLessonView(simulation, new Random(seed), 300, interferingCommand);
            assertThat(new LessonRunner(
                                    cluster,
                                    Lesson.findByName(Lesson.loadStandardLessons(), "minority"),
                                    view,
                                    () -> false)
                            .run())
                    .as("seed %d", seed)
                    .endsWith(" right.");
        }
    }

    @Test
    void retryWithTheIdThatTheClientChoseIsSkipped() {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        SimulatedLessonCluster cluster = new SimulatedLessonCluster(simulation, simulation::tick);
        LessonCluster.CommandRunMode mode = LessonCluster.CommandRunMode.QUIET;
        cluster.runCommand("append k x", mode);
        cluster.runCommand("append k x --request-id 1-51a7000000000000-1", mode);
        assertThat(cluster.runCommand("get k", mode).output()).isEqualTo("x");
    }

    @Test
    void leaderIsElectedWithinOneSecond() {
        for (int seed = 1; seed <= 200; seed++) {
            ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(seed);
            advanceTicks(simulation, 10);
            assertThat(simulation.cluster().findHealthProblem())
                    .as("seed %d", seed)
                    .isNull();
        }
    }

    /**
     * Submits random command lines, which also verifies that invalid input causes nothing worse than an error result.
     */
    @Test
    void sameSeedAndCommandsReproduceEverySnapshot() {
        List<String> tokens = List.of(
                ("put append get delete kill start pause resume isolate partition cut delay heal mend slow campaign snapshot transfer"
                                + " n1 n2 n3 n4,n5 n1-n2 all leader g1 off 300ms 0 a ' --timeout --from --read stale -")
                        .split(" "));
        for (int seed = 1; seed <= SEEDS; seed++) {
            Random random = new Random(seed);
            ReplayableSimulation first = SimulatedLessonClusters.createRaftGroup(seed);
            List<String> snapshots = new ArrayList<>();
            List<LessonCluster.CommandResult> results = new ArrayList<>();
            for (int tick = 0; tick < 600; tick++) {
                StringBuilder line = new StringBuilder(tokens.get(random.nextInt(17)));
                random.ints(random.nextInt(3), 17, tokens.size())
                        .forEach(i -> line.append(' ').append(tokens.get(i)));
                first.submitCommand(line.toString(), 2_000, results::add);
                first.tick();
                snapshots.add(snapshotJson(first));
            }
            ReplayableSimulation replay =
                    ReplayableSimulation.ofRaftGroup(seed, first.commandLog(), ThreadCoroutine::new);
            for (String snapshot : snapshots) {
                replay.tick();
                assertThat(snapshotJson(replay)).isEqualTo(snapshot);
            }
            advanceTicks(first, 300);
            assertThat(results.size()).as("finished commands").isEqualTo(600);
            first.rewindTo(200);
            assertThat(snapshotJson(first)).isEqualTo(snapshots.get(199));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "delay n1-n2 0",
                "cut n1-n2 --for 5s",
                "cut n1-n9",
                "transfer g9 n1",
                "campaign g9 n1",
                "snapshot g9",
                "get a --read stale:500ms",
                "drop-message 99",
                "put a --ttl"
            })
    void rejectsUnsupportedOrInvalidArguments(String line) {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        List<Integer> codes = new ArrayList<>();
        simulation.submitCommand(line, 2_000, result -> codes.add(result.exitCode()));
        assertThat(codes).containsExactly(2);
        assertThat(simulation.cluster().faults()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"heal f99", "pause n1", "resume n1"})
    void commandThatCannotApplyIsAConflict(String line) {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        simulation.submitCommand("kill n1", 2_000, result -> {});
        List<Integer> codes = new ArrayList<>();
        simulation.submitCommand(line, 2_000, result -> codes.add(result.exitCode()));
        assertThat(codes).containsExactly(ExitCode.CONFLICT.code());
    }

    /** The group has no controller, so it cannot run the CLI's transcripts. */
    @ParameterizedTest
    @CsvSource(delimiter = ';', quoteCharacter = '"', textBlock = """
            pause n1;                            7; n1 is killed: nothing to pause.
            campaign g1 n1;                      4; does not respond
            snapshot n2;                         2; 'n2' is a node, not a group.
            transfer g1 n1;                      5; n1 does not lead g1 yet.
            kill n2 n3 -o csv;                   0; n3,killed,3,,,g1
            campaign g1 n2 n3 -o csv;            0; g1,n2 n3
            snapshot g1 -o csv;                  0; n2,2
            get a --from follower:g1;            3; not found
            mend -o csv;                         0; n1,started
            """)
    void commandsUseTheOperationsAndRenderersOfTheCli(String line, int exitCode, String text) {
        SimulatedLessonCluster cluster =
                (SimulatedLessonCluster) SimulatedLessonClusters.startRaftGroup("transfer g1 n2", "kill n1");
        LessonCluster.CommandResult result = cluster.runCommand(line, LessonCluster.CommandRunMode.QUIET);
        assertThat(result.output() + result.error()).contains(text);
        assertThat(result.exitCode()).isEqualTo(exitCode);
    }

    @ParameterizedTest
    @CsvSource(delimiter = ';', textBlock = """
            cut n1;                   8;  heal n1
            cut n1 n2;                2;  heal n2
            delay n1 200ms;           8;  mend n1
            partition n1 | n2 n3;     16; heal n1 n2 n3
            partition n1,n2 n3,n4,n5; 12; heal f1
            """)
    void faultsAndRepairsAcceptNodes(String fault, int ruleCount, String repair) {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        simulation.submitCommand(fault, 2_000, result -> {});
        assertThat(simulation.cluster().faults().get(0).rules()).hasSize(ruleCount);
        simulation.submitCommand(repair, 2_000, result -> {});
        assertThat(simulation.cluster().faults()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = ';', textBlock = """
            partition n1,n2 n3; one side or several
            put a 1 | cat;      unquoted |
            """)
    void ambiguousCommandIsRefused(String line, String message) {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        List<String> errors = new ArrayList<>();
        simulation.submitCommand(line, 2_000, result -> errors.add(String.valueOf(result.error())));
        assertThat(errors).singleElement().asString().contains(message);
        assertThat(simulation.cluster().faults()).isEmpty();
    }

    @Test
    void droppedMessageNeverArrivesEvenAfterRewind() {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        advanceTicks(simulation, 10);
        simulation.submitCommand("slow", 2_000, result -> {});
        simulation.submitCommand("put a 1", 2_000, result -> {});
        simulation.tick();
        Matcher message = Pattern.compile("\"id\":(\\d+),\"from\":\\d,\"to\":(\\d)[^}]*\\[a=1]")
                .matcher(((SimulatedRaftGroup) simulation.cluster()).messages().toJson());
        assertThat(message.find()).isTrue();
        simulation.submitCommand("drop-message " + message.group(1), 2_000, result -> {});
        String frame = simulation.cluster().encodeFrame();
        simulation.tick();
        simulation.rewindTo(11);
        assertThat(simulation.cluster().encodeFrame()).isEqualTo(frame);
        simulation.submitCommand("log", 2_000, result -> {}); // This discards the commands that are still to come.
        advanceTicks(simulation, 7);
        simulation.rewindTo(18);
        assertThat(((SimulatedRaftGroup) simulation.cluster()).cluster().nodes())
                .filteredOn(node -> node.status(SimulatedRaftGroup.GROUP_ID).lastLogIndex() < 2)
                .extracting(node -> Integer.toString(node.nodeId()))
                .containsExactly(message.group(2));
    }

    @Test
    void rewindInterruptsPendingWrite() {
        ReplayableSimulation simulation = SimulatedLessonClusters.createRaftGroup(1);
        simulation.submitCommand("kill n1 n2 n3", 2_000, result -> {});
        List<Integer> codes = new ArrayList<>();
        simulation.submitCommand("put a 1", 2_000, result -> codes.add(result.exitCode()));
        advanceTicks(simulation, 5);
        simulation.rewindTo(2);
        assertThat(codes).containsExactly(ExitCode.INTERRUPTED.code());
    }

    private static String snapshotJson(ReplayableSimulation simulation) {
        return SnapshotJsonEncoder.encodeSnapshot(
                simulation.cluster().captureState(), simulation.cluster().nowMs(), false);
    }
}
