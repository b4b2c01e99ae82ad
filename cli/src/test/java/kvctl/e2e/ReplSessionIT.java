package kvctl.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jline.terminal.Size;
import org.jline.terminal.impl.jni.JniNativePty;
import org.jline.terminal.impl.jni.JniTerminalProvider;
import org.jline.utils.AttributedString;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs a session in the REPL on a pseudo-terminal that JLine opens. Unlike {@code ReplIT}, it needs no terminal
 * emulator, so it checks the text that the REPL prints and not the screen.
 */
@Tag("smoke")
final class ReplSessionIT {
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();
    private KvctlRunner kvctl;
    private JniNativePty terminal;

    @BeforeEach
    void openTerminal() throws Exception {
        kvctl = SharedCluster.acquire();
        terminal = (JniNativePty) new JniTerminalProvider().open(null, new Size(120, 40));
    }

    @AfterEach
    void closeTerminal() throws Exception {
        terminal.close();
        SharedCluster.release();
    }

    @Test
    void sessionKeepsItsKeyAfterKillingTheLeader() throws Exception {
        List<String> onTerminal = List.of("sh", "-c", "exec \"$@\" <\"$0\" >\"$0\" 2>&1", terminal.getName());
        KvctlRunner.RunningCommand repl = kvctl.withHomeAndEnvironment("", onTerminal, Map.of("TERM", "xterm"))
                .startCommand();
        try {
            awaitOutput("demo.*> ");
            runLine("put city Delhi", "ok  version");
            runLine("append city \", India\"", "ok  version");
            runLine("kill leader-of:city", "undo: start n");
            runLine("get city", "Delhi, India");
            runLine("mend", "The cluster is healthy");
            type("\\q\r");
            repl.awaitExit().assertSuccess();
        } finally {
            repl.process().destroyForcibly();
        }
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi, India");
    }

    /** Enters a command, and waits for its result and the next prompt. */
    private void runLine(String line, String resultPattern) throws IOException {
        output.reset();
        type(line + "\r");
        awaitOutput(resultPattern + ".*demo.*> ");
    }

    private void type(String text) throws IOException {
        terminal.getMasterOutput().write(text.getBytes(UTF_8));
    }

    private void awaitOutput(String pattern) {
        InputStream printed = terminal.getMasterInput();
        await().atMost(Duration.ofMinutes(2)).untilAsserted(() -> {
            byte[] bytes = new byte[printed.available()];
            output.write(bytes, 0, printed.read(bytes));
            assertThat(AttributedString.stripAnsi(output.toString(UTF_8))).containsPattern("(?s)" + pattern);
        });
    }
}
