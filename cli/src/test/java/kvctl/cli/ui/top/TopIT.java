package kvctl.cli.ui.top;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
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
 * Tests the packaged {@code top} command on a real 80x24 terminal, against a real cluster in which key presses inject
 * and remove faults.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class TopIT {
    private static final String KVCTL = Shipped.COMMAND.toString();
    private static final Pattern LEADER = Pattern.compile("g1 +n([123]) leads");

    @TempDir
    static Path home;

    private TmuxTerminal terminal;

    @BeforeAll
    void startCluster() throws Exception {
        terminal = new TmuxTerminal(home, 80, 24);
        terminal.type(KVCTL + " cluster up -d --wait 120s --base-port " + TmuxTerminal.freePort() + "; echo up $?");
        terminal.see("\nup 0\n");
    }

    @AfterAll
    void stopCluster() throws Exception {
        if (terminal != null) {
            terminal.key("C-c"); // Quits top in case a failed test left it running.
            terminal.type("clear; " + KVCTL + " cluster down; echo down $?");
            terminal.see("\ndown 0\n");
            terminal.tmux("kill-server");
        }
    }

    @Test
    @Order(1)
    void aLeaderIsKilledByAKeyAndTheNextOneAppears() throws Exception {
        open(KVCTL + " top");
        terminal.see("all 3 nodes up");
        int leader = Awaitility.await().atMost(TmuxTerminal.PATIENCE).until(this::leader, found -> found != 0);
        for (int i = 1; i < leader; i++) {
            terminal.key("Down");
        }
        terminal.see("> n" + leader);
        terminal.keys("k");
        terminal.see("$ kvctl kill n" + leader + "  done");
        terminal.see("2 of 3 nodes up");
        terminal.see("can't lose another node");
        Awaitility.await().atMost(TmuxTerminal.PATIENCE).until(() -> leader() != leader && leader() != 0);
        terminal.keys("s");
        terminal.see("all 3 nodes up");
        terminal.see("survives 1 more failure");
    }

    @Test
    @Order(2)
    void faultsAreMadeAndHealed() throws Exception {
        terminal.keys("c");
        terminal.see(" cut off\n");
        terminal.keys("h");
        terminal.see("healed f1");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .until(() -> !terminal.screen().contains(" cut off\n"));
        terminal.keys("p");
        terminal.see("  paused\n");
        terminal.see("p resume");
        terminal.keys("p");
        terminal.see("all 3 nodes up");
    }

    @Test
    @Order(3)
    void whatACommandRefusesIsShown() throws Exception {
        terminal.keys("p");
        terminal.see("  paused\n");
        terminal.keys("s");
        terminal.see("--wait 0  failed:");
        terminal.see("nothing to start");
        terminal.keys("p");
        terminal.see("all 3 nodes up");
    }

    @Test
    @Order(4)
    void theScreenFollowsTheSizeOfTheTerminal() throws Exception {
        terminal.tmux("resize-window", "-t", "r", "-x", "120", "-y", "40");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .until(() -> lines().size() == 40 && lines().get(39).startsWith("Up/Down choose"));
        terminal.tmux("resize-window", "-t", "r", "-x", "80", "-y", "24");
        Awaitility.await()
                .atMost(TmuxTerminal.PATIENCE)
                .until(() -> lines().size() == 24 && lines().get(23).startsWith("Up/Down choose"));
    }

    @Test
    @Order(5)
    void qLeavesTheTerminalAsItWas() throws Exception {
        terminal.keys("q");
        seeOldScreen("0");
    }

    @Test
    @Order(6)
    void aSignalLeavesTheTerminalAsItWas() throws Exception {
        open(KVCTL + " top");
        terminal.see("all 3 nodes up");
        ProcessHandle shell =
                ProcessHandle.of(Long.parseLong(terminal.tell("pane_pid"))).orElseThrow();
        assertThat(shell.children()).hasSize(1).allMatch(ProcessHandle::destroy);
        seeOldScreen("143");
    }

    @Test
    @Order(7)
    void thePromptGoesOnBehindIt() throws Exception {
        terminal.type("clear; " + KVCTL);
        terminal.see("demo 3/3 s16/16>");
        terminal.type("top");
        terminal.see("all 3 nodes up");
        terminal.key("C-c");
        terminal.seeLast("demo 3/3 s16/16>");
        terminal.type("echo still here");
        terminal.see("\nstill here\n");
        terminal.type("\\q");
        terminal.see("shell>");
    }

    /** Uses a terminal type that is unknown to this machine and that reports no size, as on a serial line. */
    @Test
    @Order(8)
    void aTerminalThatNobodyHasHeardOfHasAllKeys() throws Exception {
        terminal.type("stty rows 0 cols 0");
        promptWithKeys("TERM=xterm-of-tomorrow " + KVCTL);
        terminal.type("stty size");
        terminal.see("\n24 80\n");
    }

    /** Mounts first the temporary directory and then the user's kvctl directory with {@code noexec}. */
    @Test
    @Order(9)
    void theTerminalHasAllKeysWhereNoFileMayBeExecuted() throws Exception {
        Process tried = new ProcessBuilder("unshare", "--mount", "true").start();
        assumeThat(tried.waitFor()).as("may mount").isZero();
        Path temp = Files.createDirectory(home.resolve("tmp"));
        String command = "KVCTL_JAVA_OPTS=-Djava.io.tmpdir=" + temp + " unshare --mount sh -c "
                + "'mount --bind %1$s %1$s && mount -o remount,bind,noexec %1$s && exec " + KVCTL + "'";
        promptWithKeys(command.formatted(temp));
        promptWithKeys(command.formatted(home));
    }

    /** A node's data must be deleted only after the user has confirmed it. */
    @Test
    @Order(10)
    void replacingANodeAsksFirst() throws Exception {
        terminal.type("clear; " + KVCTL + " node replace n2; echo asked $?");
        terminal.see("Delete all data on n2? Type yes to continue:");
        terminal.type("no");
        terminal.see("Not confirmed: nothing was deleted.");
        terminal.see("asked 9");
    }

    private void promptWithKeys(String command) throws Exception {
        terminal.type("clear; " + command);
        terminal.see("demo 3/3 s16/16>");
        assertThat(terminal.screen()).doesNotContain("WARNING", "Exception");
        terminal.type("echo one");
        terminal.see("\none\n");
        terminal.key("Up");
        terminal.seeLast("> echo one");
        terminal.key("C-c");
        terminal.type("top");
        terminal.see("all 3 nodes up");
        terminal.keys("q");
        terminal.type("\\q");
        terminal.seeLast("shell>");
    }

    /**
     * Runs a full-screen command, after printing a marker and saving the terminal modes so that the test can verify
     * that both are restored.
     */
    private void open(String command) throws Exception {
        terminal.type("clear; stty -a > " + home + "/modes; echo was here; " + command
                + "; echo code $?; stty -a | cmp - " + home + "/modes && echo same modes");
    }

    private void seeOldScreen(String code) throws Exception {
        terminal.see("was here\ncode " + code + "\nsame modes\nshell>");
        assertThat(terminal.tell("alternate_on")).isEqualTo("0");
        assertThat(terminal.tell("cursor_flag")).isEqualTo("1");
    }

    private int leader() throws Exception {
        Matcher found = LEADER.matcher(terminal.screen());
        return found.find() ? Integer.parseInt(found.group(1)) : 0;
    }

    private List<String> lines() throws Exception {
        return terminal.screen().lines().toList();
    }
}
