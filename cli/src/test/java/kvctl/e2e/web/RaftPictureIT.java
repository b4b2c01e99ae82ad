package kvctl.e2e.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import kvctl.Chromium;
import kvctl.cli.BuildArtifacts;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the pictures of the lessons on the standalone page: that they are readable, and that they show the right answer.
 * {@code -Dkvctl.screenshots=DIR} saves the picture after each step.
 */
final class RaftPictureIT {
    private static final String PAGE_URL =
            BuildArtifacts.JAR.resolveSibling("raft.html").toUri().toString();
    private static final String SCREENSHOT_DIR = System.getProperty("kvctl.screenshots");
    private static final String PROMPT = "document.getElementById('lesson').className.split(' ')[0]";

    private static BrowserPage page;

    private String lessonName = "";
    private int completedSteps;

    @BeforeAll
    static void openBrowser(@TempDir Path temp) throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        page = BrowserPage.open(Files.createDirectory(temp.resolve("profile")), "about:blank");
        page.resize(1280, 720);
        page.setColorScheme(System.getProperty("kvctl.scheme", "light"));
    }

    @AfterAll
    static void closeBrowser() {
        if (page != null) {
            page.close();
        }
    }

    @Tag("alone")
    @Test
    @Tag("soak")
    void figure8StopsWithUncommittedMajorityAndShowsBothEndings() throws IOException {
        begin("", "figure-8");
        completeStepsUpTo(3);
        awaitCount(".entry.open", "Agra", 3);
        awaitCount(".note", "Agra is on 3 of 5 nodes, and not committed", 1);
        completeStepsUpTo(4);
        awaitCount(".entry:not(.past)", "Agra", 0);
        awaitCount(".badtext", "overwritten", 1);
        String centre = "(box => box.x + box.width / 2)(%s.getBoundingClientRect())";
        String survivor = centre.formatted(matching(".entry.past", "Agra") + "[0]");
        page.awaitExpressionValue(
                "[...document.querySelectorAll('#drawing .badtext')].map(each => Math.abs(%s - %s) < 3)"
                        .formatted(centre.formatted("each"), survivor),
                "true,true");
        completeStepsUpTo(5);
        awaitCount(".entry.open", "Agra", 3);
        // At normal speed, the refusals are still in flight when the picture pauses, unless the lesson awaits them.
        page.evaluate("document.getElementById('faster').click()");
        completeStepsUpTo(6);
        awaitCount(".entry:not(.open)", "Agra", 4);
        awaitCount(".figure", "lost the election", 1);
        awaitCount(".legend", "election timer", 1);
        awaitCount(".legend", "knows no leader", 1);
    }

    @Test
    void retryShowsLostResponseRequestIdsAndSkippedDuplicate() throws IOException {
        begin("", "retry");
        completeStepsUpTo(1);
        awaitCount(".request", "reply lost", 1);
        page.awaitExpressionValue("document.documentElement.scrollWidth <= innerWidth", "true");
        awaitCount(".loss", "", 1);
        awaitCount(".legend", "knows no leader", 0);
        String id = page.evaluate("document.querySelector('.request').textContent.match(/id [\\w-]+/)[0]");
        completeStepsUpTo(2);
        awaitCount(".request", id, 2);
        awaitCount(".entry", id, 10);
        completeStepsUpTo(3);
        awaitCount(".entry.duplicate", id + "skipped", 5);
        awaitCount(".entry:not(.duplicate)", "lesson+=x", 10);
        awaitCount(".entry:not(.duplicate)", id, 5);
    }

    @Test
    @Tag("soak")
    void phoneShowsAllEntriesOfQuestionWithLegendAndWithoutEmptyColumns() throws IOException {
        begin("", "overwritten");
        completeStepsUpTo(2);
        page.click(BrowserPage.buttonLookupScript("#choices", "Next"));
        page.awaitExpressionValue(PROMPT, "guess");
        page.resize(390, 664);
        try {
            page.awaitExpressionValue("document.body.classList.contains('phone')", "true");
            awaitCount(".legend", "not known", 1);
            List.of("Agra", "Goa", "Kochi").forEach(value -> awaitCount(".entry.open", value, 2));
            page.awaitExpressionValue(
                    matching("text", "") + ".map(each => each.textContent).filter(text => /^\\d+$/.test(text))"
                            + ".filter(index => !document.querySelector(`[data-index='${index}']`))",
                    "");
        } finally {
            page.resize(1280, 720);
        }
    }

    @Test
    @Tag("soak")
    void bothLeadersAreDrawnAsLeaders() throws IOException {
        begin("", "minority");
        completeStepsUpTo(2);
        awaitCount(".figure.leader:has(.crown)", "leader", 2);
        completeStepsUpTo(3);
        awaitCount(".arrow", "", 1);
    }

    @Test
    @Tag("soak")
    void candidatesHaveTheirOwnShape() throws IOException {
        begin("", "split-vote");
        completeStepsUpTo(2);
        awaitCount(".figure:has(.square:not([d=\"\"]))", "", 2);
        awaitCount(".figure:has(.square:not([d=\"\"]))", "candidate", 2);
    }

    @Test
    @Tag("soak")
    void locateDrawsAllOfItsKeys() throws IOException {
        begin("sharding&", "locate");
        completeStepsUpTo(3);
        page.awaitExpressionValue(
                "[...document.querySelectorAll('.dots')].map(each => each.getAttribute('d')).join('').split('M').length - 1",
                "2000");
    }

    /** Draws a group of its own, because the simulation always has five nodes and does not label its messages. */
    @ParameterizedTest
    @ValueSource(ints = {2, 3, 4, 5})
    @Tag("soak")
    void arrowToAnyNodeAndMessageLabelsCrossNothing(int nodeCount) throws IOException {
        begin("", "commit");
        completeStepsUpTo(1);
        String script = """
                Promise.all(['picture', 'group', 'room', 'drawing', 'clientfigure'].map(name => import(name + '.js')))
                  .then(modules => Object.assign({}, ...modules)).then(it => {
                    const drawing = document.getElementById('drawing');
                    const members = it.displayedScene().members.slice(0, %d);
                    const cuts = members.flatMap(a => members.map(b => ({verb: 'cut', from: a.id, to: b.id})));
                    let labels = 0; // A label that has no room is left out.
                    return members.flatMap(target => [[], cuts].map(rules => {
                      const svg = drawing.parentNode.appendChild(drawing.cloneNode());
                      const scene = {...it.displayedScene(), members, rules, messages: [], layout: it.computeLayout(drawing, members.length)};
                      const view = new it.GroupView(svg, () => {});
                      view.draw(scene);
                      const requests = [{command: 'get a', reply: '1', state: 'ok', node: target.id}];
                      if (!rules.length) { // The arrow of a lost reply needs a second route.
                        requests.unshift({command: 'append a x --request-id 1-2-3', reply: 'no reply', state: 'failed', node: target.id});
                        scene.textOf = () => 'a+=x (sent with request id 1-2-3)';
                      }
                      it.drawClientOfGroup(new it.Layer(svg), {requests, earlierRequests: [], tokens: []}, scene, 0);
                      members.filter(node => node !== target)
                        .forEach(node => view.messages.showMessage(scene, target.id, node.id, rules.length ? 'vote?' : 'bench:000000052', 'real'));
                      const problems = svg.querySelector('.arrow') ? %s(svg, 20) : 'no arrow';
                      labels += svg.querySelectorAll('.flight text').length;
                      svg.remove();
                      return problems && `${target.name}: ${problems}`;
                    })).concat(labels < members.length && 'too few labels').filter(Boolean);
                  })""";
        assertThat(page.evaluate(script.formatted(nodeCount, RaftPictureAssertions.FIND_PROBLEMS)))
                .isEmpty();
    }

    /** In this state, the header has its longest status and all its buttons. */
    @Test
    void pageFitsTheScreenInSlowMotionWithAFault() {
        page.navigateViaBlankPage(PAGE_URL + "#seed=7");
        page.awaitExpressionValue("document.getElementById('state')?.textContent.includes('available')", "true");
        runCommands("slow 1000", "isolate n1", "campaign g1 n2");
        page.awaitExpressionValue("document.getElementById('state').textContent.includes('1 more failure')", "true");
        assertThat(
                        page.evaluate(
                                "[document.documentElement, document.getElementById('state')]"
                                        + ".every(each => each.scrollWidth <= each.clientWidth && each.scrollHeight <= each.clientHeight)"))
                .isEqualTo("true");
    }

    @Test
    void onlyNodesThatWereAskedAreShownAsRefusingTheirVote() {
        page.navigateViaBlankPage(PAGE_URL + "#seed=7");
        page.awaitExpressionValue("document.getElementById('state')?.textContent.includes('available')", "true");
        page.evaluate("[1, 2].forEach(() => document.getElementById('faster').click())");
        runCommands("transfer g1 n1");
        awaitCount(".figure.leads", "n1", 1);
        awaitCount(".figure", "4 followers", 1);
        runCommands("slow 1000", "isolate n1", "campaign g1 n2");
        awaitCount(".figure", "3 followers", 1);
        runCommands("kill n2", "heal f1", "get city --from n1");
        awaitCount(".figure.leads", "", 0);
        awaitCount(".figure", "knows no leader", 1);
        runCommands("campaign g1 n1");
        awaitCount(".figure", "refused its vote", 3);
    }

    private static void runCommands(String... commands) {
        for (String command : commands) {
            page.evaluate("(document.getElementById('line').value = '" + command
                    + "', document.getElementById('shell').requestSubmit())");
            page.awaitExpressionValue("document.getElementById('ran').textContent.endsWith('" + command + "')", "true");
        }
    }

    private void begin(String cluster, String name) {
        lessonName = name;
        page.navigateViaBlankPage(PAGE_URL + "#" + cluster + "seed=7&lesson=" + name);
        page.awaitExpressionValue("!!document.body?.classList.contains('teaching')", "true");
        page.evaluate("[1, 2].forEach(() => document.getElementById('faster').click())");
    }

    /** Chooses the first answer to each question, and checks the picture at every prompt. */
    private void completeStepsUpTo(int last) throws IOException {
        while (completedSteps < last) {
            if (completedSteps++ > 0) {
                page.click(BrowserPage.buttonLookupScript("#choices", "Next"));
            }
            String isAtStep = "/(^|· )%d of \\d+( ·|$)/.test(document.querySelector('#lesson h2').textContent)";
            page.awaitExpressionValue(
                    isAtStep.formatted(completedSteps) + " && /^(guess|next)$/.test(" + PROMPT + ")", "true");
            if (page.evaluate(PROMPT).equals("guess")) {
                RaftPictureAssertions.awaitReadableLessonPicture(page);
                page.click("document.querySelector('#choices button')");
                page.awaitExpressionValue(PROMPT, "next");
            }
            RaftPictureAssertions.awaitReadableLessonPicture(page);
            if (SCREENSHOT_DIR != null) {
                Path directory = Files.createDirectories(Path.of(SCREENSHOT_DIR));
                Files.write(directory.resolve(lessonName + "-" + completedSteps + "-result.png"), page.capturePng());
            }
        }
    }

    /** Waits until the drawing has a number of elements that match a CSS selector and contain a text. */
    private static void awaitCount(String selector, String text, int count) {
        page.awaitExpressionValue(matching(selector, text) + ".length", Integer.toString(count));
    }

    private static String matching(String selector, String text) {
        return "[...document.querySelectorAll('#drawing %s')].filter(each => each.textContent.includes('%s'))"
                .formatted(selector, text);
    }
}
