package kvctl.lab.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.check.Call;
import kvctl.check.History;
import kvctl.check.Linearizability;
import kvctl.check.Operation;
import kvctl.lab.workload.ClusterTimeline;
import kvctl.ops.syntax.CommandInfo;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that the HTML check report renders correctly in a real browser. */
@Tag("ci")
final class ReportPageIT {
    @TempDir
    static Path directory;

    private static ReportBrowserFixture browser;

    @BeforeAll
    static void startBrowser() throws Exception {
        browser = new ReportBrowserFixture(directory);
    }

    @AfterAll
    static void closeBrowser() {
        if (browser != null) {
            browser.close();
        }
    }

    @Test
    void rendersViolationAndSurroundingTimeline() throws Exception {
        SyntheticCheckRun run = SyntheticCheckRun.generate(true, 60, 30_000);
        Path page = directory.resolve("violated.html");
        ReportPage.write(page, run.verdict(), run.history(), run.timeline(), "kvctl check, seed 42");

        String html = browser.renderedHtml(page);

        assertThat(html).containsPattern("data-drawn=\"\\d\\d keys, \\d{3,} marks, 4 in the window\"");
        assertThat(html).contains("<svg", "✗ impossible here: the key holds", "two leaders of g1 at once");
        browser.saveScreenshot(page, "violated-light", "light", 1440);
        browser.saveScreenshot(page, "violated-dark", "dark", 1440);
    }

    @Test
    void rendersImportedAndEmptyHistoriesWithoutTimeline() throws Exception {
        SyntheticCheckRun run = SyntheticCheckRun.generate(false, 60, 30_000);
        Path page = directory.resolve("ok.html");
        ReportPage.write(page, run.verdict(), run.history(), null, "another's");
        History emptyHistory = new History(List.of());
        Path empty = directory.resolve("empty.html");
        ReportPage.write(empty, Linearizability.check(emptyHistory), emptyHistory, null, "nothing");

        assertThat(browser.renderedHtml(page))
                .containsPattern("data-drawn=\"\\d\\d keys, \\d{3,} marks, 0 in the window\"");
        assertThat(browser.renderedHtml(empty)).contains("data-drawn=\"0 keys, ");
        browser.saveScreenshot(page, "ok-light", "light", 1440);
    }

    @Test
    void escapesScriptInjectionInKeysAndValues() throws Exception {
        String attack = "</script><script>document.documentElement.dataset.taken=1</script><img src=x"
                + " onerror=\"document.documentElement.dataset.taken=2\">\u0000\u0007'\"\\";
        History history = new History(List.of(
                Call.put(1, attack, attack, 1_000).written(2_000, 1),
                Call.get(2, attack, 3_000).read(4_000, attack + "?", 1)));
        ClusterTimeline timeline = new ClusterTimeline(
                0,
                5_000,
                List.of(new ClusterTimeline.FaultInterval(CommandInfo.CUT, attack, 500, 4_500)),
                List.of(new ClusterTimeline.LeaderInterval(attack, attack, 1, 0, 5_000)),
                List.of());
        Path page = directory.resolve("hostile.html");
        ReportPage.write(page, Linearizability.check(history), history, timeline, attack);

        assertThat(browser.renderedHtml(page)).contains("data-drawn=\"1 keys, ").doesNotContain("data-taken");
    }

    @Test
    @Tag("soak")
    void rendersReportOfMaximumSize() throws Exception {
        SyntheticCheckRun run = SyntheticCheckRun.generate(true, 4_000, 400);
        List<Operation> operations = new ArrayList<>(run.history().operations());
        Path page = directory.resolve("much.html");
        ReportPage.write(page, run.verdict(), new History(operations), run.timeline(), "much");

        assertThat(browser.renderedHtml(page)).contains("marks, 4 in the window\"");
    }
}
