package kvctl.views.lesson;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;

class WebLessonViewTest {
    private final Lesson lesson =
            Lesson.parse("== vote: A vote\n? Which?\n+ a\n- b\n\nText\n").get(0);
    private final AtomicReference<String> slide = new AtomicReference<>("");

    private WebLessonView startRun() {
        WebLessonView view = new WebLessonView(lesson, slide::set);
        view.stop(); // A stopped view does not wait for replies.
        view.onStepStarted(1, 2);
        return view;
    }

    private int askQuestion(WebLessonView view) {
        view.askQuestion("Which?", List.of("a", "b"));
        return Integer.parseInt(slide.get().replaceFirst(".*\"questionId\":(\\d+).*", "$1"));
    }

    @Test
    void questionKeepsItsIdOnlyWhileItsStepLasts() {
        WebLessonView view = startRun();
        int first = askQuestion(view);
        assertThat(askQuestion(view)).isEqualTo(first);
        view.onStepStarted(2, 2);
        assertThat(List.of(0, first, askQuestion(view), askQuestion(startRun())))
                .doesNotHaveDuplicates();
    }

    @Test
    void errorIsShownInFull() {
        String error = "No answer within 2 s (n1 is cut off). The write may still take effect.";
        startRun().showCommandResult("", error);
        assertThat(slide.get()).contains("error: " + error);
    }

    @Test
    void pictureStaysHeldOnlyForStepWithQuestion() {
        WebLessonView view = startRun();
        view.freezeVisualization();
        for (int step = 1; step <= 2; step++) {
            view.onStepStarted(step, 2);
            view.showText("Text");
            assertThat(slide.get()).contains("\"holds\":" + (step == 1));
        }
    }
}
