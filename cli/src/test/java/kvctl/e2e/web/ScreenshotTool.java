package kvctl.e2e.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import kvctl.Chromium;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Generates the screenshots for the manual from real clusters. */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ScreenshotTool {
    private static final Path SCREENSHOT_FILE = Path.of("../examples/page.webp");
    private static final Path ANIMATION_FILE = Path.of("../examples/failover.webp");
    private static final Path SHARDS_FILE = Path.of("docs/pictures/shards.webp");
    private static final Path OVERVIEW_FILE = Path.of("docs/pictures/overview.webp");
    private static final Path MESSAGES_FILE = Path.of("docs/pictures/messages.webp");
    private static final int MAX_SCREENSHOT_BYTES = 100_000;

    @TempDir
    private Path temp;

    private KvctlRunner kvctl;

    @BeforeEach
    void setUp() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        kvctl = new KvctlRunner(temp.resolve("home"));
    }

    @AfterEach
    void tearDown() throws Exception {
        kvctl.cleanUp();
    }

    /** Records the failover animation by stepping through the web UI's history, a tenth of a second per frame. */
    @Test
    void recordsLeaderFailoverAnimation() throws Exception {
        KvctlRunner.RunningCommand ui = startClusterAndWebUi("g1: [delhi, mumbai, chennai]");
        kvctl.run("transfer", "controller", "mumbai").assertSuccess();
        KvctlRunner.RunningCommand load =
                kvctl.startCommand("bench", "--rate", "30", "--clients", "4", "--mix", "0/100", "--duration", "25s");
        AnimatedWebp animation = new AnimatedWebp();
        try (BrowserPage page = openBrowser(ui)) {
            page.resize(1024, 576); // Smaller frames keep the file below its limit.
            page.click(BrowserPage.buttonLookupScript("#overview", "g1"));
            page.awaitExpressionValue("document.querySelectorAll('.figure.leads').length", "1");
            page.awaitExpressionValue("/now [1-9]/.test(document.getElementById('drawing').textContent)", "true");
            kvctl.run("kill", "delhi").assertSuccess();
            page.awaitExpressionValue("document.querySelectorAll('.figure.leads').length", "1");
            page.awaitExpressionValue(
                    "document.getElementById('drawing').textContent.includes('mumbai leads:')"
                            + " || document.getElementById('drawing').textContent.includes('chennai leads:')",
                    "true");
            kvctl.run("put", "after", "1").assertSuccess();
            pressKey(page, " ");
            while (page.evaluate("document.getElementById('drawing').textContent.includes('delhi is killed')")
                    .equals("true")) {
                pressKey(page, "ArrowLeft");
            }
            for (int i = 0; i < 8; i++) {
                pressKey(page, "ArrowLeft");
            }
            for (int i = 0; i < 28; i++) {
                animation.addFrame(page.captureElementScreenshot("main"), 200);
                pressKey(page, "ArrowRight");
            }
            animation.addFrame(page.captureElementScreenshot("main"), 2_500);
            load.process().waitFor();
        } finally {
            ui.process().destroy();
        }
        Files.write(ANIMATION_FILE, animation.toBytes());
        assertThat(Files.size(ANIMATION_FILE)).isBetween(100_000L, 1_000_000L);
    }

    /**
     * Starts a cluster of three nodes named after cities, makes delhi the leader of g1, and returns the running web UI
     * server.
     */
    private KvctlRunner.RunningCommand startClusterAndWebUi(String groups) throws Exception {
        int port = kvctl.basePort();
        String nodes = "delhi: {port: %d}, mumbai: {port: %d}, chennai: {port: %d}".formatted(port, port + 1, port + 2);
        Path file = Files.writeString(
                temp.resolve("cities.yaml"), "cluster: cities\nnodes: {" + nodes + "}\ngroups: {" + groups + "}\n");
        kvctl.startCluster("-f", file.toString());
        kvctl.run("transfer", "g1", "delhi").assertSuccess();
        return kvctl.startCommand("ui");
    }

    private BrowserPage openBrowser(KvctlRunner.RunningCommand ui) throws Exception {
        await().atMost(Duration.ofSeconds(30)).until(() -> Files.size(ui.out()) > 0);
        String address = Files.readString(ui.out()).strip();
        BrowserPage page = BrowserPage.open(Files.createDirectories(temp.resolve("profile")), address);
        page.resize(1280, 720);
        return page;
    }

    private static void pressKey(BrowserPage page, String key) {
        page.evaluate("dispatchEvent(new KeyboardEvent('keydown', {key: '" + key + "'}))");
    }

    @Test
    void capturesScreenshotOfPausedMigration() throws Exception {
        int port = kvctl.basePort();
        String topology =
                "{cluster: class, placement: ring, vnodes: 3, shards: 32, groups: 2, nodes: {n1: %d, n2: %d, n3: %d}}";
        Path file = Files.writeString(temp.resolve("ring.yaml"), topology.formatted(port, port + 1, port + 2));
        kvctl.startCluster("-f", file.toString());
        KvctlRunner.RunningCommand ui = kvctl.startCommand("ui");
        kvctl.run("bench", "--fill", "--keys", "2000").assertSuccess();
        try (BrowserPage page = openBrowser(ui)) {
            page.click(BrowserPage.buttonLookupScript("#tabs", "shards"));
            page.click(BrowserPage.buttonLookupScript(".actions", "Pause migration"));
            page.click(BrowserPage.buttonLookupScript("#menu", "At catch up"));
            page.awaitExpressionValue("document.querySelector('.notices').textContent.includes('will pause')", "true");
            page.click(BrowserPage.buttonLookupScript(".actions", "Add a group"));
            page.click(BrowserPage.buttonLookupScript(".actions", "Run: join"));
            page.awaitExpressionValue("document.getElementById('said').textContent", "done");
            page.awaitExpressionValue("document.querySelector('#migration .phase.current')?.textContent", "catch up");
            page.evaluate("import('./picture.js').then(picture => picture.showKey('pune'))");
            Files.write(SHARDS_FILE, page.captureWebp());
        } finally {
            ui.process().destroy();
        }
        assertThat(Files.size(SHARDS_FILE)).isBetween(10_000L, (long) MAX_SCREENSHOT_BYTES);
    }

    @Test
    void capturesScreenshotOfOverview() throws Exception {
        kvctl.startCluster("--nodes", "5", "--groups", "5");
        KvctlRunner.RunningCommand ui = kvctl.startCommand("ui");
        try (BrowserPage page = openBrowser(ui)) {
            KvctlRunner.RunningCommand load = kvctl.startCommand("bench", "--rate", "200", "--duration", "40s");
            page.awaitExpressionValue("/now [1-9]/.test(document.getElementById('overview').textContent)", "true");
            letTimePass(page, 20_000);
            kvctl.run("isolate", "leader:g1").assertSuccess();
            page.awaitExpressionValue("!!document.querySelector('#overview .lags')", "true");
            letTimePass(page, 10_000);
            Files.write(OVERVIEW_FILE, page.captureWebp());
            load.process().waitFor();
        } finally {
            ui.process().destroy();
        }
        assertThat(Files.size(OVERVIEW_FILE)).isBetween(10_000L, (long) MAX_SCREENSHOT_BYTES);
    }

    /** Waits so that the chart fills or transitions end. */
    private static void letTimePass(BrowserPage page, int durationMs) {
        page.evaluate("new Promise(done => setTimeout(done, " + durationMs + "))");
    }

    @Test
    void capturesScreenshotsOfLessons() throws Exception {
        String topology = Pattern.compile("port: 73\\d(\\d)")
                .matcher(Files.readString(Path.of("../examples/sharding.yaml")))
                .replaceAll(port -> "port: " + (kvctl.basePort() + Integer.parseInt(port.group(1))));
        kvctl.startCluster(
                "-f", Files.writeString(temp.resolve("sharding.yaml"), topology).toString());
        KvctlRunner.RunningCommand ui = kvctl.startCommand("ui");
        try (BrowserPage page = openBrowser(ui)) {
            page.awaitExpressionValue("!!document.querySelector('#overview .leader')", "true");
            captureLessonStep(page, "crash", 2, "crash");
            captureLessonStep(page, "overwritten", 2, "overwritten");
            captureLessonStep(page, "split-vote", 2, "split-vote");
            captureLessonStep(page, "lost-write", 2, "lost-write");
            captureLessonStep(page, "move", 3, "migration");
            captureLessonStep(page, "behind", 1, "behind");
            page.resize(640, 720);
            page.setColorScheme("dark");
            captureLessonStep(page, "overwritten", 3, "half");
        } finally {
            ui.process().destroy();
        }
    }

    /** Runs a lesson with the first answer to each question, saves a picture of one step's result, and ends the lesson. */
    private static void captureLessonStep(BrowserPage page, String lesson, int lastStep, String picture)
            throws Exception {
        String heading = "document.querySelector('#lesson h2').textContent";
        page.click("document.getElementById('lessons')");
        page.click("[...document.querySelectorAll('#menu code')].find(each => each.textContent === '" + lesson + "')");
        for (int step = 1; step <= lastStep; step++) {
            if (step > 1) {
                page.click(BrowserPage.buttonLookupScript("#choices", "Next"));
            }
            page.awaitExpressionValue(
                    "/(^|· )" + step + " of /.test(" + heading
                            + ") && !!document.querySelector('#lesson:is(.guess, .next)')",
                    "true");
            page.evaluate("document.querySelector('#lesson.guess #choices button')?.click()");
            page.awaitExpressionValue("!!document.querySelector('#lesson.next')", "true");
        }
        letTimePass(page, 1_500);
        Path file = Files.write(Path.of("docs/pictures", picture + ".webp"), page.captureWebp());
        assertThat(Files.size(file)).isBetween(10_000L, (long) MAX_SCREENSHOT_BYTES);
        page.click("document.getElementById('leave')");
        page.awaitExpressionValue("document.getElementById('lesson').hidden", "true");
    }

    @Test
    void capturesScreenshotOfForgottenVote() throws Exception {
        Path program = Path.of("../examples/programs/mistakes.py").toAbsolutePath();
        kvctl.startCluster("--program", "python3 '" + program + "' 2 {data}", "--nodes", "3");
        KvctlRunner.RunningCommand ui = kvctl.startCommand("ui");
        try (BrowserPage page = openBrowser(ui)) {
            page.awaitExpressionValue("document.querySelectorAll('.figure.leads').length", "1");
            // The other nodes are paused, because a message with a newer term would reach n1 while it starts. Its first
            // reported state would then no longer show that it has lost its vote.
            kvctl.run("-e", "pause n2 n3", "-e", "kill n1", "-e", "start n1", "-e", "resume n2 n3")
                    .assertSuccess();
            page.awaitExpressionValue("document.getElementById('remark')?.hidden", "false");
            page.click("document.getElementById('around')");
            page.awaitExpressionValue("document.getElementById('sequence').textContent.includes('voted for')", "true");
            Files.write(MESSAGES_FILE, page.captureWebp());
        } finally {
            ui.process().destroy();
        }
        assertThat(Files.size(MESSAGES_FILE)).isBetween(10_000L, (long) MAX_SCREENSHOT_BYTES);
    }

    @Test
    void capturesScreenshotOfIsolatedLeader() throws Exception {
        KvctlRunner.RunningCommand ui =
                startClusterAndWebUi("g1: [delhi, mumbai, chennai], g2: [mumbai, chennai, delhi]");
        try (BrowserPage page = openBrowser(ui)) {
            page.click(BrowserPage.buttonLookupScript("#overview", "g1"));
            page.awaitExpressionValue("document.querySelectorAll('.figure.leads').length", "1");
            kvctl.run("bench", "--rate", "40", "--clients", "4", "--mix", "0/100", "--duration", "12s")
                    .assertSuccess();
            // Slow down the leader's clock, or it would soon notice that it has lost its followers.
            kvctl.run("clock", "delhi", "rate", "0.1").assertSuccess();
            KvctlRunner.RunningCommand load =
                    kvctl.startCommand("bench", "--rate", "40", "--clients", "4", "--mix", "0/100", "--duration", "8s");
            page.awaitExpressionValue("/now [1-9]/.test(document.getElementById('drawing').textContent)", "true");
            kvctl.run("isolate", "delhi").assertSuccess();
            page.awaitExpressionValue("document.querySelectorAll('.figure.apart').length", "1");
            page.awaitExpressionValue("document.querySelectorAll('.entry.lost').length > 0", "true");
            Files.write(SCREENSHOT_FILE, page.captureWebp());
            load.process().waitFor();
        } finally {
            ui.process().destroy();
        }
        assertThat(Files.size(SCREENSHOT_FILE)).isBetween(10_000L, (long) MAX_SCREENSHOT_BYTES);
    }
}
