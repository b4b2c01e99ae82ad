package kvctl.ops.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.cli.SimulatedShell;
import kvctl.client.RequestId;
import kvctl.protocol.SavedSessions;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a write is not applied again if it is retried in the cluster into which its backup was restored. */
final class RetryAfterRestoreTest {
    private static final long START_MS = 1_000;

    /** The command lines that take a request id. Each has its own key, which starts with the value 1. */
    private static final List<String> WRITES = List.of(
            "put KEY 2",
            "put KEY 2 --ttl 1h",
            "append KEY 2",
            "cas KEY VERSION 2",
            "delete KEY",
            "incr KEY",
            "ttl KEY 1h",
            "persist KEY",
            "txn put KEY 2");

    @TempDir
    Path home;

    private SimulatedShell source;
    private SimulatedShell target;
    private Path file;

    @BeforeEach
    void startClusters() {
        source = new SimulatedShell(1, 3, home);
        target = new SimulatedShell(2, 3, home);
        file = home.resolve("keys.backup");
    }

    @AfterEach
    void stopClusters() {
        source.close();
        target.close();
    }

    private static RequestId requestId(boolean isNamed, int number) {
        return isNamed ? RequestId.named(number, 1, START_MS) : new RequestId(START_MS, number, 1);
    }

    private static String versionOf(SimulatedShell.CommandResult result) {
        return result.assertSuccess().out().replaceFirst("(?s).*\"version\":(\\d+).*", "$1");
    }

    @ParameterizedTest(name = "idempotency keys: {0}, majority lost: {1}")
    @CsvSource({"false, false", "true, false", "false, true", "true, true"})
    void E16_noKindOfWriteIsAppliedAgain(boolean isNamed, boolean hasLostMajority) {
        List<String> lines = new ArrayList<>();
        for (String write : WRITES) {
            String key = "key" + lines.size();
            String version = versionOf(source.run("put " + key + " 1 --ttl 2h -o json"));
            lines.add(write.replace("KEY", key).replace("VERSION", version) + " -o json --request-id "
                    + requestId(isNamed, lines.size()));
        }
        List<String> versions =
                lines.stream().map(line -> versionOf(source.run(line))).toList();
        if (hasLostMajority) {
            List.of("sleep 2s", "kill n2 n3", "sleep 10s")
                    .forEach(line -> source.run(line).assertSuccess());
        }
        source.run("backup '" + file + "' --from n1").assertSuccess();
        target.run("restore '" + file + "' --partial").assertSuccess();

        assertThat(lines.stream().map(line -> versionOf(target.run(line)))).isEqualTo(versions);
        assertThat(target.run("get key2").out().strip()).isEqualTo("12");
    }

    @Test
    void sessionsOfSeveralPagesAreRestored() {
        int count = SavedSessions.MAX_SESSIONS + 10;
        List<RequestId> ids = IntStream.range(0, count)
                .mapToObj(i -> requestId(i % 2 == 0, i))
                .toList();
        increment(source, ids);
        source.run("backup '" + file + "'").assertSuccess();
        target.run("restore '" + file + "'").assertSuccess();

        increment(target, ids);

        assertThat(target.run("get paid").out().strip()).isEqualTo(Integer.toString(count));
    }

    private static void increment(SimulatedShell kvctl, List<RequestId> ids) {
        var client = kvctl.client();
        var results = ids.stream().map(id -> client.incrAsync("paid", 1, id)).toList();
        kvctl.cluster().runFor(10_000);
        assertThat(results).allSatisfy(result -> assertThat(result).isCompleted());
    }

    @Test
    void retryHasAnUnknownOutcomeIfTheNumberOfShardsHasChanged() throws IOException {
        try (BackupWriter out = BackupWriter.forFile(file)) {
            out.writeHeader("demo", 0, 1);
            out.write(new BackupBlock.ShardStart(0, 1));
            out.writeSessions(new SavedSessions(new SavedSessions.Id(START_MS, 1), List.of()));
            out.finish();
        }
        target.run("restore '" + file + "'").assertSuccess();

        for (int i = 0; i < 20; i++) {
            target.run("incr key" + i + " --request-id " + requestId(false, 1))
                    .assertExitCode(ExitCode.UNKNOWN_OUTCOME.code());
        }
        assertThat(target.run("keys").out()).isEmpty();
        target.run("incr paid").assertSuccess();
    }
}
