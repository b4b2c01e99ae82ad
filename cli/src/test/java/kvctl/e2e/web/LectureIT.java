package kvctl.e2e.web;

import static kvctl.TestSet.IS_SOAK;
import static kvctl.e2e.web.BrowserPage.buttonLookupScript;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.Chromium;
import kvctl.e2e.KvctlRunner;
import kvctl.views.lesson.Lesson;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Walks through every step of the lessons in the web UI, at the size of a projector, on one cluster.
 *
 * <p>{@code -Dkvctl.screenshots=DIR} saves a picture of every question, result and takeaway, and checks its layout.
 * {@code -Dkvctl.lessons=A,B} selects lessons, and {@code -Dkvctl.topology=class.yaml} selects another topology from
 * {@code examples}. {@code -Dkvctl.phone=DIR} saves the pictures of a {@link SpectatorPhone}.
 */
@Tag("alone") // Among other tests' nodes, the browser can get too little CPU time to respond.
@Timeout(value = 10, unit = TimeUnit.MINUTES)
final class LectureIT {
    private static final Path EXAMPLES = Path.of("../examples");
    private static final String SCREENSHOT_DIR = System.getProperty("kvctl.screenshots");
    private static final String PHONE_DIR = System.getProperty("kvctl.phone");

    /** The height above which the lesson panel would shrink the drawing. */
    private static final int MAX_PANEL_HEIGHT_PX = 150;

    private static final String PROMPT = "document.getElementById('lesson').className.split(' ')[0]";
    private static final String HEADING = "document.querySelector('#lesson h2').textContent";
    private static final String TEXT = "document.querySelector('#lesson p').textContent.trim()";
    private static final String PHASE = "document.querySelector('#figure .phase.current')?.textContent";

    /** The phase in which the migration is paused after a step, by lesson and step. */
    private static final Map<String, String> PAUSED_PHASES =
            Map.of("move 2", "catch up", "move 3", "freeze", "handover 1", "freeze", "handover 2", "freeze");

    private static final String DEAD_NODES = "document.querySelectorAll('.figure.gone, #figure .node.down').length";

    /** Summarizes the drawing of a Raft group or of a migration. */
    private static final String PICTURE =
            DEAD_NODES + " + ' dead, ' + (" + PHASE + " ?? document.querySelectorAll('.link.cut').length + ' cut')";

    @TempDir
    static Path temp;

    private static KvctlRunner kvctl;
    private static KvctlRunner.RunningCommand ui;
    private static BrowserPage page;
    private static SpectatorPhone phone;
    private static String initialState;

    @BeforeAll
    static void openWebUi() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        kvctl = new KvctlRunner(temp.resolve("home"));
        String topology = Pattern.compile("port: 73\\d(\\d)")
                .matcher(Files.readString(EXAMPLES.resolve(System.getProperty("kvctl.topology", "sharding.yaml"))))
                .replaceAll(port -> "port: " + (kvctl.basePort() + Integer.parseInt(port.group(1))));
        kvctl.startCluster(
                "-f", Files.writeString(temp.resolve("topology.yaml"), topology).toString());
        kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();
        initialState = captureState();
        ui = PHONE_DIR == null ? kvctl.startCommand("ui") : kvctl.startCommand("ui", "--share", "127.0.0.1");
        await().atMost(1, TimeUnit.MINUTES)
                .until(() -> Files.readString(ui.out()).matches(PHONE_DIR == null ? ".+\n" : ".+\n.+\n"));
        if (PHONE_DIR != null) {
            phone = new SpectatorPhone(
                    temp.resolve("phone"), Files.readAllLines(ui.out()).get(1), Path.of(PHONE_DIR));
        }
        page = BrowserPage.open(
                Files.createDirectories(temp.resolve("profile")),
                Files.readAllLines(ui.out()).get(0));
        page.resize(1280, 720);
        page.setColorScheme(System.getProperty("kvctl.scheme", "light"));
        page.awaitExpressionValue("!!document.querySelector('#overview .leader')", "true");
    }

    @AfterAll
    static void stopEverything() throws Exception {
        if (ui != null) {
            ui.process().destroyForcibly();
        }
        if (kvctl != null) {
            kvctl.cleanUp();
        }
        // The browsers are closed last, because that fails if a script of their page has failed.
        try {
            if (phone != null) {
                phone.close();
            }
        } finally {
            if (page != null) {
                page.close();
            }
        }
    }

    /** Returns everything that a lesson must restore: keys, faults, groups, and the owner and state of each shard. */
    private static String captureState() throws Exception {
        return kvctl.run("-e", "wait healthy --timeout 60s", "-e", "keys", "-e", "faults", "-e", "query")
                .assertSuccess()
                .out();
    }

    @AfterEach
    void lessonHasCleanedUp() throws Exception {
        if (page.evaluate("document.getElementById('lesson').hidden").equals("false")) {
            page.click("document.getElementById('leave')");
        }
        page.awaitExpressionValue("document.getElementById('lesson').hidden", "true");
        assertThat(captureState()).isEqualTo(initialState);
    }

    /** Outside the soak set, returns the three lessons that no simulation can run. */
    static List<String> lessons() {
        String selected = System.getProperty("kvctl.lessons");
        if (selected != null) {
            return List.of(selected.split(","));
        }
        if (!IS_SOAK && SCREENSHOT_DIR == null && PHONE_DIR == null) {
            return List.of("two-nodes", "members", "lock");
        }
        return Lesson.loadStandardLessons().stream()
                .map(Lesson::name)
                .filter(name -> !name.equals("figure-8")) // It needs five nodes; see RaftPictureIT and LessonIT.
                .toList();
    }

    @ParameterizedTest
    @MethodSource("lessons")
    void everyStepFitsAndEndsWithTakeaway(String name) throws Exception {
        Lesson lesson = begin(name);
        boolean showedDeletion = false;
        for (int step = 1; step <= lesson.steps().size(); step++) {
            completeStep(name, step);
            showedDeletion |= showsDeletion();
            page.click(buttonLookupScript("#choices", "Next"));
        }
        assertThat(awaitPrompt("done")).isEqualTo("done");
        assertThat(page.evaluate(TEXT)).isEqualTo(lesson.takeaway()).isNotEmpty();
        // The cleanup must not appear, although the logs may still show that of the previous lesson.
        assertThat(showsDeletion() && !showedDeletion).isFalse();
        inspectSlide(name + "-takeaway");
    }

    static List<String> migrationLessons() {
        return IS_SOAK ? List.of("move", "handover") : List.of("handover");
    }

    /** Odd steps are restored with the button, and even ones by continuing. */
    @ParameterizedTest
    @MethodSource("migrationLessons")
    @Tag("soak")
    void lessonSurvivesKillMendAndBackAtEveryStep(String name) throws Exception {
        Lesson lesson = begin(name);
        for (int step = 1; step <= lesson.steps().size(); step++) {
            String prompt = awaitStep(step);
            String text = page.evaluate(TEXT);
            if (prompt.equals("next")) {
                awaitPausedPhase(name, step);
            }
            String phase = page.evaluate(PHASE);
            killNodeAndMend();
            if (step > 1) {
                page.pressKey("PageUp");
                page.awaitExpressionValue(HEADING + ".includes('" + (step - 1) + " of ')", "true");
                assertThat(page.evaluate(PHASE)).as("the earlier picture").isEqualTo(phase);
                page.pressKey("PageDown");
            }
            page.awaitExpressionValue(TEXT, text);
            if (step % 2 == 1) {
                page.click("document.getElementById('restore')");
                page.awaitExpressionValue("document.getElementById('restore').hidden", "true");
                awaitPrompt(prompt);
                page.awaitExpressionValue(PHASE, phase);
                assertThat(page.evaluate(TEXT)).isEqualTo(text);
            }
            completeStep(name, step);
            awaitPausedPhase(name, step);
            page.pressKey("PageDown");
        }
        awaitPrompt("done");
    }

    static Stream<Arguments> picturesOfQuestions() {
        return Stream.of(
                        Arguments.of("minority", "0 dead, 0 cut; 0 dead, 2 cut; 0 dead, 2 cut"),
                        Arguments.of("handover", "0 dead, freeze; 1 dead, freeze"))
                .limit(IS_SOAK ? 2 : 1);
    }

    /** Kills a leader after each step and continues at once. The next question must have its own picture again. */
    @ParameterizedTest
    @MethodSource("picturesOfQuestions")
    @Tag("soak")
    void nextQuestionIsAskedAfterExperimentIsUndone(String name, String picturesOfQuestions) throws Exception {
        Lesson lesson = begin(name);
        List<String> pictures = List.of(picturesOfQuestions.split("; "));
        assertThat(pictures).hasSize(lesson.steps().size() - 1);
        for (int step = 1; step <= lesson.steps().size(); step++) {
            if (awaitStep(step).equals("guess")) {
                page.awaitExpressionValue(PICTURE, pictures.get(step - 2));
            }
            completeStep(name, step);
            killLeaderInSlowMotion(name.equals("minority") && step == 2);
            page.click(buttonLookupScript("#choices", "Next"));
        }
        awaitPrompt("done");
    }

    private static void killLeaderInSlowMotion(boolean isStepHeld) {
        if (isStepHeld) {
            page.awaitExpressionValue("document.body.classList.contains('held')", "true");
        }
        page.click("document.querySelector('.figure.leads .body, #figure .node.leads .body')");
        String item = buttonLookupScript("#menu", "Kill");
        page.awaitExpressionValue("!!" + item, "true");
        String node = page.evaluate(item + ".textContent.split(' ').at(-1)");
        page.click(item);
        page.awaitExpressionValue("!!document.querySelector('[aria-label^=\"" + node + ": killed\"]')", "true");
        page.awaitExpressionValue("document.querySelector('#slow[aria-pressed=true]')?.textContent", "10× slower");
    }

    /**
     * Waits until the picture shows the phase in which a completed step has paused its migration, if any. The picture
     * follows the cluster only with the next poll, and a slide keeps the last picture that was drawn for it.
     */
    private static void awaitPausedPhase(String lesson, int step) {
        String phase = PAUSED_PHASES.get(lesson + " " + step);
        if (phase != null) {
            page.awaitExpressionValue(PHASE, phase);
        }
    }

    private static void killNodeAndMend() {
        String result = "document.getElementById('ran').textContent.split(' ')[1] + ': '"
                + " + document.getElementById('said').textContent";
        page.click("document.querySelector('#figure .node:not(.down) .body')");
        page.click(buttonLookupScript("#menu", "Kill"));
        page.awaitExpressionValue(result, "kill: done");
        page.awaitExpressionValue("document.getElementById('mend').hidden", "false");
        page.click("document.getElementById('mend')");
        page.awaitExpressionValue(result, "mend: done");
    }

    @Test
    void endingLessonWhileShardIsFrozenRestoresCluster() throws Exception {
        begin("handover");
        awaitPrompt("next");
        assertThat(kvctl.run("migrations", "--phases").assertSuccess().out()).contains("freeze");
        page.awaitExpressionValue(ShardingPictureIT.COMMITTED_FREEZE_ENTRIES + " >= 3", "true");
    }

    @Test
    @Tag("soak")
    void shardingLectureCompletesInTerminal() throws Exception {
        assertThat(kvctl.run("lesson", "sharding", "--auto")
                        .assertSuccess()
                        .out()
                        .lines()
                        .filter(line -> line.startsWith("Takeaway: ")))
                .hasSize(8);
    }

    private static boolean showsDeletion() {
        return page.evaluate("document.getElementById('drawing').textContent").contains("delete lesson");
    }

    private static Lesson begin(String name) {
        page.click("document.getElementById('lessons')");
        page.click("[...document.querySelectorAll('#menu code')].find(each => each.textContent === '" + name + "')");
        return Lesson.findByName(Lesson.loadStandardLessons(), name);
    }

    /** Waits until the lesson shows a prompt of the step, and returns that prompt. */
    private static String awaitStep(int step) {
        page.awaitExpressionValue(
                PROMPT + " === 'failed' || /(^|· )" + step + " of \\d+( ·|$)/.test(" + HEADING + ")", "true");
        return awaitPrompt("guess|next");
    }

    private static void completeStep(String name, int step) throws IOException {
        if (awaitStep(step).equals("guess")) {
            String question = page.evaluate(TEXT);
            inspectSlide(name + "-" + step + "-question");
            if (phone != null) {
                phone.saveQuestion(name + "-" + step, question);
            }
            String guess = page.evaluate("document.querySelector('#choices button').textContent");
            page.click("document.querySelector('#choices button')");
            awaitPrompt("next");
            assertThat(page.evaluate(HEADING)).endsWith(question);
            assertThat(page.evaluate("document.getElementById('choices').textContent"))
                    .contains(guess);
            if (phone != null) {
                phone.saveAnswer(name + "-" + step);
            }
        }
        inspectSlide(name + "-" + step + "-result");
    }

    /** Waits until the lesson shows one of the prompts, and returns that prompt. Fails if the lesson fails. */
    private static String awaitPrompt(String alternatives) {
        page.awaitExpressionValue("/^(failed|" + alternatives + ")$/.test(" + PROMPT + ")", "true");
        String prompt = page.evaluate(PROMPT);
        assertThat(prompt).as(page.evaluate(TEXT)).isNotEqualTo("failed");
        return prompt;
    }

    private static void inspectSlide(String label) throws IOException {
        if (SCREENSHOT_DIR != null) {
            // Let transitions end and rates settle, as they do while a class reads the slide.
            page.evaluate("new Promise(done => setTimeout(done, %d))".formatted(label.endsWith("result") ? 1500 : 200));
            Files.write(Files.createDirectories(Path.of(SCREENSHOT_DIR)).resolve(label + ".png"), page.capturePng());
            RaftPictureAssertions.awaitReadableLessonPicture(page);
        }
        assertThat(page.evaluate("document.getElementById('lesson').textContent"))
                .as(label)
                .doesNotContainPattern("\\{(?!lesson}:lock)");
        assertThat(Integer.parseInt(page.evaluate("document.getElementById('lesson').offsetHeight")))
                .as("height of the panel in %s", label)
                .isLessThanOrEqualTo(MAX_PANEL_HEIGHT_PX);
    }
}
