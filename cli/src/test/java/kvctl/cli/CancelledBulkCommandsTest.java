package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import kvctl.cli.SimulatedShell.CommandResult;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Cancels the commands that process many keys at successive points in virtual time, until one run finishes first. */
@Tag("ci")
final class CancelledBulkCommandsTest {
    private static final int KEYS = 40;
    private static final long STEP_MS = 10;

    @TempDir
    Path files;

    private SimulatedShell kvctl;

    @BeforeEach
    void startCluster(@TempDir Path home) {
        kvctl = new SimulatedShell(1, 3, home);
        fill();
        kvctl.run("delay all 10ms").assertSuccess();
    }

    @AfterEach
    void stopCluster() {
        kvctl.close();
    }

    @Test
    void cancelledBackupAndExportLeaveNoFile() {
        for (String command : List.of("backup", "export --out")) {
            Path file = files.resolve("keys");
            List<String> errors = cancelAtEveryStep(
                    command + " " + file, result -> assertThat(files).isEmptyDirectory());

            assertThat(errors).isNotEmpty().allMatch(error -> error.contains("no file was created"));
            assertThat(file.toFile().delete()).isTrue();
        }
    }

    @Test
    void cancelledRestoreSaysWhetherKeysWereRestoredAndCanBeFinished() {
        String restore = "restore " + files.resolve("keys");
        kvctl.run("backup " + files.resolve("keys")).assertSuccess();
        deleteAll();

        List<String> errors = cancelAtEveryStep(restore, result -> {
            if (result.err().contains("no key was restored")) {
                assertThat(countKeys()).isZero();
            } else {
                assertThat(result.err()).contains("of " + KEYS + " keys were restored", restore + " --missing");
                kvctl.run(restore + " --missing").assertSuccess();
                assertThat(countKeys()).isEqualTo(KEYS);
                deleteAll();
            }
        });

        assertThat(errors).anyMatch(error -> error.contains("no key")).anyMatch(error -> error.contains("--missing"));
    }

    @Test
    void cancelledDeleteReportsUnknownOutcomeOnlyAfterSendingWrites() {
        List<String> errors = cancelAtEveryStep("delete --prefix k:", result -> {
            if (result.err().contains("nothing was deleted")) {
                assertThat(countKeys()).isEqualTo(KEYS);
            } else {
                assertThat(result.assertExitCode(6).err()).contains("may still be applied", "deleted so far");
                fill();
            }
        });

        assertThat(errors).anyMatch(error -> error.contains("nothing")).anyMatch(error -> error.contains("so far"));
    }

    /** Passes the result of each cancelled run to {@code check}, and returns the error output of those runs. */
    private List<String> cancelAtEveryStep(String line, Consumer<CommandResult> check) {
        List<String> errors = new ArrayList<>();
        for (long delayMs = 1; ; delayMs += STEP_MS) {
            CommandResult result = kvctl.runAndCancelAfter(delayMs, line);
            if (result.code() == 0) {
                return errors;
            }
            assertThat(result.code()).as(result.err()).isIn(6, 130);
            errors.add(result.err());
            kvctl.run("sleep 200ms").assertSuccess(); // Lets the writes in flight take effect.
            check.accept(result);
        }
    }

    private void fill() {
        kvctl.run("bench --fill --prefix k: --keys " + KEYS).assertSuccess();
    }

    private void deleteAll() {
        kvctl.run("delete --prefix k:").assertSuccess();
    }

    private int countKeys() {
        return Integer.parseInt(kvctl.run("scan --count").assertSuccess().out().strip());
    }
}
