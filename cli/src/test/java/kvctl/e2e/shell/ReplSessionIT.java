package kvctl.e2e.shell;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.PseudoTerminal;
import kvctl.e2e.SharedCluster;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs a session in the REPL. Unlike {@code ReplIT}, it checks the text that the REPL prints, and not the screen. */
@Tag("short")
final class ReplSessionIT {
    private KvctlRunner kvctl;
    private PseudoTerminal terminal;

    @BeforeEach
    void openTerminal() throws Exception {
        kvctl = SharedCluster.acquire();
        terminal = new PseudoTerminal();
    }

    @AfterEach
    void closeTerminal() throws Exception {
        terminal.close();
        SharedCluster.release();
    }

    @Test
    @Tag("soak")
    void sessionKeepsItsKeyAfterKillingTheLeader() throws Exception {
        KvctlRunner.RunningCommand repl = terminal.startCommand(kvctl);
        try {
            terminal.awaitOutput("demo.*> ");
            runLine("put city Delhi", "ok  version");
            runLine("append city \", India\"", "ok  version");
            runLine("kill leader-of:city", "undo: start n");
            runLine("get city", "Delhi, India");
            runLine("mend", "The cluster is healthy");
            terminal.enter("\\q");
            repl.awaitExit().assertSuccess();
        } finally {
            repl.process().destroyForcibly();
        }
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi, India");
    }

    @Test
    void firstCommandAfterAResizeUsesTheNewWidth() throws Exception {
        KvctlRunner.RunningCommand repl = terminal.startCommand(kvctl, "--no-pager");
        try {
            terminal.awaitOutput("demo.*> ");
            terminal.resize(80, 50);
            terminal.enter("help clog");
            String help = terminal.awaitOutput("Usage.*Global options");
            assertThat(help.substring(help.indexOf("Usage"), help.indexOf("Global options"))
                            .lines())
                    .allMatch(line -> line.stripTrailing().length() <= 80);
        } finally {
            repl.process().destroyForcibly();
        }
    }

    /** Enters a command, and waits for its result and the next prompt. */
    private void runLine(String line, String resultPattern) throws IOException {
        terminal.enter(line);
        terminal.awaitOutput(resultPattern + ".*demo.*> ");
    }
}
