package kvctl.e2e.web;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.Chromium;
import kvctl.cli.BuildArtifacts;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests on the standalone page that a phone shows the facts from which the answers of the sharding lecture follow. */
@Tag("soak")
final class ShardingPictureIT {
    static final String COMMITTED_FREEZE_ENTRIES = "[...document.querySelectorAll('#figure .entry:not(.open) .holds')]"
            + ".filter(each => each.textContent.startsWith('freeze')).length";

    private static final String PAGE_URL =
            BuildArtifacts.JAR.resolveSibling("raft.html").toUri().toString();
    private static final int MIN_PHONE_FONT_SIZE_PX = 14;

    /** Answers or continues until the question that contains a text is open, and returns whether it is. */
    private static final String ADVANCE = """
            document.querySelector('#lesson.guess p')?.textContent.includes('%s') ||
              !!document.querySelector('#lesson.guess #choices button, #lesson.next #choices .go')?.click()""";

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

    @Test
    void handoverShowsCommittedFreezeOnEveryReplica() {
        begin("handover");
        for (String question : new String[] {"Next we kill", "stays down"}) {
            advanceTo(question);
            page.resize(1280, 720);
            page.awaitExpressionValue("document.body.classList.contains('narrow')", "false");
            page.awaitExpressionValue(COMMITTED_FREEZE_ENTRIES, "3");
            awaitReadableFigure(20);
            page.resize(390, 844);
            page.awaitExpressionValue("document.body.classList.contains('phone')", "true");
            page.awaitExpressionValue(COMMITTED_FREEZE_ENTRIES, "3");
            awaitReadableFigure(MIN_PHONE_FONT_SIZE_PX);
        }
    }

    @Test
    void questionAboutValueShowsValueInItsShard() {
        begin("redirect");
        advanceTo("What will she get");
        awaitFigureText("lesson=Agra");
    }

    @Test
    void labelsOfComingKillsDoNotOverlapAndEarlierRequestsStay() {
        begin("controller-down");
        advanceTo("Next we kill");
        awaitReadableFigure(MIN_PHONE_FONT_SIZE_PX);
        advanceTo("a new client");
        awaitFigureText("get lesson → Agra");
    }

    @Test
    void phasesAreShownBeforeMigrationStarts() {
        begin("move");
        advanceTo("Next we move");
        page.awaitExpressionValue("document.querySelector('#figure .phase.planned')?.textContent", "catch up");
    }

    @Test
    void questionAboutHashTagShowsShardOfTag() throws Exception {
        begin("locate");
        advanceTo(":lock");
        page.awaitExpressionValue("document.querySelector('#shards .path').innerText.includes('in shard')", "true");
        LayoutAssertions.awaitNothingCutOff(page, "lesson");
    }

    @Test
    void ringHasLegendForMovedKeys() {
        begin("join");
        advanceTo("virtual nodes");
        awaitFigureText("○ stayed");
    }

    private static void begin(String lesson) {
        page.resize(390, 844);
        page.navigateViaBlankPage(PAGE_URL + "#sharding&seed=7&lesson=" + lesson);
        page.awaitExpressionValue("!!document.body?.classList.contains('teaching')", "true");
        page.evaluate("[1, 2].forEach(() => document.getElementById('faster').click())");
    }

    private static void advanceTo(String question) {
        page.awaitExpressionValue(ADVANCE.formatted(question), "true");
    }

    private static void awaitFigureText(String text) {
        page.awaitExpressionValue("document.getElementById('figure').textContent.includes('" + text + "')", "true");
    }

    private static void awaitReadableFigure(int minFontSizePx) {
        page.awaitExpressionValue(
                "%s(document.getElementById('figure'), %d)"
                        .formatted(RaftPictureAssertions.FIND_PROBLEMS, minFontSizePx),
                "");
    }
}
