package kvctl.cli.command.repl;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import kvctl.cli.Shipped;
import kvctl.cli.TmuxTerminal;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the REPL of the packaged command on a real terminal, against a real cluster. Keys are sent through tmux, and
 * the screen is read back. The tests are ordered and build on each other, like the steps of a user's session.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class ReplIT {
    private static final String PROMPT = "demo 3/3 s16/16>";

    @TempDir
    static Path home;

    private TmuxTerminal terminal;
    private boolean started;

    @BeforeAll
    void openTerminal() throws Exception {
        terminal = new TmuxTerminal(home, 100, 40);
        started = true;
        terminal.type(Shipped.COMMAND + " cluster up --wait 120s --base-port " + TmuxTerminal.freePort());
        terminal.seeLast(PROMPT);
    }

    @AfterAll
    void closeTerminal() throws Exception {
        if (started) {
            terminal.key("C-c");
            terminal.type("\\q");
            try {
                terminal.see("shell>");
            } finally {
                terminal.tmux("kill-server");
            }
        }
    }

    @Test
    @Order(1)
    void commandsAnswerWithTheirTiming() throws Exception {
        clear();
        terminal.type("put user:1 'Anna K'");
        terminal.see("ok  version 1");
        terminal.type("append user:1 \"!\"");
        terminal.type("get user:1");
        terminal.see("\nAnna K!\n");
        terminal.see(" ms  shard ");
    }

    @Test
    @Order(2)
    void tabCompletesKeysAndNodes() throws Exception {
        clear();
        typed("get us");
        // Key completion has a short timeout, so press Tab again until it succeeds.
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> {
                    if (written() == "get us".length()) {
                        terminal.key("Tab");
                    }
                    return written() > "get us".length();
                });
        terminal.see("get user:1");
        terminal.key("Enter");
        terminal.see("\nAnna K!\n");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> {
                    boolean listed = terminal.screen().contains("(* leads");
                    if (!listed) { // Retries until the nodes have reported a leader.
                        terminal.key("C-c");
                        terminal.keys("kill n");
                        terminal.key("Tab");
                    }
                    return listed;
                });
        terminal.key("C-c"); // Ctrl-C must also work while the completion list is shown.
        terminal.type("echo alone");
        terminal.see("\nalone\n");
    }

    @Test
    @Order(3)
    void historyIsSearchedAndSuggested() throws Exception {
        clear();
        terminal.key("C-r");
        terminal.keys("append");
        terminal.see("append user:1 \"!\"");
        terminal.key("C-c");
        clear();
        typed("put user:1");
        terminal.key("Up");
        // An inline suggestion does not move the cursor, so this waits for the history search.
        Awaitility.await().atMost(TmuxTerminal.PATIENCE).until(() -> written() > "put user:1".length());
        terminal.see("> put user:1 'Anna K'");
        terminal.key("Down");
        Awaitility.await().atMost(TmuxTerminal.PATIENCE).until(() -> written() == "put user:1".length());
        terminal.key("C-c");
    }

    @Test
    @Order(4)
    void openQuotesContinueOnTheNextLine() throws Exception {
        clear();
        terminal.type("put text 'one");
        terminal.see("   ...>");
        terminal.type("two'");
        terminal.type("get text");
        terminal.see("\none\ntwo\n");
    }

    @Test
    @Order(5)
    void controlCEndsOnlyTheRunningCommand() throws Exception {
        clear();
        terminal.type("sleep 1h");
        terminal.see("sleep 1h\n");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    terminal.key("C-c");
                    return terminal.screen().contains("Cancelled.");
                });
        terminal.type("echo still here");
        terminal.see("\nstill here\n");
        clear();
        terminal.keys("nonsense");
        terminal.key("C-c");
        terminal.type("echo clean");
        terminal.see("\nclean\n");
        assertThat(terminal.screen()).doesNotContain("Unknown command");
    }

    @Test
    @Order(6)
    void deathOfALeaderIsNoticedAndKeysSurvive() throws Exception {
        clear();
        terminal.type("kill leader(g1)");
        // The notice is either "-> none" followed by the new leader, or the new leader directly if the election was
        // fast.
        seeNews("g1: leader n");
        terminal.see(" !1>");
        terminal.type("wait leader(g1)");
        terminal.type("get user:1");
        terminal.see("\nAnna K!\n");
        terminal.type("start all");
        seeNews("is back");
        terminal.seeLast(PROMPT);
    }

    @Test
    @Order(7)
    void writeWithoutQuorumSaysThatItsOutcomeIsUnknown() throws Exception {
        clear();
        terminal.type("\\set notices off"); // The prompt must show the current state even with notices turned off.
        terminal.type("pause n1 n2");
        terminal.see("s0/16 NO-QUORUM>");
        terminal.type("put user:1 lost --timeout 1h");
        terminal.see("--timeout 1h\n");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    terminal.key("C-c");
                    return terminal.screen().contains("outcome unknown");
                });
        clear(); // This also ensures that the last Ctrl-C has been processed.
        terminal.type("resume n1 n2");
        terminal.seeLast(PROMPT);
        terminal.type("\\set notices on");
    }

    @Test
    @Order(8)
    void resultsGoThroughTheShell() throws Exception {
        clear();
        terminal.type("scan user: --keys-only --no-header -o csv \\| tr a-z A-Z");
        terminal.see("USER:1,");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(home.resolve("history"))))
                .isEqualTo("rw-------");
    }

    /** A user waits for a new leader before typing the next command, so the recorded script must wait for it too. */
    @Test
    @Order(9)
    void whatWasRecordedRunsAgain() throws Exception {
        clear();
        Path script = home.resolve("crash.kv");
        terminal.type("record on " + script);
        terminal.see("record off ends it");
        terminal.type("put rec:1 one");
        terminal.type("get rec:2");
        terminal.type("ptu rec:1 two");
        terminal.see("Did you mean 'put'?");
        terminal.type("isolate leader-of:rec:1");
        terminal.see("faults:1>");
        terminal.type("append rec:1 ', two'");
        terminal.type("heal");
        terminal.seeLast(PROMPT);
        terminal.type("kill leader-of:rec:1");
        terminal.see(" !1>");
        terminal.type("append rec:1 ', three'");
        terminal.type("start all");
        terminal.seeLast(PROMPT);
        // The leading space excludes this command from the recording, but the next command sees a healthy cluster.
        terminal.type(" wait healthy");
        terminal.type("expect get rec:1 'one, two, three'");
        terminal.type("delete rec:1");
        terminal.type("record off");
        terminal.see("recorded 10 lines");
        assertThat(Files.readString(script))
                .contains("\nput rec:1 one\nexpect-error NOT_FOUND get rec:2\nisolate leader-of:rec:1\nsleep ")
                .containsPattern("\nwait leader:\\w+\n")
                .containsPattern("\nwait (healthy|leader:\\w+)\nexpect get rec:1 'one, two, three'\n")
                .doesNotContain("ptu", "record o");
        clear();
        terminal.type("\\! " + Shipped.COMMAND + " -f " + script + " >/dev/null; echo ended $?");
        terminal.see("\nended ");
        terminal.see("\nended 0\n");
    }

    /**
     * A dumb terminal does not pass signals to JLine, and an unhandled Ctrl-C would terminate the process and its
     * nodes.
     */
    @Test
    @Order(10)
    void controlCEndsOnlyTheRunningCommandOnADumbTerminalToo() throws Exception {
        terminal.tmux("new-window", "-t", "r", "env KVCTL_HOME='" + home + "' TERM=dumb PS1='shell> ' sh");
        terminal.type(Shipped.COMMAND.toString());
        seeDumbPrompt();
        terminal.type("\\watch status");
        terminal.see("Ctrl-C ends it");
        terminal.key("C-c");
        // Waits for the prompt, because text typed earlier is echoed by the terminal and does not appear after the
        // prompt.
        seeDumbPrompt();
        terminal.type("echo watched");
        terminal.see("\nwatched\n");
        seeDumbPrompt();
        terminal.keys("nonsense");
        terminal.see("nonsense");
        // On a dumb terminal the operating system buffers the line, so the REPL receives only the signal and not the
        // text.
        terminal.key("C-c");
        seeDumbPrompt();
        terminal.type("echo clean");
        terminal.see("\nclean\n");
        assertThat(terminal.screen()).doesNotContain("shell> echo", "Unknown command");
        terminal.type("\\q");
        terminal.seeLast("shell>");
        terminal.type("exit");
        terminal.seeLast(PROMPT);
    }

    /**
     * Presses Enter until the prompt shows a healthy cluster. A dumb terminal never redraws its prompt, so a prompt
     * printed while a node was slow to respond would stay unchanged.
     */
    private void seeDumbPrompt() {
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> {
                    boolean seen = terminal.screen().strip().endsWith(PROMPT);
                    if (!seen) {
                        terminal.key("Enter");
                    }
                    return seen;
                });
    }

    @Test
    @Order(11)
    void pastedLinesAreCommandsOfTheirOwn() throws Exception {
        clear();
        terminal.type("put pasted:1 Delhi");
        terminal.see("ok  version");
        for (String end : List.of("\n", "\r", "\r\n")) {
            clear();
            terminal.type("put tmp1 x");
            terminal.see("ok  version");
            terminal.seeLast(PROMPT); // Bracketed paste is enabled only while the prompt is shown.
            terminal.paste(String.join(end, "delete tmp1", "get pasted:1", "put text 'one", "two'", "get text", ""));
            terminal.see("...> get text");
            assertThat(terminal.screen()).as("Enter is still to come").doesNotContain("\nDelhi\n");
            terminal.key("Enter");
            terminal.see("> get pasted:1\nDelhi\n");
            terminal.see("> get text\none\ntwo\n");
        }
        clear();
        terminal.paste("sleep 1h\nput pasted:1 lost\nget tmp1\n");
        terminal.see("...> get tmp1");
        terminal.key("Enter");
        terminal.see("\n> sleep 1h\n");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    terminal.key("C-c");
                    return terminal.screen().contains("Stopped: 2 more lines were not run.");
                });
        clear();
        terminal.key("Up");
        terminal.see("> get tmp1");
        terminal.key("Enter");
        terminal.see("Key 'tmp1' not found");
    }

    @Test
    @Order(12)
    void controlDLeavesAndStopsTheNodes() throws Exception {
        clear();
        terminal.key("C-d");
        terminal.see("Stopped in");
        terminal.seeLast("shell>");
        terminal.type(Shipped.COMMAND + " get user:1; echo code $?");
        terminal.see("code 4");
        started = false;
        terminal.tmux("kill-server");
    }

    /**
     * Waits for a notice from the REPL. Also accepts the reconnection notice, which is printed instead if no node
     * responded for a moment.
     */
    private void seeNews(String text) {
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .until(() ->
                        terminal.screen().contains(text) || terminal.screen().contains("connected again: "));
    }

    /** Types text at an empty prompt, without Enter, and waits until all of it is shown. */
    private void typed(String text) throws Exception {
        terminal.keys(text);
        Awaitility.await().atMost(TmuxTerminal.PATIENCE).until(() -> written() == text.length());
    }

    /**
     * Returns the number of characters between the prompt and the cursor, which excludes an inline suggestion. The
     * length of the prompt varies, because it grows when a node is slow to respond.
     */
    private int written() throws Exception {
        String[] seen = terminal.tmux(
                        "display-message", "-t", "r", "-p", "#{cursor_x}", ";", "capture-pane", "-t", "r", "-p")
                .strip()
                .split("\n");
        return Integer.parseInt(seen[0]) - seen[seen.length - 1].indexOf("> ") - "> ".length();
    }

    /** Clears the screen except for the prompt, so that later assertions see only new output. */
    private void clear() throws Exception {
        terminal.key("C-c");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    terminal.key("C-l"); // Repeated in case a notice was printed after the previous Ctrl-L.
                    return terminal.screen().strip().lines().count() == 1;
                });
    }
}
