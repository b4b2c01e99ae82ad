package kvctl.cli.command.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;
import kvctl.cli.SimulatedShell;
import kvctl.protocol.MigrationPhase;
import kvctl.protocol.Response;
import kvctl.protocol.Shards;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests what a backup saves after groups are lost. The controller and g1 are on n1 to n3, and g2 is on n4 to n6. */
final class BackupAfterLossTest {
    private static final List<String> KEYS =
            IntStream.range(0, 100).mapToObj(i -> "key" + i).toList();

    @TempDir
    Path home;

    private SimulatedShell kvctl;
    private Path file;
    private int[] shardGroups;

    @BeforeEach
    void startCluster() throws IOException {
        kvctl = new SimulatedShell(1, 6, home);
        file = home.resolve("rest.backup");
        Path keys = Files.write(
                home.resolve("keys.env"), KEYS.stream().map(key -> key + "=old").toList());
        run("join g2 n4 n5 n6 --wait", "import '" + keys + "'");
        shardGroups = kvctl.diagnose().shards().stream()
                .mapToInt(shard -> shard.owner().name().equals("g1") ? 1 : 2)
                .toArray();
    }

    @AfterEach
    void stopCluster() {
        kvctl.close();
    }

    private void run(String... lines) {
        for (String line : lines) {
            kvctl.run(line).assertSuccess();
        }
    }

    private int shardOf(String key) {
        return Shards.forKey(key.getBytes(StandardCharsets.UTF_8), shardGroups.length);
    }

    private List<String> keysOfGroup(int groupId) {
        return KEYS.stream().filter(key -> shardGroups[shardOf(key)] == groupId).toList();
    }

    /** Moves a shard from g1 to g2 up to the phase, and returns one of its keys. */
    private String moveShardUntil(MigrationPhase phase) {
        String key = keysOfGroup(1).get(0);
        run("migrate pause --at " + phase.word(), "move " + shardOf(key) + " g2 --no-wait", "sleep 5s");
        assertThat(kvctl.run("migrations --phases").out()).contains(phase.word());
        return key;
    }

    private void kill(String nodes) {
        run("kill " + nodes, "sleep 10s");
    }

    private SimulatedShell.CommandResult backUp(String options) {
        return kvctl.run("backup '" + file + "' " + options);
    }

    private List<String> restoreAndRun(String command) {
        try (SimulatedShell target = new SimulatedShell(2, 3, home)) {
            target.run("restore '" + file + "'").assertSuccess();
            return target.run(command).assertSuccess().out().lines().toList();
        }
    }

    @ParameterizedTest
    @EnumSource
    void copyOfSourceIsSavedIfTargetIsLost(MigrationPhase phase) {
        moveShardUntil(phase);
        kill("n4 n5 n6");

        String warnings = backUp("--partial --quiet").assertSuccess().err();

        assertThat(warnings.contains("g2 is unavailable and may have accepted later writes"))
                .as(warnings)
                .isEqualTo(phase.compareTo(MigrationPhase.FREEZE) >= 0);
        assertThat(restoreAndRun("keys")).hasSameElementsAs(keysOfGroup(1));
    }

    @ParameterizedTest
    @EnumSource
    void latestCopyIsSavedIfBothGroupsLoseTheirMajority(MigrationPhase phase) {
        String key = moveShardUntil(phase);
        boolean isWritten = kvctl.run("put " + key + " new").code() == 0;
        run("sleep 2s");
        kill("n2 n3 n5 n6");

        backUp("--from n1,n4").assertSuccess();

        assertThat(restoreAndRun("scan --no-header"))
                .hasSameSizeAs(KEYS)
                .anyMatch(row -> row.startsWith(key + "\t") && row.contains(isWritten ? "new" : "old"));
    }

    @ParameterizedTest
    @EnumSource
    void copyOfTargetIsSavedOnlyIfItIsComplete(MigrationPhase phase) {
        String key = moveShardUntil(phase);
        kill("n1 n2 n3");

        backUp("--partial").assertSuccess();

        List<String> restored = restoreAndRun("keys");
        assertThat(restored).containsAll(keysOfGroup(2));
        assertThat(restored.contains(key)).isEqualTo(phase.compareTo(MigrationPhase.FREEZE) > 0);
    }

    @Test
    void lostShardsAreLeftOutOnlyOnRequestAndRestoreReportsThem() {
        kill("n4 n5 n6");
        assertThat(backUp("").err()).contains("stop the writers", "rest.backup --partial");
        assertThat(backUp("--from n1").err()).contains("add --partial");
        assertThat(file).doesNotExist();

        SimulatedShell.CommandResult backup = backUp("--partial -o json").assertSuccess();

        assertThat(backup.out()).contains("\"shards\":6", "\"missing_shards\":6");
        try (SimulatedShell target = new SimulatedShell(2, 3, home)) {
            SimulatedShell.CommandResult restore = target.run("restore --quiet -o json '" + file + "'");
            assertThat(restore.assertSuccess().out()).contains("\"missing_shards\":6");
            assertThat(restore.err()).startsWith("The backup is partial").isEqualTo(backup.err());
        }
    }

    @Test
    void shardIsNotLeftOutWhileRespondingNodeHasIt() {
        kill("n5 n6");
        assertThat(backUp("--partial").err()).contains("--from n4");
        assertThat(file).doesNotExist();
    }

    @Test
    void backupWithoutAnyShardFails() {
        run("leave g1 --wait", "sleep 5s");
        kill("n4 n5 n6");
        backUp("--partial").assertExitCode(ExitCode.NO_QUORUM.code());
        assertThat(file).doesNotExist();
    }

    @Test
    void ordinaryBackupDoesNotReadFrozenCopy() {
        moveShardUntil(MigrationPhase.FREEZE);
        assertThat(backUp("").code()).isNotZero();
        assertThat(backUp("--from n1").assertSuccess().err()).doesNotContain("later writes");
        assertThat(restoreAndRun("keys")).hasSameElementsAs(KEYS);
    }

    @Test
    void rowsOfShardThatWasLostDuringBackupAreNotRestored() throws IOException {
        try (BackupWriter out = BackupWriter.forFile(file)) {
            out.write(new BackupBlock.FileHeader("demo", "test", 0, 1));
            out.write(new BackupBlock.ShardStart(0, 1));
            out.write(new BackupBlock.Rows(List.of(new Response.Row(new byte[] {'k'}, new byte[] {'v'}, 1, 0))));
            out.write(new BackupBlock.MissingShard(0));
            out.finish();
        }
        assertThat(restoreAndRun("keys")).isEmpty();
    }
}
