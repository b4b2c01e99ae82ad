package kvctl.views.top;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvctl.cli.BuildArtifacts;
import kvctl.cli.TmuxTerminal;
import kvctl.e2e.KvctlRunner;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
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
    private static final String KVCTL = BuildArtifacts.QUOTED_COMMAND;
    private static final Pattern LEADER = Pattern.compile("g1 +n([123]) leads");

    @TempDir
    static Path home;

    private TmuxTerminal terminal;

    @BeforeAll
    void startCluster() throws Exception {
        terminal = new TmuxTerminal(home, 80, 24);
        terminal.typeLine(
                KVCTL + " cluster up -d --wait 120s --base-port " + KvctlRunner.findFreePortRange(3) + "; echo up $?");
        terminal.awaitText("\nup 0\n");
    }

    @AfterAll
    void stopCluster() throws Exception {
        if (terminal != null) {
            terminal.pressKey("C-c"); // Quits top in case a failed test left it running.
            terminal.typeLine("clear; " + KVCTL + " cluster down; echo down $?");
            terminal.awaitText("\ndown 0\n");
            terminal.runTmux("kill-server");
        }
    }

    @Test
    @Order(1)
    void killingLeaderByKeyPressShowsNewLeader() throws Exception {
        startFullScreenCommand(KVCTL + " top");
        terminal.awaitText("all 3 nodes up");
        int leader =
                Awaitility.await().atMost(TmuxTerminal.TIMEOUT).until(this::displayedLeaderId, found -> found != 0);
        for (int i = 1; i < leader; i++) {
            terminal.pressKey("Down");
        }
        terminal.awaitText("> n" + leader);
        terminal.typeText("k");
        terminal.awaitText("$ kvctl kill n" + leader + "  done");
        terminal.awaitText("2 of 3 nodes up");
        terminal.awaitText("can't lose another node");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .until(() -> displayedLeaderId() != leader && displayedLeaderId() != 0);
        terminal.typeText("s");
        terminal.awaitText("all 3 nodes up");
        terminal.awaitText("survives 1 more failure");
    }

    @Test
    @Order(2)
    void keyPressesInjectAndRemoveFaults() throws Exception {
        terminal.typeText("c");
        terminal.awaitText("  cut off  ");
        terminal.typeText("h");
        terminal.awaitText("healed f1");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .until(() -> !terminal.captureScreen().contains("  cut off  "));
        terminal.typeText("p");
        terminal.awaitText("  paused\n");
        terminal.awaitText("p resume");
        terminal.typeText("p");
        terminal.awaitText("all 3 nodes up");
        terminal.typeText("k");
        terminal.awaitText("2 of 3 nodes up");
        terminal.typeText("h");
        terminal.awaitText("  done\n$ kvctl mend  done\nUp/Down");
        terminal.awaitText("all 3 nodes up");
    }

    @Test
    @Order(3)
    void errorOfRejectedCommandIsShown() throws Exception {
        terminal.typeText("p");
        terminal.awaitText("  paused\n");
        terminal.typeText("s");
        terminal.awaitText("--wait 0  failed:");
        terminal.awaitText("nothing to start");
        terminal.typeText("p");
        terminal.awaitText("all 3 nodes up");
    }

    @Test
    @Order(4)
    void screenAdaptsToTerminalResize() throws Exception {
        terminal.runTmux("resize-window", "-t", "r", "-x", "120", "-y", "40");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .until(() -> screenLines().size() == 40 && screenLines().get(39).startsWith("Up/Down choose"));
        terminal.runTmux("resize-window", "-t", "r", "-x", "80", "-y", "24");
        Awaitility.await()
                .atMost(TmuxTerminal.TIMEOUT)
                .until(() -> screenLines().size() == 24 && screenLines().get(23).startsWith("Up/Down choose"));
    }

    @Test
    @Order(5)
    void quittingRestoresTerminal() throws Exception {
        terminal.typeText("q");
        assertTerminalRestored("code 0");
    }

    @Test
    @Order(6)
    void sigtermRestoresTerminal() throws Exception {
        startFullScreenCommand(KVCTL + " top");
        terminal.awaitText("all 3 nodes up");
        ProcessHandle shell = ProcessHandle.of(Long.parseLong(terminal.queryVariable("pane_pid")))
                .orElseThrow();
        assertThat(shell.children()).hasSize(1).allMatch(ProcessHandle::destroy);
        assertTerminalRestored("Terminated\ncode 143");
    }

    @Test
    @Order(7)
    void replContinuesAfterTopExits() throws Exception {
        terminal.typeLine("clear; " + KVCTL);
        terminal.awaitText("demo>");
        terminal.typeLine("top");
        terminal.awaitText("all 3 nodes up");
        terminal.pressKey("C-c");
        terminal.awaitTextAtEnd("demo>");
        terminal.typeLine("echo still here");
        terminal.awaitText("\nstill here\n");
        terminal.typeLine("\\q");
        terminal.awaitText("shell>");
    }

    /** Uses a terminal type that is unknown to this machine and that reports no size, as on a serial line. */
    @Test
    @Order(8)
    void keyBindingsWorkOnUnknownTerminalType() throws Exception {
        terminal.typeLine("stty rows 0 cols 0");
        assertKeyBindingsWork("TERM=xterm-of-tomorrow " + KVCTL);
        terminal.typeLine("stty size");
        terminal.awaitText("\n24 80\n");
    }

    /**
     * Runs the REPL twice with a directory mounted {@code noexec}: first the temporary directory, then the user's kvctl
     * directory.
     */
    @Test
    @Order(9)
    @Tag("soak")
    void keyBindingsWorkWithNoexecDirectories() throws Exception {
        Process probe = new ProcessBuilder("unshare", "--mount", "true").start();
        assumeThat(probe.waitFor()).as("permission to mount").isZero();
        Path temp = Files.createDirectory(home.resolve("tmp"));
        String command = "KVCTL_JAVA_OPTS=-Djava.io.tmpdir=" + temp + " unshare --mount sh -c "
                + "'mount --bind %1$s %1$s && mount -o remount,bind,noexec %1$s && exec \"$0\"' " + KVCTL;
        assertKeyBindingsWork(command.formatted(temp));
        assertKeyBindingsWork(command.formatted(home));
    }

    /** A node's data must be deleted only after the user has confirmed it. */
    @Test
    @Order(10)
    void replacingNodeRequiresConfirmation() throws Exception {
        terminal.typeLine("clear; " + KVCTL + " node replace n2; echo asked $?");
        terminal.awaitText("Delete all data on n2? Type yes to continue:");
        terminal.typeLine("no");
        terminal.awaitText("Not confirmed: nothing was deleted.");
        terminal.awaitText("asked 9");
    }

    @Test
    @Order(11)
    void frozenShardIsShownUntilHealAllReleasesIt() throws Exception {
        terminal.typeLine("clear; " + KVCTL + " -e 'migrate pause --at freeze' -e 'move 0 g2 --no-wait' -e top");
        terminal.awaitText("all 3 nodes up; 15 of 16 shards available; migrations are paused");
        terminal.awaitText("shard 0 is frozen");
        terminal.typeText("h");
        terminal.awaitText("all 3 nodes up\n");
        terminal.typeText("q");
        terminal.awaitTextAtEnd("shell>");
    }

    private void assertKeyBindingsWork(String command) throws Exception {
        terminal.typeLine("clear; " + command);
        terminal.awaitText("demo>");
        assertThat(terminal.captureScreen()).doesNotContain("WARNING", "Exception");
        terminal.typeLine("echo one");
        terminal.awaitText("\none\n");
        terminal.pressKey("Up");
        terminal.awaitTextAtEnd("> echo one");
        terminal.pressKey("C-c");
        terminal.typeLine("top");
        terminal.awaitText("all 3 nodes up");
        terminal.typeText("q");
        terminal.typeLine("\\q");
        terminal.awaitTextAtEnd("shell>");
    }

    /**
     * Runs a full-screen command, after printing a marker and saving the terminal modes so that the test can verify
     * that both are restored.
     */
    private void startFullScreenCommand(String command) throws Exception {
        terminal.typeLine("clear; stty -a > " + home + "/modes; echo was here; " + command
                + "; echo code $?; stty -a | cmp - " + home + "/modes && echo same modes");
    }

    private void assertTerminalRestored(String shellOutput) throws Exception {
        terminal.awaitText("was here\n" + shellOutput + "\nsame modes\nshell>");
        assertThat(terminal.queryVariable("alternate_on")).isEqualTo("0");
        assertThat(terminal.queryVariable("cursor_flag")).isEqualTo("1");
    }

    private int displayedLeaderId() throws Exception {
        Matcher found = LEADER.matcher(terminal.captureScreen());
        return found.find() ? Integer.parseInt(found.group(1)) : 0;
    }

    private List<String> screenLines() throws Exception {
        return terminal.captureScreen().lines().toList();
    }
}
