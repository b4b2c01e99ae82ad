package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import kvctl.Chromium;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Generates the screenshots for the manual from real clusters. */
@Tag("full")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ReadmeScreenshotsIT {
    private static final Path SCREENSHOT_FILE = Path.of("../examples/page.webp");
    private static final Path ANIMATION_FILE = Path.of("../examples/failover.webp");
    private static final Path SHARDS_FILE = Path.of("docs/pictures/shards.webp");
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
            page.awaitExpressionValue("document.querySelectorAll('.figure.leads').length", "1");
            page.awaitExpressionValue("/now [1-9]/.test(document.querySelector('main').textContent)", "true");
            kvctl.run("kill", "delhi").assertSuccess();
            page.awaitExpressionValue("document.querySelectorAll('.figure.leads').length", "1");
            page.awaitExpressionValue(
                    "document.querySelector('main').textContent.includes('mumbai leads:')"
                            + " || document.querySelector('main').textContent.includes('chennai leads:')",
                    "true");
            kvctl.run("put", "after", "1").assertSuccess();
            pressKey(page, " ");
            while (page.evaluate("document.querySelector('main').textContent.includes('delhi is killed')")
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
        return BrowserPage.open(Files.createDirectories(temp.resolve("profile")), address);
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
            page.click(BrowserPage.buttonLookupScript(".phases", "catch up"));
            page.awaitExpressionValue("document.querySelectorAll('.phases .paused').length", "1");
            page.click(BrowserPage.buttonLookupScript(".actions", "Add a group"));
            page.click(BrowserPage.buttonLookupScript(".actions", "Run: join"));
            page.awaitExpressionValue("document.getElementById('said').textContent", "done");
            page.awaitExpressionValue("document.querySelector('.phases .current')?.textContent", "catch up");
            page.evaluate("import('./picture.js').then(picture => picture.showKey('pune'))");
            Files.write(SHARDS_FILE, page.captureWebp());
        } finally {
            ui.process().destroy();
        }
        assertThat(Files.size(SHARDS_FILE)).isBetween(10_000L, (long) MAX_SCREENSHOT_BYTES);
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
            page.awaitExpressionValue("document.querySelectorAll('.figure.leads').length", "1");
            kvctl.run("bench", "--rate", "40", "--clients", "4", "--mix", "0/100", "--duration", "12s")
                    .assertSuccess();
            // Slow down the leader's clock, or it would soon notice that it has lost its followers.
            kvctl.run("clock", "delhi", "rate", "0.1").assertSuccess();
            KvctlRunner.RunningCommand load =
                    kvctl.startCommand("bench", "--rate", "40", "--clients", "4", "--mix", "0/100", "--duration", "8s");
            page.awaitExpressionValue("/now [1-9]/.test(document.querySelector('main').textContent)", "true");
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
