package kvctl.cli.ui.lesson;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the rules that the texts of all lessons follow. */
final class LessonTest {
    @Test
    void questionsAnnounceTheirFaultsAsFuture() {
        assertThat(Lesson.loadStandardLessons().stream()
                        .flatMap(lesson -> lesson.steps().stream())
                        .filter(step -> !step.question().isEmpty()
                                && !step.faultCommands().isEmpty()))
                .isNotEmpty()
                .allSatisfy(step -> assertThat(step.question()).startsWith("Next we "));
    }

    @Test
    void everyLessonHasTakeawayWithoutVariables() {
        assertThat(Lesson.loadStandardLessons())
                .allSatisfy(lesson -> assertThat(lesson.takeaway()).isNotEmpty().doesNotContain("{"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"Raft", "Sharding"})
    void positionOfCorrectChoiceVaries(String lecture) {
        List<String> positions = Lesson.loadStandardLessons().stream()
                .filter(lesson -> lesson.lecture().equals(lecture))
                .flatMap(lesson -> lesson.steps().stream())
                .filter(step -> !step.question().isEmpty())
                .map(step -> Integer.toString(step.correctChoice()))
                .toList();
        assertThat(String.join("", positions)).doesNotContainPattern("(.)\\1\\1");
        for (String position : List.of("1", "2", "3")) {
            assertThat(positions).filteredOn(position::equals).hasSizeGreaterThanOrEqualTo(positions.size() / 4);
        }
    }
}
