package kvctl.cli.ui.browser;

import static kvctl.Rounds.LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import kvctl.Chromium;
import kvctl.cli.Shipped;
import kvctl.e2e.LivePage;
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
final class SimulatedPageIT {
    private static final String FILE =
            Shipped.JAR.resolveSibling("raft.html").toUri().toString();
    private static final String LEADER = "document.querySelector('.figure.leads text.in')?.textContent";
    private static final String STATE = "document.getElementById('state')?.textContent";
    private static final String FIGURES =
            "[...document.querySelectorAll('.figure, .entry')].map(each => each.textContent).sort().join()";

    private static LivePage page;

    @BeforeAll
    static void open(@TempDir Path temp) throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        page = LivePage.open(Files.createDirectory(temp.resolve("profile")), "about:blank");
    }

    @AfterAll
    static void close() {
        if (page != null) {
            page.close();
        }
    }

    @BeforeEach
    void begin() {
        page.openAnew(FILE + "#seed=7");
        page.until(STATE, "g1 is available · survives 2 more failures");
    }

    @Test
    void seedsAreTheSameRunsAsInJava() {
        for (int seed = 1; seed <= (LONG ? 20 : 4); seed++) {
            int nodes = seed % 2 == 0 ? 5 : 3;
            assertThat(page.ask("import('server.js').then(it => it.ready).then(core => core.hashOfSeed(%d, %d))"
                            .formatted(seed, nodes)))
                    .as("seed %d", seed)
                    .isEqualTo(Long.toString(SeedRun.run(seed, nodes).traceHash()));
        }
    }

    @Test
    void aKilledLeaderIsReplacedAndALinkHoldsThatMoment() {
        String old = page.ask(LEADER);
        page.click("document.getElementById('put')");
        page.until("document.getElementById('said').textContent", "done");
        page.click("document.querySelector('.figure.leads circle.body')");
        page.click(LivePage.button("#menu", "Kill"));
        page.until(STATE, "g1 is available · survives 1 more failure");
        assertThat(page.ask(LEADER)).isNotEqualTo(old);
        page.click("document.getElementById('pause')");
        String seen = page.ask(FIGURES);
        assertThat(seen).contains("key1=1", "killed");
        page.openAnew(FILE + page.ask("import('server.js').then(it => it.link())"));
        page.until(FIGURES, seen);
    }

    @Test
    void theCopyThatTheReadmeLinksToWorks() {
        page.open(Path.of("../examples/raft.html")
                .toAbsolutePath()
                .normalize()
                .toUri()
                .toString());
        page.until("location.pathname.endsWith('/examples/raft.html')", "true");
        page.until(STATE, "g1 is available · survives 2 more failures");
        page.click("document.querySelector('.figure.leads circle.body')");
        page.click(LivePage.button("#menu", "Kill"));
        page.until(STATE, "g1 is available · survives 1 more failure");
    }

    @Tag("long")
    @Test
    void aLessonShowsAnOverwrittenLog() {
        page.click("document.getElementById('faster')");
        page.click("document.getElementById('lessons')");
        page.click(LivePage.button("#menu", "overwritten"));
        for (String choice : new String[] {"Next", "2  ", "Next", "2  "}) {
            page.click(LivePage.button("#choices", choice));
        }
        page.until("document.querySelectorAll('.entry.lost').length", "6");
        page.click("document.getElementById('leave')");
        page.until("document.getElementById('lesson').hidden", "true");
        page.until(STATE, "g1 is available · survives 2 more failures");
    }
}
