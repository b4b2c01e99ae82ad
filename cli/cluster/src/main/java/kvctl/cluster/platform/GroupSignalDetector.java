package kvctl.cluster.platform;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashSet;
import java.util.Set;

/**
 * Detects the signals that were sent to kvctl's whole process group, for example by a terminal. Java does not report
 * the sender or the target of a signal, so an idle shell in the same group reports the ones that it receives too. This
 * class is not thread-safe.
 */
final class GroupSignalDetector implements AutoCloseable {
    /** Prints the name of each signal, and answers each line with an empty one. A trap makes {@code read} fail. */
    private static final String SCRIPT = """
            trap '' QUIT TSTP TTIN TTOU
            for name in HUP INT TERM USR1 USR2; do trap "echo $name; interrupted=yes" $name; done
            while interrupted=; do
              if read -r line; then echo; elif [ -z "$interrupted" ]; then exit; fi
            done
            """;

    private final Process shell;
    private final BufferedReader output;

    /** Starts the shell and waits until it is ready. */
    GroupSignalDetector() throws IOException {
        shell = new ProcessBuilder("/bin/sh", "-c", SCRIPT, "kvctl-lock-signals")
                .redirectError(ProcessBuilder.Redirect.DISCARD)
                .start();
        output = shell.inputReader(StandardCharsets.US_ASCII);
        takeSignals();
    }

    /** Returns the names of the signals that the group has received since the previous call. */
    Set<String> takeSignals() {
        Set<String> names = new HashSet<>();
        try {
            shell.getOutputStream().write('\n');
            shell.getOutputStream().flush();
            for (String line = output.readLine(); line != null && !line.isEmpty(); line = output.readLine()) {
                names.add(line);
            }
        } catch (IOException e) {
            // The shell was killed, so every signal now counts as sent to kvctl alone.
        }
        return names;
    }

    @Override
    public void close() {
        shell.destroyForcibly();
    }
}
