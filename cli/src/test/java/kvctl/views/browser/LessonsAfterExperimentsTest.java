package kvctl.views.browser;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.protocol.ShardMap;
import kvctl.views.lesson.Lesson;
import kvctl.views.lesson.LessonRunner;
import kvctl.views.lesson.LessonView;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs the lessons on sharding on a simulated cluster that a student has changed, before the lesson or during it. */
@Tag("ci")
final class LessonsAfterExperimentsTest {
    /** The commands that a student may have run before a lesson. None waits for its migrations. */
    private static final List<String> COMMON_EXPERIMENTS = List.of("join g3 n4 n5 n6", "leave g1", "check start");

    private static final List<String> RARE_EXPERIMENTS = List.of(
            "join g3 n1 n4 n5",
            "join g3 n2 n3 n6; leave g1",
            "join g3 n2 n3 n6; join g4 n1 n2 n4",
            "join g3 n1",
            "leave g2",
            "move 3 g1 --wait",
            "migrate pause --at freeze; join g3 n2 n3 n6",
            "migrate slow 60s",
            "put lesson mine; slow; kill n4 n6");

    private final ReplayableSimulation simulation = SimulatedLessonClusters.createSharded(1);
    private final SimulatedLessonCluster cluster = new SimulatedLessonCluster(simulation, simulation::tick);

    /** Returns every lesson on sharding with each of the experiments. */
    private static Stream<Arguments> combineLessonsWith(List<String> experiments) {
        return Lesson.loadStandardLessons().stream()
                .filter(lesson -> lesson.lecture().equals("Sharding"))
                .flatMap(lesson -> experiments.stream().map(lines -> Arguments.of(lesson.name(), lines)));
    }

    static Stream<Arguments> lessonsAndExperiments() {
        return Stream.concat(
                combineLessonsWith(COMMON_EXPERIMENTS),
                TestSet.IS_SOAK
                        ? combineLessonsWith(RARE_EXPERIMENTS)
                        : Stream.of(
                                Arguments.of("controller-down", "join g3 n1 n4 n5"),
                                Arguments.of("redirect", "migrate pause --at freeze; join g3 n2 n3 n6")));
    }

    @ParameterizedTest
    @MethodSource("lessonsAndExperiments")
    void lessonCompletesAndKeepsTheGroupsOfTheStudent(String name, String experiment) {
        List<String> groups = new ArrayList<>(List.of("g1", "g2"));
        for (String line : ("mend; put city Delhi; " + experiment).split("; ")) {
            SimulatedLessonClusters.run(cluster, line);
            if (line.startsWith("join ")) {
                groups.add(line.split(" ")[1]);
            } else if (line.startsWith("leave ")) {
                groups.remove(line.split(" ")[1]);
            }
        }

        runLesson(Lesson.findByName(Lesson.loadStandardLessons(), name), null);

        assertThat(cluster.shardMap().dataGroups())
                .extracting(ShardMap.Group::name)
                .containsExactlyInAnyOrderElementsOf(groups);
        SimulatedLessonClusters.run(cluster, "get city");
    }

    @ParameterizedTest
    @CsvSource({"join g3 n2 n3 n6", "leave g1", "leave g2", "move 3 g1"})
    void changeOfGroupsOrShardsDuringLessonIsUndone(String experiment) {
        SimulatedLessonClusters.run(cluster, "mend");
        List<String> owners = findOwners();

        runLesson(Lesson.findByName(Lesson.loadStandardLessons(), "redirect"), experiment);

        assertThat(findOwners()).isEqualTo(owners);
    }

    @ParameterizedTest
    @CsvSource({"* ring shards, g2", "* shards, g1"})
    void shardIsUnpinnedOnlyWhileLessonDrawsTheRing(String directive, String owner) {
        SimulatedLessonClusters.run(cluster, "mend");
        SimulatedLessonClusters.run(cluster, "move 3 g1 --wait");

        runLesson(
                Lesson.parse("== a: A\n? Why?\n+ so\n" + directive + "\n! " + owner + " serves shard 3")
                        .get(0),
                null);

        assertThat(findOwners().get(3)).isEqualTo("g1");
        SimulatedLessonClusters.run(cluster, "move 3 --unpin --wait");
        assertThat(findOwners().get(3)).isEqualTo("g2");
    }

    private List<String> findOwners() {
        ShardMap map = cluster.shardMap();
        return IntStream.of(map.shardGroups()).mapToObj(map::groupName).toList();
    }

    private void runLesson(Lesson lesson, String interferingCommand) {
        // The student always thinks long enough for the command to take effect.
        Random thinkingTime = new Random() {
            @Override
            public int nextInt(int bound) {
                return bound;
            }
        };
        LessonView view = new SlowStudentLessonView(simulation, thinkingTime, 5, interferingCommand);
        assertThat(new LessonRunner(cluster, lesson, view, () -> false).run()).endsWith(" right.");
    }
}
