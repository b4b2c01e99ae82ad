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

/** A pseudo-terminal that JLine opens. It needs no terminal emulator, so it has the printed text but no screen. */
public final class PseudoTerminal implements AutoCloseable {
    private final JniNativePty pty;
    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    public PseudoTerminal() throws IOException {
        pty = (JniNativePty) new JniTerminalProvider().open(null, new Size(200, 40));
    }

    /** Returns the shell's redirections of all standard streams to this terminal. */
    public String redirections() {
        return "<" + pty.getName() + " >" + pty.getName() + " 2>&1";
    }

    public KvctlRunner.RunningCommand startCommand(KvctlRunner kvctl, String... args) throws IOException {
        return startCommand(kvctl, Map.of("TERM", "xterm"), args);
    }

    /** Starts a command with the width in its environment, because the launcher asks only a controlling terminal. */
    public KvctlRunner.RunningCommand startCommand(KvctlRunner kvctl, int columns, String... args) throws IOException {
        return startCommand(kvctl, Map.of("TERM", "xterm", "COLUMNS", "" + columns), args);
    }

    private KvctlRunner.RunningCommand startCommand(KvctlRunner kvctl, Map<String, String> environment, String... args)
            throws IOException {
        List<String> prefix = List.of("sh", "-c", "exec \"$@\" " + redirections(), "sh");
        return kvctl.withHomeAndEnvironment("", prefix, environment).startCommand(args);
    }

    public void resize(int columns, int rows) throws IOException {
        pty.setSize(new Size(columns, rows));
    }

    /** Types a line, and forgets the earlier output. */
    public void enter(String line) throws IOException {
        output.reset();
        pty.getMasterOutput().write((line + "\r").getBytes(UTF_8));
    }

    /** Waits until the output since the last line contains the pattern, and returns that output without colours. */
    public String awaitOutput(String pattern) {
        InputStream printed = pty.getMasterInput();
        await().atMost(Duration.ofMinutes(2)).untilAsserted(() -> {
            byte[] bytes = new byte[printed.available()];
            output.write(bytes, 0, printed.read(bytes));
            assertThat(plainOutput()).containsPattern("(?s)" + pattern);
        });
        return plainOutput();
    }

    private String plainOutput() {
        return AttributedString.stripAnsi(output.toString(UTF_8));
    }

    @Override
    public void close() throws IOException {
        pty.close();
    }
}
