package kvctl.e2e;

import static kvctl.e2e.LivePage.button;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kvctl.Chromium;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.view.Survey;
import org.awaitility.core.ConditionTimeoutException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the live visualization of a real cluster: the web UI in a browser, and the Raft log views in the terminal. */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class PictureIT {
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final String LEADER = "document.querySelector('.figure.leads text.in')?.textContent";
    private static final String STATE = "document.getElementById('state')?.textContent";
    private static final String RAN = "document.getElementById('ran').textContent";
    private static final String ALL_SERVE = "g1 is available · survives 1 more failure";

    @TempDir
    Path temp;

    private Kvctl kvctl;

    @BeforeEach
    void takeAHome() throws Exception {
        kvctl = new Kvctl(temp.resolve("home"));
    }

    @AfterEach
    void stop() throws Exception {
        kvctl.cleanUp();
    }

    @Tag("alone")
    @Test
    void thePageBreaksAndMendsByClicksGivesALessonAndIsSharedAndSaved() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        Kvctl shared = SharedCluster.take();
        Kvctl.Running ui = shared.start("ui", "--share", "127.0.0.1");
        await().atMost(PATIENCE).until(() -> Files.readAllLines(ui.out()).size() == 2);
        String address = Files.readAllLines(ui.out()).get(0);
        Path profile = Files.createDirectories(temp.resolve("profile"));
        try (LivePage page = LivePage.open(profile, address)) {
            String old = leader(page);
            choose(page, body(old), "Kill");
            awaitDone(page, "kill");
            page.until("!['undefined', '" + old + "'].includes(String(" + LEADER + "))", "true");
            page.until(figure(old) + ".ariaLabel", old + ": killed, not running");
            page.click("document.getElementById('mend')");
            awaitDone(page, "mend");
            page.until(STATE, ALL_SERVE);
            page.until("document.getElementById('mend').hidden", "true");

            choose(page, "document.querySelector('.link line')", "Cut");
            page.until("document.querySelectorAll('.link.cut').length", "1");
            awaitDone(page, "cut");
            choose(page, "document.querySelector('.link.cut line')", "Heal");
            page.until("document.querySelectorAll('.link.cut').length", "0");
            awaitDone(page, "heal");

            String entries = "[...document.querySelectorAll('.entry:not(.open,.lost,.past)')]";
            String newest = "Math.max(..." + entries + ".map(each => Number(each.dataset.index)))";
            page.until(STATE, ALL_SERVE);
            long before = Long.parseLong(page.ask(newest));
            page.click("document.getElementById('put')");
            page.until(entries + ".filter(each => each.dataset.index > " + before + ").length >= 3", "true");
            awaitDone(page, "put");
            assertThat(shared.run("get", page.ask(RAN + ".split(' ')[2]")).out())
                    .isEqualTo("1");
            page.until(holding("key1=1") + ".length", "3");

            aLessonSurvivesAClickAndSaysWhyWhenItCannotGoOn(page);
            halfAScreenHasTheLogsBelowTheNodesInTheSameSize(page);
            String saved = page.ask("import('./save.js').then(script => script.savedPage())");
            guestsSeeNoKeysButThoseOfLessonsAndNoButtons(
                    page, Files.readAllLines(ui.out()).get(1));
            ui.process().destroy();
            page.open(Files.writeString(temp.resolve("minute.html"), saved)
                    .toUri()
                    .toString());
            page.until("document.title", "demo, a saved minute – kvctl");
            page.until("document.querySelectorAll('.figure').length", "3");
        } finally {
            ui.process().destroy();
            // Wait for the process to exit, or its CPU time would be attributed to whichever test class runs at that
            // moment.
            ui.end();
            SharedCluster.giveBack();
        }
    }

    private static String holding(String text) {
        return "[...document.querySelectorAll('.entry .holds')].filter(each => each.textContent === '" + text + "')";
    }

    private static void aLessonSurvivesAClickAndSaysWhyWhenItCannotGoOn(LivePage page) {
        String said = "document.querySelector('#lesson p').textContent.trim()";
        page.click("document.getElementById('lessons')");
        page.click(button("#menu", "A lost answer"));
        page.click(button("#choices", "Next"));
        page.click("document.getElementById('slow')");
        awaitDone(page, "slow");
        page.click(button("#choices", "2  xx"));
        page.until(said + ".split('.')[0]", "Not quite");
        page.until("document.querySelector('#choices .right').textContent", "1  x");
        page.until(holding("lesson+=x") + ".length", "6");
        page.click(button("#choices", "Next"));
        assertThat(page.ask("fetch('run', {method: 'POST', body: 'put lesson other'}).then(answer => answer.ok)"))
                .isEqualTo("true");
        page.click(button("#choices", "2  xx"));
        page.until(said, "The cluster did not behave as this lesson expects: 'get lesson' printed 'otherx', not 'xx'.");
        page.until("!!" + button("#choices", "Next lesson"), "true");
        page.click("document.getElementById('leave')");
        page.until("document.getElementById('lesson').hidden", "true");
        page.until("document.getElementById('slow').ariaPressed", "true");
    }

    private static void halfAScreenHasTheLogsBelowTheNodesInTheSameSize(LivePage page) {
        String box = "document.querySelector('%s').getBoundingClientRect()";
        String size = "Math.round(" + box.formatted(".entry .holds") + ".height)";
        String isBelow = box.formatted(".entry") + ".top > " + box.formatted(".figure") + ".bottom";
        page.resize(1280, 720);
        page.until("document.documentElement.style.fontSize", "16px");
        page.until("document.getElementById('drawing').getAttribute('viewBox')", "0 58 1280 618");
        String whole = page.ask(size);
        page.resize(640, 720);
        page.until(isBelow, "true");
        page.until(size, whole);
        page.resize(1280, 720);
    }

    private static void guestsSeeNoKeysButThoseOfLessonsAndNoButtons(LivePage page, String address) {
        page.open(address);
        page.until("location.href + ' ' + !!document.querySelector('.entry .holds')", address + " true");
        assertThat(page.ask("document.getElementById('slow').offsetWidth")).isEqualTo("0");
        String texts = page.ask("import('./picture.js').then(it => Object.values(it.current().moment.entries))");
        assertThat(texts).contains("lesson+=x").doesNotContain("key1");
    }

    /** Returns the name of the node that the web UI shows as the leader, waiting if there is briefly none. */
    private static String leader(LivePage page) {
        try {
            page.until("!!" + LEADER, "true");
            return await().atMost(PATIENCE).until(() -> page.ask(LEADER), name -> name.matches("n\\d"));
        } catch (ConditionTimeoutException e) {
            throw new AssertionError("no leader is drawn: " + page.account(), e);
        }
    }

    private static String figure(String node) {
        return "[...document.querySelectorAll('.figure')].find(each => each.ariaLabel.startsWith('" + node + ":'))";
    }

    private static String body(String node) {
        return figure(node) + ".querySelector('circle.body')";
    }

    private static void choose(LivePage page, String element, String label) {
        page.click(element);
        page.click(button("#menu", label));
    }

    /** Waits until the web UI reports that it has successfully run the given command. */
    private static void awaitDone(LivePage page, String verb) {
        String said = "document.getElementById('said').textContent";
        page.until(RAN + ".split(' ')[1] + ': ' + " + said, verb + ": done");
    }

    /**
     * The leader's page shows the progress of all followers. Each follower serves its own page, which opens when that
     * node is clicked.
     */
    @Tag("alone")
    @Test
    void aNodesOwnPageShowsWhatItSees() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        // The long election timeout keeps the leader stable for the whole test.
        Path topology = Files.writeString(temp.resolve("steady.yaml"), """
                cluster: demo
                base_port: %d
                nodes: { n1: , n2: , n3: }
                groups: { g1: [n1, n2, n3] }
                node: { election: 5s, faults: true }
                """.formatted(kvctl.basePort()));
        kvctl.up("-f", topology.toString());
        ClusterDir dir = kvctl.cluster("demo");
        List<Endpoints.Node> nodes = dir.endpoints().nodes();
        String leader = await().atMost(PATIENCE)
                .until(() -> Survey.of(dir, nodes, 5_000).leader("g1"), found -> found != null);
        String address = nodes.stream()
                .filter(node -> node.name().equals(leader))
                .findFirst()
                .orElseThrow()
                .address();
        Path profile = Files.createDirectories(temp.resolve("profile"));
        try (LivePage page = LivePage.open(profile, "http://" + address + "/")) {
            page.until(STATE, ALL_SERVE);
            assertThat(page.ask(LEADER)).isEqualTo(leader);
            assertThat(page.ask("document.title")).isEqualTo(leader + " of demo");
            kvctl.run("put", "a", "1").succeeds();
            String rows =
                    "new Set([...document.querySelectorAll('.entry')].map(each => each.getBoundingClientRect().y))";
            page.until(rows + ".size", "3");
            String other = page.ask("document.querySelector('.figure:not(.leads) text.in').textContent");
            kvctl.run("cut", leader + "-" + other).succeeds();
            page.until("document.querySelectorAll('.link.cut').length", "1");
            kvctl.run("heal").succeeds();
            page.until("document.querySelectorAll('.link.cut').length", "0");
            page.click("document.querySelector('.figure:not(.leads) circle.body')");
            page.until(STATE, leader + " leads g1");
            assertThat(page.ask("document.title"))
                    .isNotEqualTo(leader + " of demo")
                    .endsWith(" of demo");
        }
    }

    /**
     * Whenever the web UI shows the same node states before and after a {@code status} call, the output of
     * {@code status} must match them.
     */
    @Tag("full")
    @Tag("alone")
    @Test
    void thePageAgreesWithStatusWhileNodesAreKilledPausedAndCutOff() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        kvctl.up("--nodes", "3", "--groups", "1");
        Kvctl.Running ui = kvctl.start("ui");
        await().atMost(PATIENCE).until(() -> Files.size(ui.out()) > 0);
        Path profile = Files.createDirectories(temp.resolve("profile"));
        int compared = 0;
        Set<String> seen = new TreeSet<>();
        try (LivePage page = LivePage.open(profile, Files.readString(ui.out()).strip())) {
            String figures =
                    "[...document.querySelectorAll('.figure')].map(each => each.ariaLabel.split(',')[0]).join()";
            page.until("document.querySelectorAll('.figure.leads').length", "1");
            Kvctl.Running check =
                    kvctl.start("check", "run", "--for", "60s", "--nemesis", "kill,pause,partition", "--every", "5s");
            while (check.process().isAlive()) {
                String before = page.ask(figures);
                String status = kvctl.run("status", "-o", "json").out();
                if (!status.isEmpty() && !before.isEmpty() && page.ask(figures).equals(before)) {
                    assertThat(before).as(status).matches(asShown(status));
                    seen.addAll(List.of(before.replaceAll("n\\d: ", "").split(",")));
                    compared++;
                }
            }
        } finally {
            ui.process().destroy();
        }
        System.out.println("the page and status agreed " + compared + " times, and showed " + seen);
        assertThat(compared).isGreaterThan(10);
        assertThat(seen).contains("leader", "follower").containsAnyOf("killed", "paused");
    }

    /**
     * Returns a regular expression for the node states that the web UI may show, given the JSON output of
     * {@code status}.
     */
    private static String asShown(String status) {
        Map<String, String> names = Map.of("down", "(killed|stopped|died|down)", "silent", "(paused|silent)");
        Pattern node = Pattern.compile("\"node\":\"(n\\d)\",\"node_id\":\\d,\"state\":\"(\\w+)\""
                + "(?:(?!\"node\":).)*?(?:\"group\":\"g1\",\"role\":\"([\\w-]+)\"|\"problem\")");
        return node.matcher(status)
                .results()
                .map(found ->
                        found.group(1) + ": " + names.getOrDefault(found.group(2), found.group(3) + "( of term \\d+)?"))
                .collect(Collectors.joining(","));
    }

    @Test
    void theTerminalShowsWhatWillBeOverwrittenAndHowItCameToThat() throws Exception {
        Kvctl shared = SharedCluster.take();
        assertThat(shared.run("explain", "put", "a", "1").succeeds().out())
                .containsSubsequence("\ttaken\t", "\tsaved\t", "\tcommitted\t", "\tanswered\t");
        // Slow down the clocks, or the isolated leader would step down after a second.
        shared.run("clock", "all", "rate", "0.01").succeeds();
        shared.run("isolate", "leader:g1").succeeds();
        assertThat(shared.run("explain", "put", "a", "2", "--timeout", "8s")
                        .fails(6)
                        .err())
                .containsPattern("Entry \\d+ is on n\\d, but not committed: ");
        // Retry, because the log view omits a node that does not respond immediately.
        await().atMost(PATIENCE)
                .untilAsserted(
                        () -> assertThat(log(shared)).contains("\topen\n").doesNotContain("overwritten"));
        assertThat(shared.run("log", "g1", "--contents").succeeds().out()).contains("\topen\ta=2\n");
        shared.run("heal", "f1").succeeds();
        await().atMost(PATIENCE).until(() -> log(shared).contains("\toverwritten\n"));
        shared.run("heal").succeeds();
        await().atMost(PATIENCE)
                .untilAsserted(() -> assertThat(log(shared))
                        .contains("g1\tn1\t", "g1\tn2\t", "g1\tn3\t")
                        .doesNotContain("overwritten", "open"));

        shared.run("kill", "n2").succeeds();
        await().atMost(PATIENCE).untilAsserted(() -> assertThat(log(shared)).contains("g1\tn2\tdown\t\t\t\n"));
        await().atMost(PATIENCE).untilAsserted(() -> {
            Kvctl.Ran told = shared.run("timeline", "g1").succeeds();
            assertThat(told.out()).contains("\tg1\tleads\t").contains("\thealed f2: isolate n");
            assertThat(told.err()).contains("n2 is down");
        });
        assertThat(shared.run("log", "g1", "n1", "-n", "1", "-o", "table")
                        .succeeds()
                        .out())
                .contains("n1 ")
                .doesNotContain("n3  ");
        assertThat(shared.run("log", "g7").fails(2).err()).contains("There is no group 'g7'.");

        assertThat(shared.run("explain", "join", "g2", "n1", "n3").succeeds().out())
                .contains("\tg1\tg2\t");
        shared.run("leave", "g2", "--wait").succeeds();
        faultsAreToldAtOnceInTheSlowestMotion(shared);
        SharedCluster.giveBack();
    }

    private static void faultsAreToldAtOnceInTheSlowestMotion(Kvctl shared) throws Exception {
        for (String line : List.of("slow 20", "slow 1000", "delay n1-n3 7ms")) {
            shared.run(line.split(" ")).succeeds();
        }
        await().atMost(Duration.ofSeconds(10))
                .untilAsserted(() -> assertThat(shared.run("timeline", "g1").out())
                        .contains("slow 1000", "delay n1-n3 7ms")
                        .doesNotContain("healed slow: slow 20"));
        shared.run("mend").succeeds();
    }

    private String log(Kvctl user) throws Exception {
        return user.run("log", "g1").succeeds().out();
    }
}
