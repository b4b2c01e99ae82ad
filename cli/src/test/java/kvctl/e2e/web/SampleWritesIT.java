package kvctl.e2e.web;

import static kvctl.e2e.web.BrowserPage.buttonLookupScript;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import kvctl.Chromium;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the overview's switch for sample writes in a browser, on a real cluster. */
@Tag("alone") // Among other tests' nodes, the browser can get too little CPU time to respond.
@Tag("soak")
final class SampleWritesIT {
    private static final String SWITCH = "document.querySelector('#samples button')";
    private static final String IS_ON = SWITCH + "?.ariaChecked";

    /** The curve of the chart as text: {@code _} for a stretch at zero, and {@code ^} for one above 5 writes per second. */
    private static final String CHART_SHAPE = """
            (svg => {
              const [zero, , top] = [...svg.querySelectorAll('text.soft.end')];
              const y = label => label.getAttribute('y') - 5;
              const points = svg.querySelector('.course')?.getAttribute('d').split('L') ?? [];
              return points.map(point => (y(zero) - point.split(' ')[1]) / (y(zero) - y(top)) * top.textContent)
                .map(rate => rate === 0 ? '_' : rate > 5 ? '^' : '').join('').replace(/(.)\\1+/g, '$1');
            })(document.querySelector('#overview svg'))""";

    private static final String CHART_HEIGHT = "document.querySelector('#overview svg').clientHeight";

    @TempDir
    Path temp;

    private KvctlRunner kvctl;

    @Test
    void chartShowsGapDuringOutageAndKeysAreDeleted() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        kvctl = SharedCluster.acquire();
        KvctlRunner.RunningCommand ui = kvctl.startCommand("ui", "--share", "127.0.0.1");
        try (BrowserPage page = BrowserPage.open(Files.createDirectory(temp.resolve("profile")), "about:blank")) {
            List<String> urls = await().atMost(Duration.ofSeconds(60))
                    .until(() -> Files.readAllLines(ui.out()), lines -> lines.size() == 2);
            page.navigate(urls.get(0));
            page.awaitExpressionValue(IS_ON, "false");
            page.awaitExpressionValue("!!document.querySelector('#overview .leader')", "true");
            page.awaitExpressionValue(CHART_HEIGHT + " > 0", "false");
            switchOn(page);
            page.awaitExpressionValue(CHART_HEIGHT + " > 0", "true");
            assertThat(page.evaluate("document.getElementById('ran').textContent"))
                    .isEqualTo("kvctl bench --rate 50 --mix 0/100");
            page.awaitAccessible();
            assertOutageLeavesGap(page);

            page.click(SWITCH);
            page.awaitExpressionValue(IS_ON, "false");
            assertThat(sampleKeys()).isEmpty();

            switchOn(page);
            page.navigateViaBlankPage(urls.get(1));
            page.awaitExpressionValue("!!document.querySelector('#overview .leader')", "true");
            assertThat(page.evaluate(SWITCH)).as("the switch of a spectator").isEqualTo("null");

            page.navigateViaBlankPage(urls.get(0));
            page.awaitExpressionValue(IS_ON, "true");
            assertLessonStopsWrites(page);

            switchOn(page);
            ui.process().destroy();
            ui.awaitExit();
            assertThat(sampleKeys()).isEmpty();
        } finally {
            ui.process().destroy();
            ui.awaitExit();
            SharedCluster.release();
        }
    }

    private void switchOn(BrowserPage page) {
        page.click(SWITCH);
        page.awaitExpressionValue(IS_ON, "true");
        await().atMost(Duration.ofSeconds(60)).until(() -> !sampleKeys().isEmpty());
    }

    private void assertOutageLeavesGap(BrowserPage page) throws Exception {
        page.awaitExpressionValue(CHART_SHAPE + ".endsWith('^')", "true");
        // Without a majority, the gap lasts until it is seen. An election can be too short for the chart to reach zero.
        kvctl.run("kill", "n1", "n2").assertSuccess();
        page.awaitExpressionValue(CHART_SHAPE + ".endsWith('_')", "true");
        kvctl.run("mend").assertSuccess();
        page.awaitExpressionValue(CHART_SHAPE + ".endsWith('_^')", "true");
    }

    private void assertLessonStopsWrites(BrowserPage page) throws Exception {
        page.click("document.getElementById('lessons')");
        page.click(buttonLookupScript("#menu", "crash"));
        page.awaitExpressionValue(IS_ON, "false");
        assertThat(sampleKeys()).isEmpty();
        page.awaitExpressionValue("document.getElementById('leave').hidden", "false");
        page.click("document.getElementById('leave')");
        page.awaitExpressionValue("document.body.classList.contains('teaching')", "false");
        page.pressKey("0");
    }

    private String sampleKeys() throws Exception {
        return kvctl.run("scan", "kvctl-sample:", "--keys-only", "--no-header")
                .assertSuccess()
                .out();
    }
}
