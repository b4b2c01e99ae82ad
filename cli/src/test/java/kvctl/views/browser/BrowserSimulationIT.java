package kvctl.views.browser;

import static kvctl.TestSet.IS_SOAK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.Chromium;
import kvctl.TestSet;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.web.BrowserPage;
import kvctl.protocol.HashRing;
import kvctl.sim.SeedRun;
import kvctl.text.ExitCode;
import kvctl.views.lesson.Lesson;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import tools.jackson.databind.json.JsonMapper;

/**
 * Tests the in-browser simulation by opening {@code raft.html}, the single file that the build produces, from disk in a
 * real browser.
 */
final class BrowserSimulationIT {
    private static final String HTML_FILE_URL =
            BuildArtifacts.JAR.resolveSibling("raft.html").toUri().toString();
    private static final String LEADER_NAME_JS = "document.querySelector('.figure.leads text.in')?.textContent";
    private static final String STATE_TEXT_JS = "document.getElementById('state')?.textContent";
    private static final String DETAILS_JS = "document.getElementById('details').textContent";
    private static final String NODES_AND_ENTRIES_JS =
            "[...document.querySelectorAll('.figure, .entry')].map(each => each.textContent).sort().join()";

    private static final String ALL_SHARDS_AVAILABLE = "all 32 shards are available";
    private static final Duration LESSON_TIMEOUT = Duration.ofMinutes(3);

    private static BrowserPage page;

    @BeforeAll
    static void openBrowser(@TempDir Path temp) throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        page = BrowserPage.open(Files.createDirectory(temp.resolve("profile")), "about:blank");
    }

    @AfterAll
    static void closeBrowser() {
        if (page != null) {
            page.close();
        }
    }

    @BeforeEach
    void loadSimulation() {
        page.navigateViaBlankPage(HTML_FILE_URL + "#seed=7");
        page.awaitExpressionValue("document.querySelector('.simulated #lessons')?.disabled", "false");
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 2 more failures");
    }

    @Test
    void seedProducesSameTraceInBrowserAndJvm() {
        for (int seed = 1; seed <= (IS_SOAK ? 20 : 4); seed++) {
            int nodes = seed % 2 == 0 ? 5 : 3;
            assertThat(page.evaluate("import('server.js').then(it => it.ready).then(core => core.hashOfSeed(%d, %d))"
                            .formatted(seed, nodes)))
                    .as("seed %d", seed)
                    .isEqualTo(Long.toString(SeedRun.run(seed, nodes).traceHash()));
        }
    }

    static List<String> transcripts() {
        return TestSet.sample(BrowserTranscriptsTest.transcripts(), 4);
    }

    @ParameterizedTest
    @MethodSource("transcripts")
    void pagePrintsTheSameAsTheCli(String name) throws IOException {
        BrowserTranscriptsTest.assertTranscript(
                name,
                lines -> page.evaluate("import('server.js').then(it => it.ready).then(core => core.transcribe(1, %s))"
                        .formatted(JsonMapper.shared().writeValueAsString(String.join("\n", lines)))));
    }

    @Test
    void killedLeaderIsReplacedAndSharedLinkRestoresState() {
        String oldLeader = page.evaluate(LEADER_NAME_JS);
        page.click("document.getElementById('faster')");
        page.click("document.getElementById('put')");
        page.awaitExpressionValue("document.getElementById('said').textContent", "done");
        page.click("document.querySelector('.figure.leads circle.body')");
        page.click(BrowserPage.buttonLookupScript("#menu", "Kill"));
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 1 more failure");
        assertThat(page.evaluate(LEADER_NAME_JS)).isNotEqualTo(oldLeader);
        assertThat(page.evaluate("document.getElementById('tour').textContent")).contains("Raft", "Click put");
        page.click("document.getElementById('pause')");
        String displayed = page.evaluate(NODES_AND_ENTRIES_JS);
        assertThat(displayed).contains("key1=1", "killed");
        page.navigateViaBlankPage(HTML_FILE_URL + page.evaluate("import('server.js').then(it => it.link())"));
        page.awaitExpressionValue(NODES_AND_ENTRIES_JS, displayed);
    }

    @Test
    @Tag("soak")
    void nodeAndMessageCanBeInspectedWhilePaused() {
        page.click("document.getElementById('put')");
        page.awaitExpressionValue("!!document.querySelector('.message')", "true");
        page.click("document.getElementById('pause')");
        page.click("document.querySelector('.figure.leads circle.body')");
        assertThat(page.evaluate(DETAILS_JS))
                .contains("currentTerm1", "votedFor", "commitIndex", "nextIndex", "matchIndex");
        page.evaluate(keyDownScript("document.body", "Escape"));
        page.evaluate(keyDownScript("document.querySelector('.message')", "Enter"));
        assertThat(page.evaluate(DETAILS_JS)).contains("AppendEntries", "term1");
        page.click(BrowserPage.buttonLookupScript("#menu", "Drop"));
        page.awaitExpressionValue("document.querySelectorAll('.past .message.lost').length", "1");
        page.navigateViaBlankPage(HTML_FILE_URL + page.evaluate("import('server.js').then(it => it.link())"));
        page.awaitExpressionValue("document.querySelectorAll('.past .message.lost').length", "1");
    }

    @Test
    @Tag("soak")
    void hintAndAnswersStayTrueWithTwoKilledNodesAndMendKeepsSlowMotion() {
        String hint = "document.querySelector('#tour p').textContent";
        page.click("document.getElementById('faster')");
        assertThat(runCommand("transfer g1 n5 --timeout 30s")).isEmpty();
        runCommand("kill n5");
        page.awaitExpressionValue(hint + ".includes('Click put')", "true");
        runCommand("transfer g1 n2 --timeout 30s");
        runCommand("put city Delhi --timeout 30s");
        page.awaitExpressionValue(hint + ".includes('Click n5')", "true");
        runCommand("kill n1");
        page.awaitExpressionValue("document.querySelectorAll('.figure.gone').length", "2");
        assertThat(page.evaluate(hint)).doesNotContain("n1");
        assertThat(runCommand("pause n1")).contains("nothing to pause");
        assertThat(runCommand("snapshot nonsense")).contains("no group");
        page.click("document.getElementById('mend')");
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 2 more failures");
        assertThat(page.evaluate("document.getElementById('slow').ariaPressed")).isEqualTo("true");
    }

    @Test
    @Tag("soak")
    void linkToLessonAddsNoHistoryEntryOrExplainsWhyItCannotBegin() {
        String answer = "document.getElementById('said')?.textContent";
        page.navigateViaBlankPage(HTML_FILE_URL + "#lesson=nonsense");
        page.awaitExpressionValue(answer + "?.startsWith(\"There is no lesson 'nonsense'\")", "true");
        page.navigateViaBlankPage(HTML_FILE_URL + "#lesson=lock");
        page.awaitExpressionValue(answer + "?.endsWith('kvctl ui --lesson lock')", "true");
        page.navigateViaBlankPage(HTML_FILE_URL + "#sharding&lesson=minority");
        page.awaitExpressionValue(
                "location.hash + ' ' + !!document.querySelector('.teaching')", "#lesson=minority true");
        page.evaluate("setTimeout(() => history.back())");
        page.awaitExpressionValue("location.href", "about:blank");
    }

    @Test
    @Tag("soak")
    void letterWStartsCommandInsteadOfWriting() {
        page.evaluate(keyDownScript("document.body", "w"));
        assertThat(page.evaluate("document.activeElement.id")).isEqualTo("line");
        assertThat(page.evaluate("document.getElementById('ran').textContent")).isEmpty();
    }

    private static String keyDownScript(String element, String key) {
        return element + ".dispatchEvent(new KeyboardEvent('keydown', {key: '" + key + "', bubbles: true}))";
    }

    @Test
    void exampleHtmlFileLinkedFromReadmeWorks() {
        page.navigate(Path.of("../examples/raft.html")
                .toAbsolutePath()
                .normalize()
                .toUri()
                .toString());
        page.awaitExpressionValue("location.pathname.endsWith('/examples/raft.html')", "true");
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 2 more failures");
        page.click("document.getElementById('faster')");
        page.click("document.querySelector('.figure.leads circle.body')");
        page.click(BrowserPage.buttonLookupScript("#menu", "Kill"));
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 1 more failure");
        page.click("document.getElementById('other')");
        page.awaitExpressionValue(STATE_TEXT_JS, ALL_SHARDS_AVAILABLE);
    }

    private static void openShardedCluster() {
        page.navigateViaBlankPage(HTML_FILE_URL + "#sharding&seed=7");
        page.awaitExpressionValue(STATE_TEXT_JS, ALL_SHARDS_AVAILABLE);
        page.awaitExpressionValue(
                "import('picture.js').then(it => it.current().moment.load.reduce((sum, [, keys]) => sum + keys, 0))",
                "320");
    }

    @Test
    void raftViewAndItsMenusAreAccessible() {
        page.click("document.getElementById('pause')");
        page.click("document.querySelector('.figure.leads circle.body')");
        page.awaitExpressionValue("!!document.querySelector('#details table')", "true");
        page.awaitAccessible();
        page.click("document.getElementById('pause')");
        page.click("document.getElementById('lessons')");
        page.awaitExpressionValue("!!document.querySelector('#menu section')", "true");
        page.awaitAccessible();
    }

    @Test
    @Tag("soak")
    void helpListsExamplesThatTheSimulationAccepts() {
        assertHelpExamplesAreAccepted();
        openShardedCluster();
        assertHelpExamplesAreAccepted();
    }

    private static void assertHelpExamplesAreAccepted() {
        page.evaluate("document.getElementById('faster').click()");
        runCommand("slow off");
        page.evaluate(
                "(document.getElementById('line').value = 'help', document.getElementById('shell').requestSubmit())");
        page.awaitExpressionValue("document.getElementById('help').open", "true");
        String examples =
                page.evaluate("[...document.querySelectorAll('#examples code')].map(each => each.textContent)");
        assertThat(examples.split(","))
                .contains("put city Delhi", "mend")
                .allSatisfy(line -> assertThat(page.evaluate(
                                "import('server.js').then(it => it.post('run', '" + line + "')).then(it => it.code)"))
                        .as(line)
                        .isNotEqualTo(Integer.toString(ExitCode.USAGE.code())));
    }

    @Test
    @Tag("soak")
    void migrationIsReadableOnPhoneAndPausesAtClickedPhase() {
        String phase = "document.querySelector('#migration .phase.current')?.textContent";
        openShardedCluster();
        page.resize(390, 664);
        try {
            runCommand("migrate pause --at copy");
            runCommand("move 3 g1");
            page.awaitExpressionValue(phase, "copy");
            page.click("document.querySelector('#migration [aria-label=\"pause at freeze\"]')");
            page.awaitExpressionValue(phase, "freeze");
            page.awaitExpressionValue(
                    "[...document.querySelectorAll('#migration text')].every(each =>"
                            + " parseFloat(getComputedStyle(each).fontSize) * each.getScreenCTM().a >= 14)",
                    "true");
            page.awaitExpressionValue(
                    "document.querySelector('#shards .outcome').getBoundingClientRect().bottom"
                            + " <= document.querySelector('main').getBoundingClientRect().bottom",
                    "true");
            page.awaitAccessible();
        } finally {
            page.resize(1280, 720);
        }
    }

    private static String runCommand(String line) {
        return page.evaluate(
                "import('server.js').then(it => it.post('run', '" + line + "')).then(it => it.out ?? it.err)");
    }

    /** Chooses the first answer to every question of the running lesson, and asserts that the lesson completes. */
    private static void finishLesson() {
        page.awaitExpressionValue("document.body.classList.contains('teaching')", "true");
        page.evaluate("document.getElementById('faster').click()");
        await().atMost(LESSON_TIMEOUT)
                .until(() -> page.evaluate("/done|failed/.test(document.getElementById('lesson').className)"
                                + " || !!document.querySelector('#choices button:enabled')?.click()")
                        .equals("true"));
        assertThat(page.evaluate("document.getElementById('lesson').textContent"))
                .contains("The lesson is over");
    }

    @Test
    @Tag("soak")
    void lessonOnShardingSwitchesClusterAndRunsWithoutNetwork() {
        page.click("document.getElementById('lessons')");
        page.click(BrowserPage.buttonLookupScript("#menu", "A shard that moves"));
        page.awaitExpressionValue("!!document.body?.classList.contains('sharded')", "true");
        finishLesson();
        // The observer also receives the requests that the page's Content-Security-Policy has blocked.
        assertThat(page.evaluate("(observer => (observer.observe(), observer.takeRecords().length))"
                        + "(new ReportingObserver(() => {}, {buffered: true, types: ['csp-violation']}))"))
                .isEqualTo("0");
        assertThat(page.evaluate("performance.getEntriesByType('resource').map(each => each.name)"))
                .isEmpty();
    }

    @Test
    @Tag("soak")
    void lessonBeginsAfterJoinLeaveAndCheckAndShowsTheVerdict() {
        openShardedCluster();
        runCommand("check start --min-ops 4 --ops-per-s 20");
        page.awaitExpressionValue("document.getElementById('check').hidden", "false");
        runCommand("kill n4 n6");
        assertThat(runCommand("join g3 n1 n2 n3")).containsOnlyOnce("g2");
        runCommand("mend");
        runCommand("join g3 n4 n5 n6");
        runCommand("leave g1");
        beginLesson("group-down");
        page.awaitExpressionValue(
                "document.querySelector('#lesson.next p')?.textContent.includes('verdict ok')", "true");
        finishLesson();
    }

    /** The experiments share one page per lesson. {@link LessonsAfterExperimentsTest} tries each one separately. */
    @ParameterizedTest
    @MethodSource("lessonsOnSharding")
    @Tag("soak")
    void lessonRunsToItsEndAfterJoinLeaveAndCheck(String name) {
        openShardedCluster();
        for (String line : List.of("join g3 n4 n5 n6", "wait migrated", "check start", "leave g1")) {
            assertThat(page.evaluate("import('server.js').then(it => it.post('run', '" + line + "'))"
                            + ".then(it => it.code ? it.err : '')"))
                    .as(line)
                    .isEmpty();
        }
        beginLesson(name);
        finishLesson();
    }

    private static void beginLesson(String name) {
        page.click("document.getElementById('lessons')");
        page.click("[...document.querySelectorAll('#menu code')].find(each => each.textContent === '" + name + "')");
    }

    @Test
    @Tag("soak")
    void addedGroupGetsTheSameShardsAsOnJvmAndKeepsKeysAfterCrash() {
        openShardedCluster();
        runCommand("bench --fill --keys 200");
        page.click(BrowserPage.buttonLookupScript("#shards", "Add a group"));
        page.click(BrowserPage.buttonLookupScript("#shards", "Run: join g3"));
        page.awaitExpressionValue("document.getElementById('said').textContent.startsWith('g3 joins on')", "true");
        runCommand("wait migrated");
        runCommand("kill all");
        runCommand("start all");
        assertThat(runCommand("scan bench: --keys-only --limit 1000 --timeout 20s"))
                .hasLineCount(200);
        List<HashRing.Member> groups = IntStream.rangeClosed(1, 3)
                .mapToObj(id -> new HashRing.Member(id, "g" + id, 1))
                .toList();
        assertThat(runCommand("shards").lines().map(row -> row.split("\t")[1]))
                .isEqualTo(IntStream.of(new HashRing(10, groups).owners(32))
                        .mapToObj(id -> "g" + id)
                        .toList());
    }

    static Stream<String> lessonsOnSharding() {
        return Lesson.loadStandardLessons().stream()
                .filter(lesson -> lesson.lecture().equals("Sharding"))
                .map(Lesson::name);
    }

    @ParameterizedTest
    @MethodSource("lessonsOnSharding")
    @Tag("soak")
    void linkOpensLessonOnShardingThatRunsToItsEnd(String name) {
        page.navigateViaBlankPage(HTML_FILE_URL + "#sharding&seed=7&lesson=" + name);
        finishLesson();
    }

    @Test
    @Tag("soak")
    void lessonShowsConflictingLogEntriesWithoutMarkingThemAsLost() {
        page.click("document.getElementById('faster')");
        page.click("document.getElementById('lessons')");
        page.click(BrowserPage.buttonLookupScript("#menu", "overwritten"));
        for (String choice : new String[] {"Next", "2  ", "Next", "2  "}) {
            page.click(BrowserPage.buttonLookupScript("#choices", choice));
        }
        page.awaitExpressionValue(
                "[...document.querySelectorAll('.entry:not(.open)')].filter(e => /Pune/.test(e.textContent)).length",
                "3");
        // Marking the minority's entries as lost would answer the next question.
        page.awaitExpressionValue("document.querySelectorAll('.entry.open').length", "6");
        page.awaitExpressionValue("document.querySelectorAll('.entry.lost').length", "0");
        page.click("document.getElementById('leave')");
        page.awaitExpressionValue("document.getElementById('lesson').hidden", "true");
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 2 more failures");
    }
}
