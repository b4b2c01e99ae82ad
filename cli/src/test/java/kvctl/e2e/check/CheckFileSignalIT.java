package kvctl.e2e.check;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import kvctl.cluster.view.Poll;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that SIGTERM ends {@code kvctl check FILE} while it searches for a linearization. */
final class CheckFileSignalIT {
    private static final String OPERATION = """
            {"process": %s, "kind": "%s", "key": "k%s", "startNs": %s, "endNs": %s, "outcome": "done", %s}
            """;

    /** More CPU time than starting the JVM and reading the history take, and far less than the search takes. */
    private static final long SEARCH_CPU_SECONDS = 3;

    @TempDir
    Path temp;

    @Test
    void sigtermEndsSearchWithoutVerdict() throws Exception {
        Path file = Files.writeString(temp.resolve("history.json"), formatHardHistory());
        KvctlRunner.RunningCommand check = new KvctlRunner(temp).startCommand("check", file.toString());
        Process process = check.process();
        try {
            Poll.until(
                    120_000,
                    20,
                    () -> process.info()
                            .totalCpuDuration()
                            .map(cpu -> cpu.toSeconds() >= SEARCH_CPU_SECONDS)
                            .orElse(!process.isAlive()));

            process.destroy();

            assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
            assertThat(check.awaitExit().assertExitCode(143).out()).isEmpty();
        } finally {
            process.destroyForcibly();
        }
    }

    /** Returns a history in which every key exhausts the search budget, because its earliest write must be the last. */
    private static String formatHardHistory() {
        StringBuilder history = new StringBuilder();
        for (int key = 0; key < 20; key++) {
            int start = key * 1_000;
            for (int i = 0; i < 60; i++) {
                String argument = "\"argument\": \"v" + i / 2 + "\", \"effective\": true";
                history.append(OPERATION.formatted(i, "put", key, start + i, start + 100 + i, argument));
            }
            history.append(OPERATION.formatted(0, "get", key, start + 200, start + 210, "\"value\": \"v0\""));
        }
        return history.toString();
    }
}
