package kvctl.e2e;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import kvctl.cli.JsonOutputRecorder;
import kvctl.cli.Shipped;
import kvctl.cli.SimulatedShell;
import kvctl.cli.core.syntax.Tokenizer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that the commands that need real processes keep the fields of their {@code -o json} output. */
@Tag("long")
final class ReleasedJsonIT {
    /**
     * The command that starts the cluster. It restricts the JIT to C1, because nodes with TLS would use both compilers,
     * which doubles their startup cost.
     */
    private static final String UP =
            "cluster up -f DIR/topology.yaml --detach --wait 120s --jvm-arg=-XX:TieredStopAtLevel=1";

    @TempDir
    Path directory;

    private Kvctl kvctl;

    @BeforeEach
    void createHome() throws IOException {
        kvctl = new Kvctl(directory.resolve("home"));
    }

    @AfterEach
    void stopClusters() throws Exception {
        kvctl.cleanUp();
    }

    private JsonOutputRecorder recorder(String fileName) throws IOException {
        return new JsonOutputRecorder(fileName, directory, line -> {
            Kvctl.Ran ran = kvctl.run(Tokenizer.split(line).words());
            return new SimulatedShell.Ran(line, ran.code(), ran.out(), ran.err());
        });
    }

    private void writeTopology(String settings) throws IOException {
        Files.writeString(
                directory.resolve("topology.yaml"), "cluster: demo\nbase_port: " + kvctl.basePort() + "\n" + settings);
    }

    @Test
    void commandsOnRealNodesKeepTheirFields() throws Exception {
        JsonOutputRecorder output = recorder("released-json-processes.txt");
        recordSingleNodeCluster(output);
        recordThreeNodeCluster(output);
        // Reuse the output of 'setup', which the test fixture has already run and which takes too long to repeat.
        output.addJson(
                "setup",
                Files.readAllLines(Shipped.cache().resolve("setup.out")).stream()
                        .filter(line -> line.startsWith("{"))
                        .findFirst()
                        .orElseThrow());
        output.verify();
    }

    /** Uses TLS, which adds fields to {@code status}. One node keeps the restarts cheap. */
    private void recordSingleNodeCluster(JsonOutputRecorder output) throws Exception {
        String topology = "nodes: { n1: {} }\ngroups: { g1: [n1] }\n";
        writeTopology(topology);
        output.json("topology export --format compose -f DIR/topology.yaml --out DIR/compose");
        output.json("cluster certs -f DIR/topology.yaml");
        writeTopology(topology + "tls: certs\ntokens: certs\n");
        output.json("cluster up -f DIR/topology.yaml --dry-run", UP);
        output.json("status", "cluster status", "cluster list", "cluster logs");
        output.json("cluster clean --dry-run");
        output.columns("cluster clean --dry-run");
        output.verdict("doctor");
        output.json("checkpoint save first", "checkpoint list", "pause n1", "resume n1", "stop n1");
        output.json("checkpoint restore first --yes --wait 120s", "restart n1 --wait 120s");
        output.json("cluster restart --at-once --wait 120s", "kill n1", "start n1 --wait 120s");
        output.json("cluster down --purge --yes");
    }

    private void recordThreeNodeCluster(JsonOutputRecorder output) throws Exception {
        writeTopology("nodes: { n1: {}, n2: {}, n3: {} }\ngroups: { g1: [n1, n2, n3] }\n");
        output.prepare(UP, "wait healthy");
        output.json("explain put note a", "explain append note b", "explain get note", "log g1 --contents", "timeline");
        output.json("backup DIR/backup", "restore --missing DIR/backup", "cluster verify");
        output.columns("cluster verify");
        output.json("slow 2", "mend --wait 120s");
        recordChecks(output);
        recordUi(output);
        writeTopology("nodes: { n1: {}, n2: {}, n3: {}, n4: {} }\ngroups: { g1: [n1, n2, n3] }\n");
        output.json("cluster up -f DIR/topology.yaml --apply --dry-run");
        output.prepare("wait healthy");
        output.json("cluster repair n3");
        output.prepare("wait healthy");
        output.json("node replace n3 --wait 120s", "node add n4 --empty --wait 120s", "node remove n4 --yes");
    }

    private void recordChecks(JsonOutputRecorder output) throws Exception {
        output.verdict("check run --for 200ms --min-ops 1 --seed 1");
        Kvctl.Ran stopped = kvctl.run("-o", "json", "-e", "check start --min-ops 1 --seed 1", "-e", "check stop");
        output.addJson("check stop", stopped.out());
        output.verdict("verify BasicAgree --seed 1 --patience 20");
        output.verdict("demo stale");
    }

    private void recordUi(JsonOutputRecorder output) throws Exception {
        Kvctl.Running ui = kvctl.start("ui", "--share", "127.0.0.1", "-o", "json");
        try {
            output.addJson(
                    "ui --share 127.0.0.1",
                    await().atMost(Duration.ofSeconds(120))
                            .until(() -> Files.readString(ui.out()), out -> out.endsWith("\n")));
        } finally {
            ui.process().destroyForcibly().waitFor();
        }
    }

    @Test
    void commandsOnAProgramKeepTheirFields() throws Exception {
        JsonOutputRecorder output = recorder("released-json-programs.txt");
        kvctl.up("--program", python("clumsy.py"), "--nodes", "1");
        output.verdict("check echo");
        output.json("status", "timeline --messages");
        output.columns("status");
        output.prepare("cluster down --purge --yes");

        kvctl.up("--program", python("http_store.py") + " {name} {port} {peers}", "--speaks", "http", "--nodes", "2");
        output.json("throttle n1-n2 1MiB/s");
        output.verify();
    }

    private static String python(String script) {
        return "python3 '" + Path.of("src/test/resources/kvctl/e2e", script).toAbsolutePath() + "'";
    }
}
