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

/** Generates the screenshots for the manual from real clusters just after a failure. */
@Tag("full")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ReadmePictureIT {
    private static final Path PAGE = Path.of("../examples/page.webp");
    private static final Path FAILOVER = Path.of("../examples/failover.webp");
    private static final int MOST_BYTES = 100_000;

    @TempDir
    private Path temp;

    private Kvctl kvctl;

    @BeforeEach
    void takeAHome() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        kvctl = new Kvctl(temp.resolve("home"));
    }

    @AfterEach
    void stop() throws Exception {
        kvctl.cleanUp();
    }

    /** Records the failover animation by stepping through the web UI's history, a tenth of a second per frame. */
    @Test
    void theLeaderIsKilled() throws Exception {
        Kvctl.Running ui = servesCities("g1: [delhi, mumbai, chennai]");
        kvctl.run("transfer", "controller", "mumbai").succeeds();
        Kvctl.Running load =
                kvctl.start("bench", "--rate", "30", "--clients", "4", "--mix", "0/100", "--duration", "25s");
        MovingPicture picture = new MovingPicture();
        try (LivePage page = open(ui)) {
            page.until("document.querySelectorAll('.figure.leads').length", "1");
            page.until("document.querySelectorAll('.entry').length > 20", "true");
            kvctl.run("kill", "delhi").succeeds();
            page.until("document.querySelectorAll('.figure.leads').length", "1");
            page.until(
                    "document.querySelector('main').textContent.includes('mumbai leads:')"
                            + " || document.querySelector('main').textContent.includes('chennai leads:')",
                    "true");
            kvctl.run("put", "after", "1").succeeds();
            press(page, " ");
            while (page.ask("document.querySelector('main').textContent.includes('delhi is killed')")
                    .equals("true")) {
                press(page, "ArrowLeft");
            }
            for (int i = 0; i < 8; i++) {
                press(page, "ArrowLeft");
            }
            for (int i = 0; i < 28; i++) {
                picture.add(page.pictureOf("main"), 200);
                press(page, "ArrowRight");
            }
            picture.add(page.pictureOf("main"), 2_500);
            load.process().waitFor();
        } finally {
            ui.process().destroy();
        }
        Files.write(FAILOVER, picture.toBytes());
        assertThat(Files.size(FAILOVER)).isBetween(100_000L, 1_000_000L);
    }

    /**
     * Starts a cluster of three nodes named after cities, makes delhi the leader of g1, and returns the running web UI
     * server.
     */
    private Kvctl.Running servesCities(String groups) throws Exception {
        int port = kvctl.basePort();
        String nodes = "delhi: {port: %d}, mumbai: {port: %d}, chennai: {port: %d}".formatted(port, port + 1, port + 2);
        Path file = Files.writeString(
                temp.resolve("cities.yaml"), "cluster: cities\nnodes: {" + nodes + "}\ngroups: {" + groups + "}\n");
        kvctl.up("-f", file.toString());
        kvctl.run("transfer", "g1", "delhi").succeeds();
        return kvctl.start("ui");
    }

    private LivePage open(Kvctl.Running ui) throws Exception {
        await().atMost(Duration.ofSeconds(30)).until(() -> Files.size(ui.out()) > 0);
        String address = Files.readString(ui.out()).strip();
        return LivePage.open(Files.createDirectories(temp.resolve("profile")), address);
    }

    private static void press(LivePage page, String key) {
        page.ask("dispatchEvent(new KeyboardEvent('keydown', {key: '" + key + "'}))");
    }

    @Test
    void aLeaderInTheMinority() throws Exception {
        Kvctl.Running ui = servesCities("g1: [delhi, mumbai, chennai], g2: [mumbai, chennai, delhi]");
        try (LivePage page = open(ui)) {
            page.until("document.querySelectorAll('.figure.leads').length", "1");
            kvctl.run("bench", "--rate", "40", "--clients", "4", "--mix", "0/100", "--duration", "12s")
                    .succeeds();
            // Slow down its clock, or it would soon notice that it has lost its followers.
            kvctl.run("clock", "delhi", "rate", "0.1").succeeds();
            Kvctl.Running load =
                    kvctl.start("bench", "--rate", "40", "--clients", "4", "--mix", "0/100", "--duration", "8s");
            page.until("/now [1-9]/.test(document.querySelector('main').textContent)", "true");
            kvctl.run("isolate", "delhi").succeeds();
            page.until("document.querySelectorAll('.figure.apart').length", "1");
            page.until("document.querySelectorAll('.entry.lost').length > 0", "true");
            Files.write(PAGE, page.picture());
            load.process().waitFor();
        } finally {
            ui.process().destroy();
        }
        assertThat(Files.size(PAGE)).isBetween(10_000L, (long) MOST_BYTES);
    }
}
