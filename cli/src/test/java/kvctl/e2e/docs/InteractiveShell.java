package kvctl.e2e.docs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.BufferedWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.cli.HintChecker;

/**
 * An interactive shell on a pseudo-terminal, without any user configuration, into which tests paste text as a person
 * would. As in a real terminal, zsh treats {@code #} as an ordinary argument, and a command that reads standard input
 * consumes the following lines.
 */
final class InteractiveShell implements AutoCloseable {
    /**
     * Timeout for running one block of commands pasted into the shell. It is longer than any command in the
     * documentation takes.
     */
    private static final Duration PASTE_TIMEOUT = Duration.ofMinutes(5);

    /** How long an idle shell may take to exit on a busy machine. */
    private static final Duration EXIT_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Maps each shell name to the command that starts it without line editing, and to the trap that reports failed
     * commands.
     */
    private static final Map<String, List<String>> SHELLS = Map.of(
            "bash",
            List.of("bash --norc --noprofile --noediting -i", "trap 'printf \"\\n=failed= %s\\n\" $?' ERR"),
            "zsh",
            List.of("zsh -f -i +Z", "unsetopt prompt_cr prompt_sp; TRAPZERR() { printf '\\n=failed= %s\\n' $? }"));

    private final Process process;
    private final Path outputFile;
    private final BufferedWriter stdin;
    private int pasteCount;
    private int readOffset;

    /** Starts the shell in {@code directory} with the given additional environment variables. */
    InteractiveShell(String name, Path directory, Map<String, String> environment) throws IOException {
        outputFile = directory.resolve(name + ".typed");
        ProcessBuilder builder = new ProcessBuilder(
                        "script", "-qfc", SHELLS.get(name).get(0), "/dev/null")
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(outputFile.toFile());
        builder.environment().keySet().removeIf(key -> key.startsWith("KVCTL_"));
        builder.environment().putAll(environment);
        builder.environment().putAll(Map.of("TERM", "dumb", "PS1", "", "PS2", ""));
        process = builder.start();
        stdin = process.outputWriter();
        paste("stty -echo cols 200 rows 60; PS1= PS2=; " + SHELLS.get(name).get(1));
    }

    /** Pastes the text and returns all output until the shell is ready for the next line. */
    String paste(String text) {
        try {
            return sendAndAwaitOutput(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String sendAndAwaitOutput(String text) throws IOException {
        pasteCount++;
        String marker = "=done= " + pasteCount;
        stdin.write(text + "\nprintf '\\n=%s= %s\\n' done " + pasteCount + "\n");
        stdin.flush();
        String markerLine = "\n" + marker + "\n";
        await().atMost(PASTE_TIMEOUT)
                .pollInterval(Duration.ofMillis(20))
                .failFast(
                        () -> assertThat(process.isAlive()).as(this::readOutput).isTrue())
                .untilAsserted(() -> assertThat(readOutput().substring(readOffset))
                        .as("the shell has not finished running:%n%s", text)
                        .contains(markerLine));
        String all = readOutput();
        int markerIndex = all.indexOf(markerLine, readOffset);
        String output = all.substring(readOffset, markerIndex);
        readOffset = markerIndex + marker.length() + 2;
        HintChecker.checkScreen(output);
        return output;
    }

    private String readOutput() {
        try {
            return Files.readString(outputFile).replace("\r", "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Asks the shell to exit and waits for it. The CPU time of its commands is only credited to this process if every
     * parent waits for its child, which {@code script} does not do after receiving a signal. Killing the shell would
     * therefore hide most of that time from {@link kvctl.CpuTimeReport}.
     */
    @Override
    public void close() throws IOException {
        try (stdin) {
            if (process.isAlive()) {
                stdin.write("exit\nexit\n"); // A shell with running jobs only prints a warning on the first "exit".
                stdin.flush();
                process.onExit()
                        .completeOnTimeout(process, EXIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS)
                        .join();
            }
        } finally {
            // A hung command prevents the shell from reading "exit". The call that pasted that command has already
            // failed the test.
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly().onExit().join();
        }
    }
}
