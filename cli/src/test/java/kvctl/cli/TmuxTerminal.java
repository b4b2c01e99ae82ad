package kvctl.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;

/** A real terminal running a shell, for end-to-end tests. It uses tmux to send keystrokes and to capture the screen. */
public final class TmuxTerminal {
    public static final Duration TIMEOUT = Duration.ofSeconds(120);

    private final Path home;
    private final String socket;

    /**
     * Starts a tmux session of the given size, running a shell whose prompt is {@code shell> }.
     *
     * @param home the {@code KVCTL_HOME} directory of the session
     */
    public TmuxTerminal(Path home, int columns, int lines) throws Exception {
        assertThat(isInstalled("tmux"))
                .as("tmux is installed (install.sh --test --long does it)")
                .isTrue();
        this.home = home;
        this.socket = "kvctl-it-" + ProcessHandle.current().pid() + "-" + Integer.toHexString(home.hashCode());
        runTmux(
                "-f",
                "/dev/null",
                "new-session",
                "-d",
                "-s",
                "r",
                "-x",
                Integer.toString(columns),
                "-y",
                Integer.toString(lines),
                "env KVCTL_HOME='" + home + "' XDG_CACHE_HOME='" + BuildArtifacts.cdsCacheDir()
                        + "' KVCTL_CLUSTER= KVCTL_TIMEOUT=60s TERM=xterm-256color PS1='shell> ' sh");
    }

    /**
     * Types a line and presses Enter. Callers should wait for the prompt first, so that a running command does not
     * consume the input.
     */
    public void typeLine(String line) throws Exception {
        typeText(line);
        pressKey("Enter");
    }

    public void typeText(String text) throws Exception {
        runTmux("send-keys", "-t", "r", "-l", text);
    }

    /** Pastes text as a terminal does, using bracketed paste and sending each line feed as a carriage return. */
    public void paste(String text) throws Exception {
        Path file = Files.writeString(Files.createTempFile(home, "paste", ".txt"), text);
        runTmux("load-buffer", file.toString());
        runTmux("paste-buffer", "-p", "-t", "r");
    }

    /**
     * Presses one key.
     *
     * @param name the tmux name of the key, such as {@code C-c}
     */
    public void pressKey(String name) throws Exception {
        runTmux("send-keys", "-t", "r", name);
    }

    public void awaitText(String text) {
        Awaitility.await()
                .atMost(TIMEOUT)
                .untilAsserted(() -> assertThat(captureScreen()).contains(text));
    }

    /**
     * Waits until the screen ends with the given text. Use this to match the current prompt rather than one on an
     * earlier line.
     */
    public void awaitTextAtEnd(String text) {
        Awaitility.await()
                .atMost(TIMEOUT)
                .untilAsserted(() -> assertThat(captureScreen().strip()).endsWith(text));
        checkHintsAbovePrompt();
    }

    /** Checks the hints on the screen if it ends with a prompt, because only then is no line half written. */
    private void checkHintsAbovePrompt() {
        String screen;
        try {
            screen = runTmux("capture-pane", "-t", "r", "-p", "-J").strip();
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
        if (screen.endsWith(">")) {
            HintChecker.checkReplScreen(screen);
        }
    }

    /** Returns the zero-based column of the cursor. */
    public int cursorColumn() throws Exception {
        return Integer.parseInt(queryVariable("cursor_x"));
    }

    /** Returns the value of a tmux format variable for this terminal, such as {@code cursor_x}. */
    public String queryVariable(String name) throws Exception {
        return runTmux("display-message", "-t", "r", "-p", "#{" + name + "}").strip();
    }

    public String captureScreen() throws Exception {
        return runTmux("capture-pane", "-t", "r", "-p");
    }

    public String runTmux(String... args) throws Exception {
        List<String> command = new ArrayList<>(List.of("tmux", "-L", socket));
        command.addAll(List.of(args));
        Path out = Files.createTempFile(home, "tmux", ".out");
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(out.toFile())
                .start();
        assertThat(process.waitFor(TIMEOUT.toSeconds(), SECONDS)).isTrue();
        String output = Files.readString(out, UTF_8);
        Files.delete(out);
        assertThat(process.exitValue()).as(output).isZero();
        return output;
    }

    private static boolean isInstalled(String program) throws Exception {
        return new ProcessBuilder("sh", "-c", "command -v " + program + " >/dev/null")
                        .start()
                        .waitFor()
                == 0;
    }
}
