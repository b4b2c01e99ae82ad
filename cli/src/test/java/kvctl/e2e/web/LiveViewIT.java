package kvctl.e2e.web;

import static kvctl.e2e.web.BrowserPage.buttonLookupScript;
import static kvctl.e2e.web.LayoutAssertions.awaitNothingCutOff;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.Chromium;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests on real nodes that the web UI states only what is true, shows whole answers, and loses no work. */
@Tag("alone")
@Timeout(value = 10, unit = TimeUnit.MINUTES)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class LiveViewIT {
    private static final Duration TIMEOUT = Duration.ofMinutes(3);
    private static final String STATUS = "document.getElementById('state').textContent";
    private static final String ANSWER = "document.getElementById('said').textContent";
    private static final String BANNER = "document.getElementById('trouble').textContent";
    private static final String IS_PAUSED = "document.body.classList.contains('past')";
    private static final String LEADER = "document.querySelector('.figure.leads text.in')?.textContent";
    private static final String HEALTHY = "g1 is available · survives 1 more failure";
    private static final String SAVED_PAGE = "import('./save.js').then(script => script.savedPage())";

    /** Steps through all frames, and lists the statuses of those in which every node has answered in time. */
    private static final String ALL_STATUSES = """
            import('./picture.js').then(picture => {
              const statuses = new Set();
              for (let index = 0; index <= document.getElementById('moment').max; index++) {
                picture.seek(index);
                if (picture.displayedScene().members.every(node => node.state === 'up')) {
                  statuses.add(document.getElementById('state').textContent);
                }
              }
              picture.seek(-1);
              return [...statuses].join('\\n');
            })""";

    /** Pauses, adds five minutes of frames that exceed the history's limit, and looks for the paused frame in the file. */
    private static final String SAVES_PAUSED_FRAME = """
            import('./picture.js').then(async picture => {
              picture.pauseAtLatest();
              const {moment} = picture.current();
              for (let i = 1; i <= 30; i++) {
                picture.addFrame(JSON.stringify({...moment, at: moment.at + i * 10_000, padding: ' '.repeat(i > 3 ? 1e6 : 0)}));
              }
              const saved = new DOMParser().parseFromString(await %s, 'text/html');
              const {moments, paused} = JSON.parse(saved.getElementById('minute').textContent);
              return JSON.parse(moments[paused] ?? '{}').at === moment.at;
            })""".formatted(SAVED_PAGE);

    private static KvctlRunner kvctl;
    private static KvctlRunner.RunningCommand ui;
    private static BrowserPage page;
    private static String address;

    @BeforeAll
    static void startWebUi(@TempDir Path temp) throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        kvctl = SharedCluster.acquire();
        ui = kvctl.startCommand("ui");
        page = BrowserPage.open(Files.createDirectory(temp.resolve("profile")), "about:blank");
        page.resize(1280, 720);
        address = await().atMost(TIMEOUT)
                .until(() -> Files.readString(ui.out()), text -> text.endsWith("\n"))
                .strip();
    }

    @AfterAll
    static void stopWebUi() throws Exception {
        try (BrowserPage _ = page) {
            if (ui != null) {
                ui.process().destroy();
                ui.awaitExit();
            }
        } finally {
            SharedCluster.release();
        }
    }

    @BeforeEach
    void openGroup() throws Exception {
        kvctl.run("mend").assertSuccess();
        page.navigateViaBlankPage(address);
        page.click(buttonLookupScript("#overview", "g1"));
        page.awaitExpressionValue(STATUS, HEALTHY);
    }

    /** A busy machine may skip the few frames between the last vote and the first heartbeat, so the election repeats. */
    @Test
    @Tag("soak")
    void onlyTheIsolatedLeaderReachesNoMajorityInAnyFrameOfASlowElection() {
        await().atMost(TIMEOUT).pollInSameThread().until(() -> {
            kvctl.run("slow").assertSuccess();
            String old = await().atMost(TIMEOUT).until(() -> page.evaluate(LEADER), name -> name.matches("n\\d"));
            kvctl.run("isolate", old).assertSuccess();
            page.awaitExpressionValue(
                    "%s !== '%s' && %s".formatted(LEADER, old, STATUS), "g1 is available · can't lose another node");
            List<String> statuses = page.evaluate(ALL_STATUSES).lines().toList();
            assertThat(statuses)
                    .filteredOn(status -> status.contains("no majority"))
                    .isSubsetOf(old + " reaches no majority: writes wait");
            boolean hasSeenVictory = statuses.stream().anyMatch(status -> status.endsWith(" has won the election"));
            if (!hasSeenVictory) {
                openGroup();
            }
            return hasSeenVictory;
        });
    }

    @Test
    void putAndAppendButtonsLeaveOtherValuesAlone() throws Exception {
        String first = clickWriteButton("put");
        type("put " + first + " precious");
        page.awaitExpressionValue(ANSWER, "done");
        String second = clickWriteButton("put");
        kvctl.run("put", second, "from a terminal").assertSuccess();
        List.of("n1", "n2", "n3").forEach(node -> kvctl.awaitCommittedEntriesApplied("demo", node));
        clickWriteButton("append");
        assertThat(kvctl.run("get", first).out()).isEqualTo("precious");
        assertThat(kvctl.run("get", second).out()).isEqualTo("from a terminal");
    }

    @Test
    void noTextIsCutOff() throws Exception {
        kvctl.run("-e", "put long '" + "a long value ".repeat(30) + "'", "-e", "cut n1-n2")
                .assertSuccess();
        type("get long");
        page.awaitExpressionValue(ANSWER + ".length > 300", "true");
        awaitNothingCutOff(page, "group");
        page.pressKey("0");
        type("kill n7");
        page.awaitExpressionValue(ANSWER + ".includes('n7') && " + ANSWER + ".includes('n3')", "true");
        awaitNothingCutOff(page, "overview");
        page.pressKey("Escape");
        page.click(buttonLookupScript("#tabs", "shards"));
        awaitNothingCutOff(page, "shards");
        awaitNothingCutOff(page, "menu", () -> {
            page.evaluate("document.getElementById('lessons').click()");
            page.awaitExpressionValue("innerWidth > 1000 || !!" + buttonLookupScript("#menu", "Close"), "true");
        });
    }

    @Test
    void refusedRequestsAndJsonErrorsAreExplained() {
        type("put big " + "x".repeat(70_000));
        page.awaitExpressionValue(ANSWER, "A command line in the web UI is limited to 64 KiB.");
        type("get missing -o json");
        page.awaitExpressionValue("/^[^{]*missing[^{]*$/.test(" + ANSWER + ")", "true");
        page.evaluate("history.replaceState(null, '', '/earlier-secret/')");
        type("get city");
        page.awaitExpressionValue(ANSWER + ".includes('has been restarted')", "true");
    }

    @Test
    void strayLetterKeepsPauseAndSavedFileHasPausedFrame() {
        page.pressKey(" ");
        page.pressKey("x");
        page.awaitExpressionValue("document.activeElement.id + ' ' + " + IS_PAUSED, "line true");
        page.evaluate("document.getElementById('line').value = 'x'");
        page.pressKey("Escape");
        assertThat(page.evaluate("document.getElementById('line').value")).isEmpty();
        assertThat(page.evaluate(SAVES_PAUSED_FRAME)).isEqualTo("true");
    }

    @Test
    void reloadKeepsGroupAndThemeAndOverviewControlsRespond() {
        String scheme = "document.documentElement.style.colorScheme";
        page.click("document.getElementById('theme')");
        String chosen = page.evaluate(scheme);
        page.evaluate("(window.isOld = true, setTimeout(() => location.reload()))");
        page.awaitExpressionValue("window.isOld ?? " + STATUS, HEALTHY);
        assertThat(page.evaluate(scheme)).isEqualTo(chosen);
        page.evaluate("localStorage.clear()");
        page.pressKey("0");
        page.evaluate("document.querySelector('#samples button').focus()");
        page.evaluate("document.activeElement.dispatchEvent(new KeyboardEvent('keydown', {key: ' ', bubbles: true}))");
        assertThat(page.evaluate(IS_PAUSED)).isEqualTo("false");
        page.click("document.querySelector('#overview .leader')");
        page.awaitExpressionValue(STATUS, HEALTHY);
    }

    @Test
    void pageOfNodeUpdatesItsTableAndNoticesPause() throws Exception {
        String table = "document.querySelector('table')?.textContent";
        page.navigateViaBlankPage("http://"
                + kvctl.clusterDir("demo").endpoints().nodes().getFirst().address() + "/");
        page.awaitExpressionValue("!!" + LEADER, "true");
        String before = page.evaluate(table);
        kvctl.run("put", "counted", "1").assertSuccess();
        page.awaitExpressionValue(table + " === `" + before + "`", "false");
        awaitNothingCutOff(
                page,
                "node",
                () -> page.awaitExpressionValue("getComputedStyle(document.querySelector('h1')).clipPath", "none"));
        kvctl.run("pause", "n1").assertSuccess();
        page.awaitExpressionValue(STATUS, "not updating");
        kvctl.run("resume", "n1").assertSuccess();
        page.awaitExpressionValue(BANNER, "");
    }

    @Test
    @Tag("soak")
    void commandRunsWhileSixTabsAreOpen() {
        List<Runnable> closers = new ArrayList<>();
        try {
            while (closers.size() < 5) {
                closers.add(page.openTab(address));
            }
            page.awaitExpressionValue(BANNER + ".includes('4 other tabs')", "true");
            type("put tabs 6");
            page.awaitExpressionValue(ANSWER, "done");
        } finally {
            closers.forEach(Runnable::run);
        }
    }

    /** This test runs last, because it ends the web UI. */
    @Test
    @Order(Integer.MAX_VALUE)
    void pageSavesAfterUiHasEndedAndFilesRunInFirefox(@TempDir Path temp) throws Exception {
        assumeTrue(Firefox.findExecutable().isPresent(), Firefox.NOT_INSTALLED_MESSAGE);
        page.evaluate(SAVED_PAGE + ".then(html => html.length)");
        ui.process().destroy();
        ui.awaitExit();
        page.awaitExpressionValue(STATUS, "not updating");
        awaitNothingCutOff(page, "ended");
        String saved = page.evaluate(SAVED_PAGE);
        String simulation = Files.readString(BuildArtifacts.JAR.resolveSibling("raft.html"));
        assertThat(Firefox.describePages(temp, List.of(saved, simulation)))
                .containsExactly("page: g1 is available with 3 nodes", "page: g1 is available with 5 nodes");
    }

    /** Clicks the put or the append button, waits for the write, and returns its key. */
    private static String clickWriteButton(String verb) {
        String command = "document.getElementById('ran').textContent";
        String before = page.evaluate(command);
        page.click("document.getElementById('" + verb + "')");
        page.awaitExpressionValue("%s !== '%s' && %s".formatted(command, before, ANSWER), "done");
        return page.evaluate(command + ".split(' ').at(-2)");
    }

    private static void type(String line) {
        page.evaluate("(document.getElementById('line').value = '" + line
                + "', document.getElementById('shell').requestSubmit())");
    }
}
