package kvctl.cli.ui.browser;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import kvctl.cli.core.monitor.SnapshotJson;
import kvctl.cli.ui.lesson.Lesson;
import kvctl.cli.ui.lesson.LessonCluster;
import kvctl.cli.ui.lesson.LessonRunner;
import kvctl.cli.ui.lesson.LessonView;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the cluster of the in-browser simulation on the JVM. */
final class PlaybackTest {
    private static final int SEEDS = Integer.getInteger("kvctl.seeds", 10);

    /**
     * A lesson view that imitates students who think about each question for up to 30 seconds.
     *
     * @param interferingCommand a command to run at each question, or null for none
     */
    private record Thinking(Playback playback, Random random, String click) implements LessonView {
        @Override
        public boolean agreesToMend(String problem) {
            return true;
        }

        @Override
        public void begin(String title, int groupId) {}

        @Override
        public void step(int number, int steps) {}

        @Override
        public void say(String text) {
            assertThat(text).doesNotContain("{");
        }

        @Override
        public Reply ask(String question, List<String> choices) {
            if (click != null) {
                playback.order(click, 2_000, ran -> {});
            }
            pass(playback, random.nextInt(300));
            return new Reply(Wish.GO_ON, 1);
        }

        @Override
        public void runs(String command) {}

        @Override
        public void ran(String printed, String error) {}

        @Override
        public void answer(int number, String choice, String verdict) {}

        @Override
        public Wish next() {
            return Wish.GO_ON;
        }

        @Override
        public boolean seesPicture() {
            return true;
        }
    }

    private static void pass(Playback playback, int ticks) {
        for (int i = 0; i < ticks; i++) {
            playback.tick();
        }
    }

    static List<String> lessons() {
        return VirtualLessons.among(Lesson.all()).stream().map(Lesson::name).toList();
    }

    @Test
    void theLessonsWithoutDisksAndSessionsAreThere() {
        assertThat(lessons())
                .containsExactly(
                        "crash", "minority", "overwritten", "split-vote", "nobody-wins", "stale", "lost-write");
    }

    @ParameterizedTest
    @MethodSource("lessons")
    void aLessonGoesAsItSaysAndLeavesASoundCluster(String name) {
        for (int seed = 1; seed <= SEEDS; seed++) {
            Playback playback = new Playback(seed, List.of());
            LessonCluster cluster = new VirtualLessons(playback, playback::tick);
            List<String> left = List.of("slow", "pause n2", "cut n1-n3", "kill n4");
            cluster.run(left.get(seed % left.size()), LessonCluster.Manner.SHOWN);
            LessonView audience = new Thinking(playback, new Random(seed), null);
            assertThat(new LessonRunner(cluster, Lesson.named(Lesson.all(), name), audience, () -> false).give())
                    .as("seed %d", seed)
                    .endsWith(" right.");
            assertThat(cluster.unhealthy()).isNull();
            assertThat(cluster.faults()).hasSize(seed % left.size() == 0 ? 1 : 0);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"kill n2", "pause n3", "isolate n4"})
    void aLessonUndoesAClickThatIsInItsWay(String click) {
        for (int seed = 1; seed <= SEEDS; seed++) {
            Playback playback = new Playback(seed, List.of());
            LessonCluster cluster = new VirtualLessons(playback, playback::tick);
            LessonView audience = new Thinking(playback, new Random(seed), click);
            assertThat(new LessonRunner(cluster, Lesson.named(Lesson.all(), "minority"), audience, () -> false).give())
                    .as("seed %d", seed)
                    .endsWith(" right.");
        }
    }

    @Test
    void aLeaderIsElectedWithinASecond() {
        for (int seed = 1; seed <= 200; seed++) {
            Playback playback = new Playback(seed, List.of());
            pass(playback, 10);
            assertThat(playback.commands().unhealthy()).as("seed %d", seed).isNull();
        }
    }

    /**
     * Submits random command lines, which also verifies that invalid input causes nothing worse than an error result.
     */
    @Test
    void theSeedAndTheOrdersRepeatEveryMoment() {
        List<String> words = List.of(
                ("put append get delete kill start pause resume isolate partition cut delay heal mend slow campaign transfer"
                                + " n1 n2 n3 n4,n5 n1-n2 all leader g1 off 300ms 0 a ' --timeout --from --read stale -")
                        .split(" "));
        for (int seed = 1; seed <= SEEDS; seed++) {
            Random random = new Random(seed);
            Playback first = new Playback(seed, List.of());
            List<String> moments = new ArrayList<>();
            for (int tick = 0; tick < 600; tick++) {
                StringBuilder line = new StringBuilder(words.get(random.nextInt(17)));
                random.ints(random.nextInt(3), 17, words.size())
                        .forEach(i -> line.append(' ').append(words.get(i)));
                first.order(line.toString(), 2_000, ran -> {});
                first.tick();
                moments.add(moment(first));
            }
            Playback linked = new Playback(seed, first.orders());
            for (String moment : moments) {
                linked.tick();
                assertThat(moment(linked)).isEqualTo(moment);
            }
            first.goBackTo(200);
            assertThat(moment(first)).isEqualTo(moments.get(199));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "delay n1-n2 0",
                "cut n1-n2 --for 5s",
                "cut n1-n2 n3-n4",
                "get a --read stale:500ms",
                "heal f99",
                "put a --ttl"
            })
    void whatIsNotDoneAsAShellWouldIsRefused(String line) {
        Playback playback = new Playback(1, List.of());
        List<Integer> codes = new ArrayList<>();
        playback.order(line, 2_000, ran -> codes.add(ran.code()));
        assertThat(codes).containsExactly(2);
        assertThat(playback.group().faults()).isEmpty();
    }

    @Test
    void aWriteThatWaitsIsNotDoneBecauseTimeGoesBack() {
        Playback playback = new Playback(1, List.of());
        playback.order("kill n1 n2 n3", 2_000, ran -> {});
        List<Integer> codes = new ArrayList<>();
        playback.order("put a 1", 2_000, ran -> codes.add(ran.code()));
        pass(playback, 5);
        playback.goBackTo(2);
        assertThat(codes).containsExactly(ExitCode.INTERRUPTED.code());
    }

    private static String moment(Playback playback) {
        return SnapshotJson.moment(playback.group().look(), playback.group().nowMs(), text -> true);
    }
}
