package kvctl.ops.backup;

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
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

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
            target.run("restore --partial '" + file + "'").assertSuccess();
            return target.run(command).assertSuccess().out().lines().toList();
        }
    }

    @ParameterizedTest
    @EnumSource
    void copyOfSourceIsSavedIfTargetIsLost(MigrationPhase phase) {
        moveShardUntil(phase);
        kill("n4 n5 n6");

        String warnings = backUp("--partial --quiet").assertSuccess().err();

        assertThat(warnings.contains("where it was frozen for the move to g2"))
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
        assertThat(backUp("").err()).contains(" cluster recover");
        assertThat(backUp("--from n1").err()).contains("add --partial");
        assertThat(file).doesNotExist();

        SimulatedShell.CommandResult backup = backUp("--partial -o json").assertSuccess();

        assertThat(backup.out()).contains("\"shards\":6", "\"missing_shards\":6");
        try (SimulatedShell target = new SimulatedShell(2, 3, home)) {
            SimulatedShell.CommandResult restore = target.run("restore --partial --quiet -o json '" + file + "'");
            assertThat(restore.assertSuccess().out()).contains("\"missing_shards\":6");
            assertThat(restore.err()).startsWith("All keys of shards ").isEqualTo(backup.err());
        }
    }

    @ParameterizedTest
    @CsvSource({"n4 n5 n6, --partial, are missing", "n5 n6, --from n4, may be missing"})
    void partialBackupIsRefusedByEveryCommandThatReadsIt(String lost, String options, String problem) {
        kill(lost);
        backUp(options).assertSuccess();

        try (SimulatedShell target = new SimulatedShell(2, 3, home)) {
            for (String command :
                    List.of("restore", "restore --check", "restore --missing", "cluster recover --yes --backup")) {
                assertThat(target.run(command + " '" + file + "'")
                                .assertExitCode(ExitCode.UNSAFE.code())
                                .err())
                        .contains("is a partial backup", problem, "--partial");
            }
            assertThat(target.run("keys").out()).isEmpty();
            assertThat(target.run("put k v -o json").out()).contains("\"version\":1,");
        }
    }

    @Test
    void shardIsNotLeftOutWhileRespondingNodeHasIt() {
        kill("n5 n6");
        assertThat(backUp("--partial").err()).contains("--from n4");
        assertThat(file).doesNotExist();
    }

    @Test
    void newestCopyIsSavedAndNamedEvenIfAnOlderOneIsRequested() {
        String key = keysOfGroup(2).get(0);
        run("replica add g2 n1 --wait", "transfer g2 n5", "isolate n4", "put " + key + " new", "sleep 2s");
        run("kill n5 n1", "heal", "sleep 10s");

        String warnings = backUp("--from n4 --quiet").assertSuccess().err();

        assertThat(warnings).contains("may be missing: the newest copy is from n6.");
        assertThat(restoreAndRun("get " + key)).containsExactly("new");
    }

    @Test
    void replicaOnANewDiskIsNoCopy() {
        kill("n4 n5 n6");
        for (int nodeId = 4; nodeId <= 6; nodeId++) {
            kvctl.cluster().wipe("n" + nodeId);
        }
        run("start n4 n5 n6 --wait 0", "sleep 20s");
        assertThat(kvctl.run("status -o table").out()).contains("learner");

        assertThat(kvctl.run("status").err()).contains("g2 has lost most of its disks.", " cluster recover");
        assertThat(backUp("--from n4").assertExitCode(ExitCode.NO_QUORUM.code()).err())
                .contains("add --partial");
        assertThat(backUp("--partial -o json").assertSuccess().out()).contains("\"missing_shards\":6");
        assertThat(restoreAndRun("keys")).hasSameElementsAs(keysOfGroup(1));
    }

    @ParameterizedTest
    @CsvSource({"kill n4 n5 n6, --partial", "kill n5 n6, --from n4", "delete --prefix key, ''"})
    void backupThatLacksDataKeepsTheFileThatItReplaces(String loss, String options) throws IOException {
        backUp("").assertSuccess();
        backUp("").assertSuccess();
        byte[] complete = Files.readAllBytes(file);
        run(loss, "sleep 10s");

        assertThat(backUp(options + " --quiet").assertSuccess().err()).contains("renamed to", "rest-1.backup");
        backUp(options).assertSuccess();

        assertThat(home.resolve("rest-1.backup")).hasBinaryContent(complete);
    }

    @Test
    void checkShowsWhatABackupLacksWithoutACluster() throws IOException {
        kill("n2 n3 n4 n5 n6");
        backUp("--from n1 --partial").assertSuccess();
        kill("n1");
        String check = "restore --check --partial -o json '" + file + "'";

        JsonNode row =
                new ObjectMapper().readTree(kvctl.run(check).assertSuccess().out());

        assertThat(row.get("keys").asInt()).isEqualTo(keysOfGroup(1).size());
        assertThat(row.get("cluster").asString())
                .isEqualTo(kvctl.cluster().map().clusterId());
        assertThat(row.get("incomplete").toString()).isEqualTo("[\"0-5\"]");
        assertThat(row.get("missing").toString()).isEqualTo("[\"6-11\"]");
        byte[] bytes = Files.readAllBytes(file);
        bytes[bytes.length - BackupBlock.END_MARKER_BYTES - 1] ^= 1;
        Files.write(file, bytes);
        assertThat(kvctl.run(check).assertExitCode(ExitCode.CONFIG.code()).err())
                .contains("is corrupt in block");
    }

    @Test
    void backupFailsIfAnotherClusterReplacesItsOwn() {
        long[] lifetimeId = {1};
        SimulatedShell remote =
                kvctl.openRemoteSession(transport -> HandshakeRewriter.wrap(transport, () -> lifetimeId[0]));
        // The backup waits for the shards of g2 until all nodes return with another identity.
        kill("n5 n6");
        kvctl.cluster().later(2_000, () -> {
            kvctl.cluster().kill(List.of("n1", "n2", "n3", "n4"));
            lifetimeId[0]++;
            kvctl.cluster().start(kvctl.cluster().nodeNames());
        });

        assertThat(remote.run("backup '" + file + "' --timeout 30s").err()).contains("replaced this one");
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
        assertThat(backUp("--from n1").assertSuccess().err()).doesNotContain("may be missing");
        assertThat(restoreAndRun("keys")).hasSameElementsAs(KEYS);
    }

    @Test
    void rowsOfShardThatWasLostDuringBackupAreNotRestored() throws IOException {
        try (BackupWriter out = BackupWriter.forFile(file)) {
            out.write(new BackupBlock.FileHeader("demo", "test", 0, 0, 1));
            out.write(new BackupBlock.ShardStart(0, 1));
            out.write(new BackupBlock.Rows(List.of(new Response.Row(new byte[] {'k'}, new byte[] {'v'}, 1, 0))));
            out.write(new BackupBlock.MissingShard(0));
            out.finish();
        }
        assertThat(restoreAndRun("keys")).isEmpty();
    }
}
