package kvctl.cli.command.repl;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import kvctl.cli.BuildArtifacts;
import kvctl.cli.TmuxTerminal;
import kvctl.e2e.KvctlRunner;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests the REPL of the packaged command on a real terminal, against a real cluster. Keys are sent through tmux, and
 * the screen is read back. The tests are ordered and build on each other, like the steps of a user's session.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class ReplIT {
    private static final String PROMPT = "demo>";

    @TempDir
    static Path home;

    private TmuxTerminal terminal;
    private boolean started;

    @BeforeAll
    void openTerminal() throws Exception {
        terminal = new TmuxTerminal(home, 100, 40);
        started = true;
        terminal.typeLine("KVCTL_PAGER='head -3; echo -- paged --; read key </dev/tty' " + BuildArtifacts.QUOTED_COMMAND
                + " cluster up --wait 120s --base-port "
                + KvctlRunner.findFreePortRange(3));
        terminal.awaitTextAtEnd(PROMPT);
    }

    @AfterAll
    void closeTerminal() throws Exception {
        if (started) {
            terminal.pressKey("C-c");
            terminal.typeLine("\\q");
            try {
                terminal.awaitText("shell>");
            } finally {
                terminal.runTmux("kill-server");
            }
        }
    }

    @Test
    @Order(1)
    void commandsPrintResultAndTiming() throws Exception {
        clearScreen();
        terminal.typeLine("put user:1 'Anna K'");
        terminal.awaitText("ok  version 1");
        terminal.typeLine("append user:1 \"!\"");
        terminal.typeLine("get user:1");
        terminal.awaitText("\nAnna K!\n");
        terminal.awaitText(" ms  shard ");
    }

    @Test
    @Order(2)
    void tabCompletesKeysAndNodes() throws Exception {
        clearScreen();
        typeAndAwaitEcho("get us");
        // Key completion has a short timeout, so press Tab again until it succeeds.
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> {
                    if (typedTextLength() == "get us".length()) {
                        terminal.pressKey("Tab");
                    }
                    return typedTextLength() > "get us".length();
                });
        terminal.awaitText("get user:1");
        terminal.pressKey("Enter");
        terminal.awaitText("\nAnna K!\n");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> {
                    boolean listed = terminal.captureScreen().contains("  * leads");
                    if (!listed) { // The completion list marks no leader yet, so request it again.
                        terminal.pressKey("C-c");
                        terminal.typeText("kill n");
                        terminal.pressKey("Tab");
                    }
                    return listed;
                });
        terminal.pressKey("C-c"); // Ctrl-C must also work while the completion list is shown.
        terminal.typeLine("echo alone");
        terminal.awaitText("\nalone\n");
    }

    @Test
    @Order(3)
    void historySupportsReverseAndPrefixSearch() throws Exception {
        clearScreen();
        terminal.pressKey("C-r");
        terminal.typeText("append");
        terminal.awaitText("append user:1 \"!\"");
        terminal.pressKey("C-c");
        clearScreen();
        typeAndAwaitEcho("put user:1");
        terminal.pressKey("Up");
        // Wait until the history search has moved the cursor. The text alone proves nothing, because an inline
        // suggestion shows it too.
        Awaitility.await().atMost(TmuxTerminal.TIMEOUT).until(() -> typedTextLength() > "put user:1".length());
        terminal.awaitText("> put user:1 'Anna K'");
        terminal.pressKey("Down");
        Awaitility.await().atMost(TmuxTerminal.TIMEOUT).until(() -> typedTextLength() == "put user:1".length());
        terminal.pressKey("C-c");
    }

    @Test
    @Order(4)
    void openQuotesContinueOnTheNextLine() throws Exception {
        clearScreen();
        terminal.typeLine("put text 'one");
        terminal.awaitText("   ...>");
        terminal.typeLine("two'");
        terminal.typeLine("get text");
        terminal.awaitText("\none\ntwo\n");
    }

    @Test
    @Order(5)
    void ctrlCCancelsOnlyTheRunningCommand() throws Exception {
        clearScreen();
        terminal.typeLine("sleep 1h");
        terminal.awaitText("sleep 1h\n");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    terminal.pressKey("C-c");
                    return terminal.captureScreen().contains("Cancelled.");
                });
        terminal.typeLine("echo still here");
        terminal.awaitText("\nstill here\n");
        clearScreen();
        terminal.typeText("nonsense");
        terminal.pressKey("C-c");
        terminal.typeLine("echo clean");
        terminal.awaitText("\nclean\n");
        assertThat(terminal.captureScreen()).doesNotContain("Unknown command");
    }

    @Test
    @Order(6)
    void leaderCrashPrintsNoticeAndLosesNoKeys() throws Exception {
        clearScreen();
        terminal.typeLine("kill leader(g1)");
        // The REPL reports either no leader ("-> none") and then the new leader, or only the new leader if the election
        // was fast.
        awaitNotice(": leader n");
        terminal.awaitText(" down)>");
        terminal.typeLine("wait leader(g1)");
        terminal.typeLine("get user:1");
        terminal.awaitText("\nAnna K!\n");
        terminal.typeLine("start all");
        awaitNotice("is back");
        terminal.awaitTextAtEnd(PROMPT);
    }

    @Test
    @Order(7)
    void writeWithoutQuorumReportsUnknownOutcome() throws Exception {
        clearScreen();
        terminal.typeLine("\\set notices off"); // The prompt must show the current state even with notices turned off.
        terminal.typeLine("pause n1 n2");
        terminal.awaitText("no majority)>");
        terminal.typeLine("put user:1 lost --timeout 1h");
        terminal.awaitText("--timeout 1h\n");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    terminal.pressKey("C-c");
                    return terminal.captureScreen().contains("outcome unknown");
                });
        clearScreen(); // This also ensures that the last Ctrl-C has been processed.
        terminal.typeLine("resume n1 n2");
        terminal.awaitTextAtEnd(PROMPT);
        terminal.typeLine("\\set notices on");
    }

    @Test
    @Order(8)
    void outputCanBePipedToShellCommand() throws Exception {
        clearScreen();
        terminal.typeLine("scan user: --keys-only --no-header -o csv \\| tr a-z A-Z");
        terminal.awaitText("USER:1,");
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(home.resolve("history"))))
                .isEqualTo("rw-------");
    }

    /** A user waits for a new leader before typing the next command, so the recorded script must wait for it too. */
    @Test
    @Order(8)
    void longValueIsPagedUnlessScriptOrWatchReadsIt() throws Exception {
        Files.writeString(home.resolve("list.kv"), "get list");
        clearScreen();
        terminal.typeLine("put list [" + "0,".repeat(60) + "4711]");
        terminal.awaitText("ok  version");
        terminal.awaitTextAtEnd(PROMPT);
        clearScreen();
        terminal.typeLine("\\i " + home.resolve("list.kv"));
        terminal.awaitText("  4711\n]");
        terminal.awaitTextAtEnd(PROMPT);
        clearScreen();
        terminal.typeLine("\\watch 60 get list");
        terminal.awaitText("  4711\n]");
        terminal.pressKey("C-c");
        terminal.awaitTextAtEnd(PROMPT);
        clearScreen();
        terminal.typeLine("get list");
        terminal.awaitTextAtEnd("-- paged --");
        terminal.pressKey("Enter");
        terminal.awaitTextAtEnd(PROMPT);
    }

    @Test
    @Order(9)
    void recordedSessionWithFaultsReplaysSuccessfully() throws Exception {
        clearScreen();
        Path script = home.resolve("crash.kv");
        terminal.typeLine("record on " + script);
        terminal.awaitText("record off stops it");
        terminal.typeLine("put rec:1 one");
        terminal.typeLine("get rec:2");
        terminal.typeLine("ptu rec:1 two");
        terminal.awaitText("Did you mean 'put'?");
        terminal.typeLine("isolate leader-of:rec:1");
        terminal.awaitText(" cut off)>");
        terminal.typeLine("append rec:1 ', two'");
        terminal.typeLine("heal");
        terminal.awaitTextAtEnd(PROMPT);
        terminal.typeLine("kill leader-of:rec:1");
        terminal.awaitText(" down)>");
        terminal.typeLine("append rec:1 ', three'");
        terminal.typeLine("start all");
        terminal.awaitTextAtEnd(PROMPT);
        // The leading space excludes this command from the recording. It still runs, so the next command sees a healthy
        // cluster.
        terminal.typeLine(" wait healthy");
        terminal.typeLine("expect get rec:1 'one, two, three'");
        terminal.typeLine("delete rec:1");
        terminal.typeLine("record off");
        terminal.awaitText("recorded 10 lines");
        assertThat(Files.readString(script))
                .contains("\nput rec:1 one\nexpect-error NOT_FOUND get rec:2\nisolate leader-of:rec:1\nsleep ")
                .containsPattern("\nwait leader:\\w+\n")
                .containsPattern("\nwait (healthy|leader:\\w+)\nexpect get rec:1 'one, two, three'\n")
                .doesNotContain("ptu", "record o");
        clearScreen();
        terminal.typeLine("\\! " + BuildArtifacts.QUOTED_COMMAND + " -f " + script + " >/dev/null; echo ended $?");
        terminal.awaitText("\nended ");
        terminal.awaitText("\nended 0\n");
    }

    @ParameterizedTest
    @Order(9)
    @CsvSource(delimiter = ';', quoteCharacter = '"', textBlock = """
            PAGER=./patient  ; get verses               ; handled, ended 0
            PAGER=false      ; get verses               ; 100, ended 0
            PAGER='echo no'  ; get stanza               ; 30, ended 0
            EDITOR=./patient ; edit stanza              ; handled, ok  version, ended 0
            PAGER=           ; -e 'echo \\| ./patient' ; handled, ended 1
            """)
    void otherProgramOwnsTerminalOutsideRepl(String variable, String command, String expected) throws Exception {
        Path program = Files.writeString(home.resolve("patient"), """
                #!/bin/sh
                trap 'trap "" INT; sleep 1; [ $# = 0 ] || echo 1 >"$1"; echo; echo handled; exit 0' INT
                echo waiting
                while :; do sleep 0.1; done
                """);
        assertThat(program.toFile().setExecutable(true)).isTrue();
        terminal.runTmux(
                "new-window", "-t", "r", "-c", home.toString(), "env KVCTL_HOME='" + home + "' PS1='shell> ' sh");
        try {
            String kvctl = BuildArtifacts.QUOTED_COMMAND;
            Files.writeString(home.resolve("run"), """
                    trap : INT
                    seq 100 | %s put verses -q - && seq 30 | %s put stanza -q - && clear
                    VISUAL= %s %s %s
                    echo ended $?
                    """.formatted(kvctl, kvctl, variable, kvctl, command));
            terminal.typeLine("sh run");
            if ((variable + command).contains("patient")) {
                terminal.awaitText("waiting");
                terminal.pressKey("C-c");
            }
            terminal.awaitText("ended ");
            String screen = terminal.captureScreen();
            assertThat(screen.substring(0, screen.indexOf("ended ") + "ended 0".length()))
                    .containsSubsequence(expected.split(", "));
        } finally {
            terminal.runTmux("kill-window", "-t", "r");
        }
    }

    /**
     * A dumb terminal does not pass signals to JLine, and an unhandled Ctrl-C would terminate the process and its
     * nodes.
     */
    @Test
    @Order(10)
    void ctrlCCancelsOnlyTheRunningCommandOnDumbTerminal() throws Exception {
        terminal.runTmux("new-window", "-t", "r", "env KVCTL_HOME='" + home + "' TERM=dumb PS1='shell> ' sh");
        terminal.typeLine(BuildArtifacts.QUOTED_COMMAND);
        awaitDumbTerminalPrompt();
        terminal.typeLine("\\watch status");
        terminal.awaitText("Ctrl-C to stop");
        terminal.pressKey("C-c");
        // Waits for the prompt, because text typed earlier is echoed by the terminal and does not appear after the
        // prompt.
        awaitDumbTerminalPrompt();
        terminal.typeLine("echo watched");
        terminal.awaitText("\nwatched\n");
        awaitDumbTerminalPrompt();
        terminal.typeText("nonsense");
        terminal.awaitText("nonsense");
        // On a dumb terminal the operating system buffers the line, so the REPL receives only the signal and not the
        // text.
        terminal.pressKey("C-c");
        awaitDumbTerminalPrompt();
        terminal.typeLine("echo clean");
        terminal.awaitText("\nclean\n");
        assertThat(terminal.captureScreen()).doesNotContain("shell> echo", "Unknown command");
        terminal.typeLine("\\q");
        terminal.awaitTextAtEnd("shell>");
        terminal.typeLine("exit");
        terminal.awaitTextAtEnd(PROMPT);
    }

    /**
     * Presses Enter until the prompt shows a healthy cluster. A dumb terminal never redraws its prompt, so a prompt
     * printed while a node was slow to respond would stay unchanged.
     */
    private void awaitDumbTerminalPrompt() {
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .pollInterval(Duration.ofSeconds(1))
                .until(() -> {
                    boolean isShown = terminal.captureScreen().strip().endsWith(PROMPT);
                    if (!isShown) {
                        terminal.pressKey("Enter");
                    }
                    return isShown;
                });
    }

    /** Redrawing the line after each character would take many minutes. */
    @Test
    @Order(11)
    void longPasteWithoutBracketsIsStoredCompletely() throws Exception {
        clearScreen();
        terminal.awaitTextAtEnd(PROMPT);
        Path file = Files.writeString(home.resolve("paste.txt"), " put long " + "y".repeat(100_000) + "\n");
        terminal.runTmux("load-buffer", file.toString());
        terminal.runTmux("paste-buffer", "-t", "r");
        terminal.awaitText("ok  version");
        terminal.typeLine("\\! " + BuildArtifacts.QUOTED_COMMAND + " get long | wc -c");
        terminal.awaitText("100000\n");
        terminal.awaitTextAtEnd(PROMPT);
    }

    @Test
    @Order(11)
    void pastedLinesRunAsSeparateCommands() throws Exception {
        clearScreen();
        terminal.typeLine("put pasted:1 Delhi");
        terminal.awaitText("ok  version");
        for (String lineEnding : List.of("\n", "\r", "\r\n")) {
            clearScreen();
            terminal.typeLine("put tmp1 x");
            terminal.awaitText("ok  version");
            terminal.awaitTextAtEnd(PROMPT); // Bracketed paste is enabled only while the prompt is shown.
            terminal.paste(
                    String.join(lineEnding, "delete tmp1", "get pasted:1", "put text 'one", "two'", "get text", ""));
            terminal.awaitText("...> get text");
            assertThat(terminal.captureScreen())
                    .as("pasted commands do not run before Enter")
                    .doesNotContain("\nDelhi\n");
            terminal.pressKey("Enter");
            terminal.awaitText("> get pasted:1\nDelhi\n");
            terminal.awaitText("> get text\none\ntwo\n");
        }
        clearScreen();
        terminal.paste("sleep 1h\nput pasted:1 lost\nget tmp1\n");
        terminal.awaitText("...> get tmp1");
        terminal.pressKey("Enter");
        terminal.awaitText("\n> sleep 1h\n");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    terminal.pressKey("C-c");
                    return terminal.captureScreen().contains("Stopped: 2 more lines were not run.");
                });
        clearScreen();
        terminal.pressKey("Up");
        terminal.awaitText("> get tmp1");
        terminal.pressKey("Enter");
        terminal.awaitText("Key 'tmp1' not found");
    }

    @Test
    @Order(12)
    void ctrlDExitsAndStopsTheNodes() throws Exception {
        clearScreen();
        terminal.pressKey("C-d");
        terminal.awaitText("Stopped in");
        terminal.awaitTextAtEnd("shell>");
        terminal.typeLine(BuildArtifacts.QUOTED_COMMAND + " get user:1; echo code $?");
        terminal.awaitText("code 4");
        started = false;
        terminal.runTmux("kill-server");
    }

    /**
     * Waits for a notice from the REPL. Also accepts the reconnection notice, which is printed instead if no node
     * responded for a moment.
     */
    private void awaitNotice(String text) {
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .until(() -> terminal.captureScreen().contains(text)
                        || terminal.captureScreen().contains("connected again: "));
    }

    /** Types text at an empty prompt, without Enter, and waits until all of it is shown. */
    private void typeAndAwaitEcho(String text) throws Exception {
        terminal.typeText(text);
        Awaitility.await().atMost(TmuxTerminal.TIMEOUT).until(() -> typedTextLength() == text.length());
    }

    /**
     * Returns the number of characters between the prompt and the cursor, which excludes an inline suggestion. The
     * length of the prompt varies, because it grows when a node is slow to respond.
     */
    private int typedTextLength() throws Exception {
        String[] lines = terminal.runTmux(
                        "display-message", "-t", "r", "-p", "#{cursor_x}", ";", "capture-pane", "-t", "r", "-p")
                .strip()
                .split("\n");
        return Integer.parseInt(lines[0]) - lines[lines.length - 1].indexOf("> ") - "> ".length();
    }

    /** Clears the screen except for the prompt, so that later assertions see only new output. */
    private void clearScreen() throws Exception {
        terminal.pressKey("C-c");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .pollInterval(Duration.ofMillis(300))
                .until(() -> {
                    // Clear the screen again, in case a notice was printed after the previous Ctrl-L.
                    terminal.pressKey("C-l");
                    return terminal.captureScreen().strip().lines().count() == 1;
                });
    }
}
