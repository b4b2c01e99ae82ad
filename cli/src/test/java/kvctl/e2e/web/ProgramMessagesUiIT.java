package kvctl.e2e.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import kvctl.Chromium;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Checks how the messages of a real external program are shown in the web UI and in the timeline. */
@Timeout(value = 5, unit = TimeUnit.MINUTES)
@Tag("alone")
final class ProgramMessagesUiIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final String STATUS_TEXT = "document.getElementById('state').textContent";

    /**
     * A deliberately incorrect external program that reports no Raft role until it receives a write. Then its two nodes
     * commit different entries at index 1, each containing the written value.
     */
    private static final String PROGRAM = """
            import json, sys
            def send(dest, **body):
                print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
            for line in sys.stdin:
                message = json.loads(line)
                me, body = message["dest"], message["body"]
                if body["type"] == "write":
                    send("n2" if me == "n1" else "n1", type="<i>gossip", value=body["value"])
                if "value" in body:
                    send("kvctl", type="state", role="follower", term=1, commit=1, log=[[1, me + body["value"]]])
                if body["type"] in ("init", "write"):
                    send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"])
            """;

    @TempDir
    Path temp;

    private KvctlRunner kvctl;
    private KvctlRunner.RunningCommand ui;
    private FutureTask<BrowserPage> browser;

    @AfterEach
    void tearDown() throws Exception {
        if (ui != null) {
            ui.process().destroyForcibly().waitFor();
        }
        if (kvctl != null) {
            kvctl.cleanUp();
        }
        if (browser != null) {
            browser.get().close();
        }
    }

    @Test
    void violationLinksToMessagesThatAreEscapedAndHiddenWhenShared() throws Exception {
        assumeTrue(Chromium.isInstalled(), Chromium.NOT_INSTALLED_MESSAGE);
        Path profile = Files.createDirectories(temp.resolve("profile"));
        // Start the browser in parallel, because it takes as long to start as the cluster.
        browser = new FutureTask<>(() -> BrowserPage.open(profile, "about:blank"));
        new Thread(browser).start();
        kvctl = new KvctlRunner(temp.resolve("home"));
        Path program = Files.writeString(temp.resolve("gossip.py"), PROGRAM);
        String port = Integer.toString(kvctl.basePort());
        kvctl.run(
                        "cluster",
                        "up",
                        "-d",
                        "--program",
                        "python3 " + program,
                        "--nodes",
                        "2",
                        "--base-port",
                        port,
                        "--wait",
                        "60s")
                .assertSuccess();
        assertThat(kvctl.run("log", "-o", "table").assertSuccess().out()).contains("reports no roles and no logs");
        ui = kvctl.startCommand("ui", "--share", "127.0.0.1");
        await().atMost(TIMEOUT).until(() -> Files.readAllLines(ui.out()).size() == 2);
        List<String> addresses = Files.readAllLines(ui.out());

        BrowserPage page = browser.get();
        page.navigate(addresses.get(0));
        page.awaitExpressionValue("document.getElementById('state')?.textContent", "2 of 2 nodes up");
        page.awaitExpressionValue(
                "['slow', 'append', 'put'].map(id => document.getElementById(id).hidden)", "true,true,false");
        page.evaluate("new MutationObserver(() => window.flown ||= " + jsTextContentsOf(".flight text")
                + ".includes('<i>gossip')).observe(document.body, {childList: true, subtree: true})");
        kvctl.run("put", "key", "<i>secret").assertSuccess();
        page.awaitExpressionValue("window.flown", "true");
        page.awaitExpressionValue(STATUS_TEXT, "a Raft rule was violated");
        page.awaitExpressionValue(jsTextContentsOf("#remark span") + ".join().includes('<i>secret')", "true");
        String time = page.evaluate(jsTextContentsOf("#remark b"));

        page.click(BrowserPage.buttonLookupScript("#remark", "Show messages"));
        page.awaitExpressionValue("document.querySelectorAll('.row.wrong').length > 0", "true");
        page.click(BrowserPage.buttonLookupScript("#types", "<i>gossip"));
        page.awaitExpressionValue(jsTextContentsOf(".row .type"), "<i>gossip");
        page.click("document.querySelector('.row .type')");
        page.awaitExpressionValue(
                jsTextContentsOf("#detail code"), "{\"type\": \"<i>gossip\", \"value\": \"<i>secret\"}");
        assertThat(page.evaluate("document.querySelectorAll('main i').length")).isEqualTo("0");
        assertThat(readEventsUntilViolation(addresses.get(1))).doesNotContain("secret");

        kvctl.run("kill", "all").assertSuccess();
        String timeline = kvctl.run("timeline", "--messages", "--until", time, "-o", "table")
                .assertSuccess()
                .out();
        assertThat(timeline).containsSubsequence("write", "<i>gossip", "!! ").doesNotContain("is killed");
    }

    private static String jsTextContentsOf(String selector) {
        return "[...document.querySelectorAll('" + selector + "')].map(each => each.textContent)";
    }

    /**
     * Reads the web UI's event stream until the external program's violation of a Raft safety rule has arrived both as
     * an event and in a cluster snapshot, and returns everything that was read.
     */
    private static String readEventsUntilViolation(String address) throws Exception {
        StringBuilder events = new StringBuilder();
        try (BufferedReader in = new BufferedReader(
                new InputStreamReader(URI.create(address + "events").toURL().openStream(), StandardCharsets.UTF_8))) {
            while (events.indexOf("\"kind\":\"raft\"") < 0 || events.indexOf("\"kind\":\"remark\"") < 0) {
                events.append(Objects.requireNonNull(in.readLine()));
            }
        }
        return events.toString();
    }
}
