package kvctl.cli.ui.lesson;

import static org.assertj.core.api.Assertions.assertThat;

import kvctl.cli.ui.browser.SimulatedLessonClusters;
import org.junit.jupiter.api.Test;

/** Tests the order in which {@link LessonRunner} shows and performs the parts of a step. */
final class LessonRunnerTest {
    @Test
    void questionDoesNotPreviewFaultWhoseNodeIsSavedAfterIt() {
        LessonRecorder recorder = new LessonRecorder(SimulatedLessonClusters.startSharded());
        recorder.storedValues.put("node", "n5");

        recorder.run("""
                == saved: A saved node

                Text.
                ? What happens?
                + nothing
                - something
                % get node => save victim=value
                $ pause n6
                $ kill {victim}
                """);

        assertThat(recorder.transcript)
                .filteredOn(event -> event.startsWith("previewFaults"))
                .singleElement()
                .asString()
                .contains("pause n6")
                .doesNotContain("kill");
        assertThat(recorder.commands).extracting(Object::toString).contains("kill <n5>");
    }

    @Test
    void experimentIsUndoneBeforeNextQuestion() {
        LessonRecorder recorder = new LessonRecorder(SimulatedLessonClusters.startSharded());
        recorder.experimentsOnce = true;
        recorder.run("== mine: Mine\n$ put a 1\n\n? What happens?\n+ nothing\n- something");
        assertThat(recorder.transcript)
                .filteredOn(event -> event.matches("(showRestoring|onStepStarted|askQuestion|runs put).*"))
                .containsExactly(
                        "onStepStarted [1, 2]",
                        "runs put <a> <1>",
                        "showRestoring [true]",
                        "runs put <a> <1>",
                        "showRestoring [false]",
                        "onStepStarted [2, 2]",
                        "askQuestion [What happens?, [nothing, something]]");
    }
}
