package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cli.SimulatedShell.CommandResult;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.InterruptPolicy;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/** Cancels each write command at every stage, and repeats it with the request id that it has printed. */
final class CancelledWriteTest {
    private static final List<String> WRITES = List.of(
            "put k 2", "append k 2", "cas new 0 2", "incr k", "ttl k 2h", "persist k", "txn incr k 2", "delete k");

    @Test
    void casesCoverEveryWriteCommand() {
        // "send" is for external programs, which have no request ids, and "explain" needs real time.
        // "edit" is conditional on a version instead, and EditCommandTest repeats its write.
        assertThat(Stream.of(CommandInfo.values())
                        .filter(command -> command.interruptPolicy() == InterruptPolicy.WRITE)
                        .filter(command -> !command.fullName().matches("send|edit|explain .*")))
                .isSubsetOf(WRITES.stream().map(BlockedCommands::commandOf).toList());
    }

    @ParameterizedTest
    @FieldSource("WRITES")
    void cancelledWriteIsAppliedOnceIfItIsRepeatedWithItsRequestId(String write, @TempDir Path home) {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            kvctl.run("delay all 20ms").assertSuccess();
            int cancelledRuns = 0;
            for (long delayMs = 0; ; delayMs += 10) {
                kvctl.run("delete new").assertSuccess();
                kvctl.run("put k 1 --ttl 1h").assertSuccess();
                CommandResult result = kvctl.runAndCancelAfter(delayMs, write);
                if (result.code() == 0) {
                    break;
                }
                cancelledRuns++;
                Matcher option = Pattern.compile("--request-id \\S+")
                        .matcher(result.assertExitCode(6).err());
                assertThat(option.find()).as(result.err()).isTrue();
                kvctl.run("sleep 1s").assertSuccess();
                String applied = readVersions(kvctl);

                kvctl.run(write + " " + option.group()).assertSuccess();

                assertThat(readVersions(kvctl)).isEqualTo(applied);
            }
            assertThat(cancelledRuns).isGreaterThan(2);
        }
    }

    /** Returns the keys, versions and values, and whether each key has a TTL. The remaining time counts down. */
    private static String readVersions(SimulatedShell kvctl) {
        return kvctl.run("export --no-header").assertSuccess().out().replaceAll("ttl_ms=\\d+", "ttl");
    }
}
