package kvctl.e2e.compatibility;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import kvctl.cli.BuildArtifacts;
import kvctl.cli.JsonOutputRecorder;
import kvctl.cli.SimulatedShell;
import kvctl.e2e.KvctlRunner;
import kvctl.ops.syntax.Tokenizer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that the commands that need real processes keep the fields of their {@code -o json} output. */
final class ReleasedJsonIT {
    /**
     * The command that starts the cluster. It restricts the JIT to C1, because the nodes exit before C2 would pay off.
     */
    private static final String CLUSTER_UP_COMMAND =
            "cluster up -f DIR/topology.yaml --detach --wait 120s --jvm-arg=-XX:TieredStopAtLevel=1";

    @TempDir
    Path directory;

    private KvctlRunner kvctl;

    @BeforeEach
    void createHome() throws IOException {
        kvctl = new KvctlRunner(directory.resolve("home"));
    }

    @AfterEach
    void stopClusters() throws Exception {
        kvctl.cleanUp();
    }

    private JsonOutputRecorder newJsonOutputRecorder(String fileName) throws IOException {
        return new JsonOutputRecorder(fileName, directory, line -> {
            KvctlRunner.CommandResult result =
                    kvctl.run(Tokenizer.tokenize(line).args());
            return new SimulatedShell.CommandResult(line, result.code(), result.out(), result.err());
        });
    }

    private void writeTopology(String settings) throws IOException {
        Files.writeString(
                directory.resolve("topology.yaml"), "cluster: demo\nbase_port: " + kvctl.basePort() + "\n" + settings);
    }

    @Test
    void commandsOnRealNodesKeepTheirJsonFields() throws Exception {
        JsonOutputRecorder output = newJsonOutputRecorder("released-json-processes.txt");
        recordSingleNodeClusterOutput(output);
        recordThreeNodeClusterOutput(output);
        // Reuse the output of 'setup', which the test fixture has already run and which takes too long to repeat.
        output.addJsonFields(
                "setup",
                Files.readAllLines(BuildArtifacts.cdsCacheDir().resolve("setup.out")).stream()
                        .filter(line -> line.startsWith("{"))
                        .findFirst()
                        .orElseThrow());
        output.assertNoReleasedFieldRemoved();
    }

    /**
     * Records the JSON output of commands on a cluster with TLS, a zone and a ring, which add fields to {@code status} and
     * {@code query}. The cluster has one node to keep restarts cheap.
     */
    private void recordSingleNodeClusterOutput(JsonOutputRecorder output) throws Exception {
        String topology = "nodes: { n1: { zone: a } }\ngroups: { g1: [n1] }\nplacement: ring\nshards: 16\n";
        writeTopology(topology);
        output.recordJson("topology export --format compose -f DIR/topology.yaml --out DIR/compose");
        output.recordJson("cluster certs -f DIR/topology.yaml");
        writeTopology(topology + "tls: certs\ntokens: certs\n");
        output.recordJson("cluster up -f DIR/topology.yaml --dry-run", CLUSTER_UP_COMMAND);
        output.recordJson("status", "query", "cluster status", "cluster list", "cluster logs");
        output.recordJson("cluster clean --dry-run");
        output.recordCsvColumns("cluster clean --dry-run");
        output.recordJsonIgnoringExitCode("doctor");
        output.recordJson("checkpoint save first", "checkpoint list", "pause n1", "resume n1", "stop n1");
        output.recordJson("checkpoint restore first --yes --wait 120s", "restart n1 --wait 120s");
        output.recordJson("cluster restart --at-once --wait 120s", "kill n1", "start n1 --wait 120s");
        output.recordJson("cluster down --purge --yes");
    }

    private void recordThreeNodeClusterOutput(JsonOutputRecorder output) throws Exception {
        writeTopology("nodes: { n1: {}, n2: {}, n3: {} }\ngroups: { g1: [n1, n2, n3] }\n");
        output.runWithoutRecording(CLUSTER_UP_COMMAND, "wait healthy");
        output.recordJson(
                "explain put note a", "explain append note b", "explain get note", "log g1 --contents", "timeline");
        output.recordJson("backup DIR/backup", "restore --missing DIR/backup", "cluster verify");
        output.recordJson("restore --check DIR/backup", "backup DIR/partial --partial", "snapshot g1");
        output.recordCsvColumns("cluster verify");
        output.recordJson("slow 2", "mend --wait 120s");
        recordCheckCommandOutput(output);
        recordUiCommandOutput(output);
        writeTopology("nodes: { n1: {}, n2: {}, n3: {}, n4: {} }\ngroups: { g1: [n1, n2, n3] }\n");
        output.recordJson("cluster up -f DIR/topology.yaml --apply --dry-run");
        output.runWithoutRecording("wait healthy");
        output.recordJson("cluster repair n3");
        output.runWithoutRecording("wait healthy");
        output.recordJson("node replace n3 --wait 120s", "node add n4 --empty --wait 120s", "node remove n4 --yes");
    }

    private void recordCheckCommandOutput(JsonOutputRecorder output) throws Exception {
        output.recordJsonIgnoringExitCode("check run --for 200ms --min-ops 1 --seed 1");
        KvctlRunner.CommandResult stopped =
                kvctl.run("-o", "json", "-e", "check start --min-ops 1 --seed 1", "-e", "check stop");
        output.addJsonFields("check stop", stopped.out());
        output.recordJsonIgnoringExitCode("verify BasicAgree --seed 1 --patience 20");
        output.recordJsonIgnoringExitCode("demo stale");
    }

    private void recordUiCommandOutput(JsonOutputRecorder output) throws Exception {
        KvctlRunner.RunningCommand ui = kvctl.startCommand("ui", "--share", "127.0.0.1", "-o", "json");
        try {
            output.addJsonFields(
                    "ui --share 127.0.0.1",
                    await().atMost(Duration.ofSeconds(120))
                            .until(() -> Files.readString(ui.out()), out -> out.endsWith("\n")));
        } finally {
            ui.process().destroyForcibly().waitFor();
        }
    }

    @Test
    void commandsOnExternalProgramKeepTheirJsonFields() throws Exception {
        JsonOutputRecorder output = newJsonOutputRecorder("released-json-programs.txt");
        kvctl.startCluster("--program", pythonCommand("clumsy.py"), "--nodes", "1");
        output.recordJsonIgnoringExitCode("check echo");
        output.recordJson("status", "timeline --messages");
        output.recordCsvColumns("status");
        output.runWithoutRecording("cluster down --purge --yes");

        kvctl.startCluster(
                "--program",
                pythonCommand("http_store.py") + " {name} {port} {peers}",
                "--speaks",
                "http",
                "--nodes",
                "2");
        output.runWithoutRecording("put 1 2"); // Network faults are refused until the nodes have used their link.
        output.recordJson("throttle n1-n2 1MiB/s");
        output.recordJsonIgnoringExitCode(
                "verify Startup --seed 1 --program 'python3 -B ../examples/programs/raft.py {data}'");
        output.assertNoReleasedFieldRemoved();
    }

    private static String pythonCommand(String script) {
        return "python3 '" + Path.of("src/test/resources/kvctl/e2e", script).toAbsolutePath() + "'";
    }
}
