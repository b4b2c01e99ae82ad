package kvctl.cli.ui.browser;

import static kvctl.Rounds.LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.Chromium;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.BrowserPage;
import kvctl.sim.SeedRun;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 2 more failures");
    }

    @Test
    void seedProducesSameTraceInBrowserAndJvm() {
        for (int seed = 1; seed <= (LONG ? 20 : 4); seed++) {
            int nodes = seed % 2 == 0 ? 5 : 3;
            assertThat(page.evaluate("import('server.js').then(it => it.ready).then(core => core.hashOfSeed(%d, %d))"
                            .formatted(seed, nodes)))
                    .as("seed %d", seed)
                    .isEqualTo(Long.toString(SeedRun.run(seed, nodes).traceHash()));
        }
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
    }

    @Test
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
    }

    @Tag("long")
    @Test
    void lessonShowsOverwrittenLogEntries() {
        page.click("document.getElementById('faster')");
        page.click("document.getElementById('lessons')");
        page.click(BrowserPage.buttonLookupScript("#menu", "overwritten"));
        for (String choice : new String[] {"Next", "2  ", "Next", "2  "}) {
            page.click(BrowserPage.buttonLookupScript("#choices", choice));
        }
        page.awaitExpressionValue("document.querySelectorAll('.entry.lost').length", "6");
        page.click("document.getElementById('leave')");
        page.awaitExpressionValue("document.getElementById('lesson').hidden", "true");
        page.awaitExpressionValue(STATE_TEXT_JS, "g1 is available · survives 2 more failures");
    }
}
