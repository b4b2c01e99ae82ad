package kvctl.e2e;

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

/**
 * An interactive shell on a terminal, without anybody's settings, into which text is pasted as a person does. So zsh takes
 * {@code #} for a word, and a command that reads takes the lines behind it.
 */
final class TypedShell implements AutoCloseable {
    /** Longer than any command that a page shows. */
    private static final Duration PATIENCE = Duration.ofMinutes(5);

    /** The time for an idle shell to end, on a busy machine. */
    private static final Duration LEAVING = Duration.ofSeconds(30);

    /** By name: the command, without its line editor, and what tells of each command that fails. */
    private static final Map<String, List<String>> SHELLS = Map.of(
            "bash",
            List.of("bash --norc --noprofile --noediting -i", "trap 'printf \"\\n=failed= %s\\n\" $?' ERR"),
            "zsh",
            List.of("zsh -f -i +Z", "unsetopt prompt_cr prompt_sp; TRAPZERR() { printf '\\n=failed= %s\\n' $? }"));

    private final Process process;
    private final Path out;
    private final BufferedWriter keys;
    private int pastes;
    private int seen;

    /** @param setting variables of its environment */
    TypedShell(String name, Path folder, Map<String, String> setting) throws IOException {
        out = folder.resolve(name + ".typed");
        ProcessBuilder builder = new ProcessBuilder(
                        "script", "-qfc", SHELLS.get(name).get(0), "/dev/null")
                .directory(folder.toFile())
                .redirectErrorStream(true)
                .redirectOutput(out.toFile());
        builder.environment().keySet().removeIf(key -> key.startsWith("KVCTL_"));
        builder.environment().putAll(setting);
        builder.environment().putAll(Map.of("TERM", "dumb", "PS1", "", "PS2", ""));
        process = builder.start();
        keys = process.outputWriter();
        paste("stty -echo cols 200 rows 60; PS1= PS2=; " + SHELLS.get(name).get(1));
    }

    /** Everything that comes until the shell waits for the next line. */
    String paste(String text) {
        try {
            return typed(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String typed(String text) throws IOException {
        pastes++;
        String end = "=done= " + pastes;
        keys.write(text + "\nprintf '\\n=%s= %s\\n' done " + pastes + "\n");
        keys.flush();
        String last = "\n" + end + "\n";
        await().atMost(PATIENCE)
                .pollInterval(Duration.ofMillis(20))
                .failFast(() -> assertThat(process.isAlive()).as(this::said).isTrue())
                .untilAsserted(() -> assertThat(said().substring(seen))
                        .as("the shell still waits behind:%n%s", text)
                        .contains(last));
        String all = said();
        int at = all.indexOf(last, seen);
        String said = all.substring(seen, at);
        seen = at + end.length() + 2;
        return said;
    }

    private String said() {
        try {
            return Files.readString(out).replace("\r", "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Lets the shell end by itself, and waits for that. The processor time of its commands reaches this process only if each parent
     * waits for its child, and {@code script} does not once it has got a signal: {@link kvctl.CpuTimeReport} would miss most of it.
     */
    @Override
    public void close() throws IOException {
        try (keys) {
            if (process.isAlive()) {
                keys.write("exit\nexit\n"); // A shell with jobs only warns the first time.
                keys.flush();
                process.onExit()
                        .completeOnTimeout(process, LEAVING.toSeconds(), TimeUnit.SECONDS)
                        .join();
            }
        } finally {
            // A command that hangs keeps the shell from reading; its paste has failed the test already.
            process.descendants().forEach(ProcessHandle::destroyForcibly);
            process.destroyForcibly().onExit().join();
        }
    }
}
