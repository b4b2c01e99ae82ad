package kvctl.e2e.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.GoldenFiles;
import kvctl.cli.BuildArtifacts;
import kvctl.cli.Transcripts;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.LocalNodeVerifier;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.RecoveryDir;
import kvctl.cluster.local.StoredTopology;
import kvctl.e2e.KvctlRunner;
import kvctl.ops.output.ShardRanges;
import kvctl.protocol.Configuration;
import kvctl.protocol.Hello;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageIdentity;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the refusals and hints of {@code cluster recover}. {@link GeneratedDiskLossIT} tests which data it keeps. */
final class RecoverClusterIT {
    @TempDir
    private Path home;

    private KvctlRunner kvctl;
    private ClusterDir dir;

    @BeforeEach
    void createRunner() throws IOException {
        kvctl = new KvctlRunner(home);
        dir = kvctl.clusterDir("demo");
    }

    @AfterEach
    void stopNodes() throws Exception {
        kvctl.cleanUp();
    }

    private String run(String command) throws Exception {
        return kvctl.run(command.split(" ")).assertSuccess().out();
    }

    private String fail(ExitCode code, String command) throws Exception {
        return kvctl.run(command.split(" ")).assertExitCode(code.code()).err();
    }

    private void startCluster(String topology) throws Exception {
        createCluster("shards: 2, " + topology);
    }

    private void createCluster(String topology) throws Exception {
        Path file = Files.writeString(
                home.resolve("demo.yaml"), "{ base_port: " + kvctl.basePort() + ", " + topology + " }");
        kvctl.startCluster("-f", file.toString()).assertSuccess();
    }

    private void runHint(String error) throws Exception {
        List<String> commands = error.lines()
                .map(String::strip)
                .filter(line -> line.startsWith("kvctl "))
                .toList();
        assertThat(commands).as(error).isNotEmpty();
        for (String command : commands) {
            run(command.substring("kvctl ".length()) + (command.endsWith("recover") ? " --yes" : ""));
        }
    }

    @Test
    void outputMatchesTranscript() throws IOException {
        GoldenFiles.check(
                Path.of("src/test/resources/recovery.txt"),
                "cli RecoverClusterIT",
                () -> commands -> commands.stream().map(this::runTranscriptLine).collect(Collectors.joining()));
    }

    /** Runs a kvctl command, or one of the steps that the transcript's first comment describes. */
    private String runTranscriptLine(String line) {
        String[] words = line.split(" ", 2);
        try {
            switch (words[0]) {
                case "create" -> createCluster(words[1]);
                case "await-applied" -> kvctl.awaitCommittedEntriesApplied("demo", words[1]);
                case "lose-disk" -> ClusterDir.deleteTree(dir.dataDir(words[1]));
                default -> {
                    KvctlRunner.CommandResult result = kvctl.run(Stream.of(line.split(" "))
                            .map(word -> word.replace("~", home.toString()))
                            .toArray(String[]::new));
                    String notes = result.code() == 0 && line.startsWith("cluster recover") ? result.err() : "";
                    return (notes + Transcripts.format(result.code(), result.out(), result.err()))
                            .replace(home.toString(), "~")
                            .replaceAll("(?<=taken at )\\S+Z", "*");
                }
            }
            return "";
        } catch (Exception e) {
            throw new IllegalStateException(line, e);
        }
    }

    @Test
    @Tag("soak")
    void messagesLeadToTheRightRemedyAndOldDisksStayOut() throws Exception {
        startCluster("nodes: 3, groups: 1");
        run("put city Delhi");
        run("wait healthy");

        run("kill all");
        ClusterDir.deleteTree(dir.dataDir("n3"));
        runHint(fail(ExitCode.UNSAFE, "cluster recover --yes"));
        assertThat(run("get city -o json")).contains("\"version\":1,");

        run("cluster down");
        Path lost = Files.move(dir.dataDir("n2"), home.resolve("lost"));
        ClusterDir.deleteTree(dir.dataDir("n3"));
        assertThat(fail(ExitCode.UNREACHABLE, "status")).contains("cluster recover");
        assertThat(kvctl.run("doctor").out()).contains("cluster recover");
        fail(ExitCode.UNSAFE, "cluster recover -q");
        assertThat(RecoveryDir.unfinished(dir).root()).doesNotExist();
        runHint(fail(ExitCode.CONFIG, "cluster up --detach"));
        assertThat(run("get city")).isEqualTo("Delhi");

        run("put city Agra");
        run("wait healthy");
        run("kill all");
        ClusterDir.deleteTree(dir.dataDir("n2"));
        Files.move(lost, dir.dataDir("n2"));
        assertThat(fail(ExitCode.CONFIG, "start n2")).contains("data from before cluster 'demo' was recovered");
        ClusterDir.deleteTree(dir.dataDir("n3"));
        assertThat(kvctl.run("cluster", "recover", "--yes").assertSuccess().err())
                .contains("n2 has data from before the last recovery");
        assertThat(run("get city")).isEqualTo("Agra");
        assertThat(dir.root().resolve("recovered-1/nodes/n1/data/promises")).exists();
    }

    @Test
    @Tag("soak")
    void clusterWithOtherMembersIsRecoveredFromTheBackupThatIsNewerThanItsSurvivor() throws Exception {
        startCluster("nodes: 2, groups: { g1: [n1, n2] }");
        for (String command :
                List.of("node add n3 --empty", "node add n4 --empty", "node remove n1 --yes", "wait migrated")) {
            run(command);
        }
        run("join g2 n2 n3 n4 --wait");
        run("leave g1 --wait");
        run("put city Delhi");
        kvctl.awaitCommittedEntriesApplied("demo", "n4");
        run("kill n4");
        run("put city Agra");
        Path backup = home.resolve("demo.backup");
        kvctl.run("backup", backup.toString()).assertSuccess();
        run("kill n2 n3");
        ClusterDir.deleteTree(dir.dataDir("n2"));
        ClusterDir.deleteTree(dir.dataDir("n3"));

        String err = kvctl.run("cluster", "recover", "demo", "--yes", "--backup", backup.toString())
                .assertSuccess()
                .err();

        assertThat(err).contains("a backup of 'demo'", "the newest copy is from n4");
        assertThat(run("get city")).isEqualTo("Agra");
        assertThat(StoredTopology.read(dir).nodes()).extracting("name").containsExactly("n2", "n3", "n4");
        assertThat(run("query")).contains("g2").doesNotContain("g1");
        run("cluster down");
        kvctl.startCluster("-f", home.resolve("demo.yaml").toString()).assertSuccess();
        assertThat(run("get city")).isEqualTo("Agra");
    }

    @Test
    @Tag("soak")
    void corruptCopyIsSkippedButDataOfANewerReleaseIsNot() throws Exception {
        startCluster("nodes: 2, groups: { g1: [n1, n2] }");
        String value = "0123456789".repeat(50_000);
        for (int i = 0; i < 8; i++) {
            kvctl.run("put", "key" + i, value).assertSuccess();
        }
        kvctl.awaitCommittedEntriesApplied("demo", "n1");
        kvctl.awaitCommittedEntriesApplied("demo", "n2");
        run("cluster down");
        Path tables = dir.dataDir("n1").resolve("env/00000000000.xd");
        byte[] bytes = Files.readAllBytes(tables);
        bytes[bytes.length / 3] ^= 1;
        Files.write(tables, bytes);

        setDataVersion("n2", Hello.VERSION + 1);
        assertThat(fail(ExitCode.CONFIG, "cluster recover --yes --force")).contains("with the newer release");
        setDataVersion("n2", Hello.VERSION);

        assertThat(kvctl.run("cluster", "recover", "--yes", "--force")
                        .assertSuccess()
                        .err())
                .contains("The data of n1 is damaged", "Found 8 keys, with every acknowledged write.");
        assertThat(run("export --no-header").lines()).hasSize(8).allMatch(line -> line.endsWith(value));
    }

    @ParameterizedTest
    @ValueSource(strings = {"placement: balanced", "placement: ring, storage: memory"})
    @Tag("soak")
    void weightsMovesAndRequestIdsAreKept(String settings) throws Exception {
        startCluster("nodes: 1, groups: 1, " + settings);
        run("join g2 n1 --weight 3 --wait");
        run("leave g1 --wait");
        run("join g3 n1 --weight 2 --wait");
        run("move 0 g3 --wait");
        run("move 1 g2 --wait");
        String append = "append paid x --request-id 19a2b3c4d5e-7c1e9a0b12345678-1";
        run(append);
        List<String> before = describePlacement();

        run("cluster recover --yes --force");

        assertThat(describePlacement()).isEqualTo(before).containsExactly("g2 3 [1]", "g3 2 [0]");
        run(append);
        assertThat(run("get paid")).isEqualTo("x");
    }

    private List<String> describePlacement() {
        try (KvClient client = LocalNodeVerifier.clientBuilder(dir).build()) {
            Configuration latest =
                    client.await(client.admin().configurationAsync(0)).configuration();
            return latest.groups().stream()
                    .map(group -> group.name() + " " + group.weight() + " "
                            + ShardRanges.formatRanges(latest.shardGroups(), group.groupId()))
                    .toList();
        }
    }

    @Test
    void failureAfterTheStopStartsTheOldNodesAgain() throws Exception {
        startCluster("nodes: 1");
        run("put city Delhi");

        assertThat(fail(ExitCode.UNREACHABLE, "cluster recover --yes --force --wait 1ms"))
                .contains("could not be built", "has started them again");

        assertThat(RecoveryDir.unfinished(dir).backupFile()).doesNotExist();
        assertThat(run("get city -o json")).contains("\"version\":1,");
    }

    @Test
    @Tag("soak")
    void takenPortOfAStoppedNodeIsFoundBeforeAnyNodeIsStopped() throws Exception {
        startCluster("nodes: 2, controller: [n1], groups: { g1: [n1], g2: [n2] }");
        run("kill n2");
        ClusterDir.deleteTree(dir.dataDir("n2"));
        NodeRun survivor = dir.run("n1").orElseThrow();

        try (ServerSocket taken =
                new ServerSocket(dir.endpoints().node("n2").port(), 1, InetAddress.getLoopbackAddress())) {
            assertThat(fail(ExitCode.CONFIG, "cluster recover --yes --partial"))
                    .contains("Port " + taken.getLocalPort());
        }

        assertThat(survivor.now()).isEqualTo(NodeRun.State.RUNNING);
    }

    @Test
    @Tag("soak")
    void mountPointIsRefusedBeforeAnythingIsChanged() throws Exception {
        String unshare = "unshare --map-root-user --mount ";
        assumeThat(runShell(unshare + "mount --bind . .")).endsWith("exit 0");
        startCluster("nodes: 1");
        run("put city Delhi");
        run("cluster down");

        assertThat(runShell(unshare
                        + "sh -c 'mount --bind $1 $1 && $0 cluster recover --yes --force' \"$0\" clusters/demo/nodes"))
                .contains("is a mount point")
                .endsWith("exit " + ExitCode.CONFIG.code());

        run("cluster up --detach");
        assertThat(run("get city -o json")).contains("\"version\":1,");
    }

    @Test
    @Tag("soak")
    void stepsForADeployedClusterLeaveOutLostMachinesAndKeepThePlacement() throws Exception {
        startCluster("nodes: 2, controller: [n1], groups: { g1: [n1, n2] }");
        run("join g2 n1 --weight 3 --wait");
        run("move 0 g1 --wait");
        run("move 1 g2 --wait");
        run("put city Delhi");
        List<String> before = describePlacement();
        kvctl.awaitCommittedEntriesApplied("demo", "n1");
        run("kill n2");
        String remote = "KVCTL_HOME=operator \"$0\" -c 127.0.0.1:" + kvctl.basePort()
                + " --token-file clusters/demo/tokens/admin.token ";

        assertThat(runShell(remote + "cluster recover --force"))
                .contains("--without n2", "-f demo-recovered-1.kv")
                .endsWith("exit " + ExitCode.EXPECTATION.code());

        run("cluster down --purge --yes");
        startCluster("nodes: 1, groups: 2");
        kvctl.run("-f", home.resolve("demo-recovered-1.kv").toString()).assertSuccess();
        kvctl.run(
                        "restore",
                        "--partial",
                        home.resolve("demo-recovered-1.backup").toString())
                .assertSuccess();
        assertThat(describePlacement()).isEqualTo(before);
        assertThat(run("get city")).isEqualTo("Delhi");
    }

    /** Runs a shell command in the state directory, with kvctl as $0, and returns its output and its exit code. */
    private String runShell(String command) throws Exception {
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", command, BuildArtifacts.COMMAND.toString())
                .directory(home.toFile())
                .redirectErrorStream(true);
        kvctl.configureEnvironment(builder.environment());
        Process process = builder.start();
        return new String(process.getInputStream().readAllBytes(), UTF_8) + "exit " + process.waitFor();
    }

    private void setDataVersion(String node, int version) {
        StorageIdentity identity =
                new StorageIdentity("demo", node, dir.endpoints().node(node).id());
        try (Storage storage = Storage.open(dir.dataDir(node), identity, StorageConfig.DEFAULT)) {
            storage.nodeMetadata()
                    .put("data-version", ByteBuffer.allocate(4).putInt(version).array());
        }
    }

    /** A real kill rarely falls between the two renames, so the test takes a finished recovery back to that state. */
    @Test
    void exchangeOfDirectoriesIsFinishedByTheNextCommand() throws Exception {
        startCluster("nodes: 1");
        run("put city Delhi");
        run("cluster recover --yes --force");
        run("cluster down");
        RecoveryDir committed = RecoveryDir.committed(dir);
        Files.move(dir.root().resolve("recovered-1"), committed.root());
        StoredTopology.write(committed.newCluster(), StoredTopology.read(dir));
        Files.move(RecoveryDir.lifetimeFile(dir), RecoveryDir.lifetimeFile(committed.newCluster()));
        Files.move(dir.root().resolve("nodes"), committed.newCluster().root().resolve("nodes"));

        assertThat(fail(ExitCode.CONFLICT, "cluster up --detach")).contains("kvctl -c demo cluster recover");
        run("cluster recover");

        assertThat(run("get city")).isEqualTo("Delhi");
        assertThat(dir.root().resolve("recovered-1/nodes/n1/data/promises")).exists();
    }

    @Test
    void clusterWithoutAnyDiskIsRecoveredFromABackupWithItsRequestIds() throws Exception {
        startCluster("nodes: 1");
        String append = "append paid x --request-id 19a2b3c4d5e-7c1e9a0b12345678-1";
        run(append);
        Path backup = home.resolve("nightly.backup");
        kvctl.run("backup", backup.toString()).assertSuccess();
        byte[] lastGood = Files.readAllBytes(backup);
        run("cluster down");
        ClusterDir.deleteTree(dir.root().resolve("nodes"));

        kvctl.run("cluster", "recover", "--yes", "--backup", backup.toString()).assertSuccess();

        run(append);
        assertThat(run("get paid")).isEqualTo("x");
        kvctl.run("backup", backup.toString()).assertSuccess();
        kvctl.run("backup", backup.toString()).assertSuccess();
        assertThat(home.resolve("nightly-1.backup")).hasBinaryContent(lastGood);
        assertThat(home.resolve("nightly-2.backup")).doesNotExist();
    }

    @Test
    @Tag("soak")
    void backupOfAnEarlierNamesakeDoesNotReplaceSurvivingShards() throws Exception {
        startCluster("nodes: 1");
        run("put city Agra");
        run("put city Pune");
        String backup = home.resolve("earlier.backup").toString();
        kvctl.run("backup", backup).assertSuccess();
        run("cluster down --purge --yes");
        startCluster("nodes: 3, groups: 1");
        run("put city Delhi");
        assertThat(kvctl.run("cluster", "recover", "--backup", backup)
                        .assertExitCode(ExitCode.CONFLICT.code())
                        .err())
                .contains("--missing");
        kvctl.awaitCommittedEntriesApplied("demo", "n1");
        run("kill n2 n3");
        ClusterDir.deleteTree(dir.dataDir("n2").getParent());
        ClusterDir.deleteTree(dir.dataDir("n3").getParent());
        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() -> assertThat(kvctl.run("status").err())
                        .contains("kvctl cluster recover")
                        .doesNotContain("kvctl start"));

        kvctl.run("cluster", "recover", "--yes", "--backup", backup).assertSuccess();

        assertThat(run("get city")).isEqualTo("Delhi");
    }

    @Test
    @Tag("soak")
    void interruptedRecoveryOfMemoryIsFinishedUnlessTheClusterHasLostDataAgain() throws Exception {
        startCluster("nodes: 3, groups: 1, storage: memory");
        run("put city Delhi");
        kvctl.awaitCommittedEntriesApplied("demo", "n1");
        assertThat(kvctl.run("kill", "n2", "n3").assertSuccess().err()).contains("kvctl cluster recover");
        runHint(fail(ExitCode.NO_QUORUM, "get city --timeout 2s"));

        run("delete city");
        Files.move(dir.root().resolve("recovered-1"), RecoveryDir.committed(dir).root());
        run("kill n3");
        run("cluster recover");
        assertThat(run("get city")).isEqualTo("Delhi");

        run("put city Agra");
        kvctl.awaitCommittedEntriesApplied("demo", "n1");
        Files.move(dir.root().resolve("recovered-1"), RecoveryDir.committed(dir).root());
        run("kill n2 n3");
        await().atMost(Duration.ofMinutes(1))
                .until(() -> kvctl.run("status").err().contains("cluster recover"));
        run("cluster recover --yes");
        assertThat(run("get city")).isEqualTo("Agra");
    }

    @Test
    void copyOfAPipedBackupIsReadableOnlyByItsOwner() throws Exception {
        Path temp = Files.createDirectory(home.resolve("tmp"));
        ProcessBuilder builder = new ProcessBuilder(BuildArtifacts.COMMAND.toString(), "restore", "--check", "-");
        kvctl.configureEnvironment(builder.environment());
        builder.environment().put("JAVA_TOOL_OPTIONS", "\"-Djava.io.tmpdir=" + temp + "\"");
        Process restore = builder.start();
        try (OutputStream in = restore.getOutputStream()) {
            in.write("kvctl backup\n".getBytes(UTF_8));
            in.flush();
            await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> {
                try (Stream<Path> files = Files.list(temp)) {
                    assertThat(files.filter(file -> file.toFile().length() > 0))
                            .singleElement()
                            .satisfies(file -> assertThat(Files.getPosixFilePermissions(file))
                                    .isEqualTo(PosixFilePermissions.fromString("rw-------")));
                }
            });
        }
        assertThat(restore.waitFor()).isEqualTo(ExitCode.CONFIG.code());
        assertThat(temp).isEmptyDirectory();
    }
}
