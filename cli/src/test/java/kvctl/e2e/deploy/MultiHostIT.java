package kvctl.e2e.deploy;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.VirtualHosts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs three nodes on three {@link VirtualHosts} and takes their links down, to check that the guarantees tested on the
 * loopback interface also hold on a real network.
 */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("soak")
final class MultiHostIT {
    private static final List<String> NODES = List.of("n1", "n2", "n3");

    @TempDir
    Path temp;

    private VirtualHosts hosts;
    private KvctlRunner baseRunner;

    /**
     * Runs kvctl commands in the network namespace of the virtual switch, from which all virtual hosts are reachable.
     */
    private KvctlRunner kvctl;

    private Path topology;
    private List<String> securityArgs = List.of("--insecure");
    private final Map<String, KvctlRunner.RunningCommand> running = new HashMap<>();

    @BeforeEach
    void createVirtualHosts() throws Exception {
        VirtualHosts.assumeAvailable();
        hosts = new VirtualHosts(temp.resolve("etc"), NODES.size());
        baseRunner = new KvctlRunner(temp.resolve("home"));
        topology = Files.writeString(temp.resolve("topology.yaml"), """
                cluster: hosts
                nodes:
                  n1: { host: db1, port: 7101 }
                  n2: { host: db2, port: 7101 }
                  n3: { host: db3, port: 7101 }
                groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
                """);
        kvctl = baseRunner.withHomeAndEnvironment(
                "switch", hosts.commandPrefix(0), Map.of("KVCTL_CLUSTER", "db1:7101,db2:7101,db3:7101"));
    }

    @AfterEach
    void tearDown() throws Exception {
        for (KvctlRunner.RunningCommand node : running.values()) {
            node.process().destroyForcibly().waitFor();
        }
        if (hosts != null) {
            hosts.close();
        }
    }

    private void startNode(String node) throws IOException {
        List<String> args = new ArrayList<>(List.of("node", "run", "--topology", topology.toString(), "--node", node));
        args.addAll(List.of("--data", temp.resolve(node).toString(), "--listen", "0.0.0.0"));
        args.addAll(securityArgs);
        running.put(
                node,
                baseRunner
                        .withHomeAndEnvironment("host-" + node, hosts.commandPrefix(hostNumber(node)), Map.of())
                        .startCommand(args.toArray(String[]::new)));
    }

    private static int hostNumber(String node) {
        return NODES.indexOf(node) + 1;
    }

    private void startAllNodes() throws Exception {
        for (String node : NODES) {
            startNode(node);
        }
        kvctl.run("wait", "healthy", "--timeout", "90s").assertSuccess();
    }

    /** Kills, restarts, starts, pauses or resumes a node. Implements {@link TourScriptRunner.NodeController}. */
    private void runNodeLifecycleAction(String action, String node) throws IOException, InterruptedException {
        Process process = running.get(node).process();
        switch (action) {
            case "kill" -> process.destroyForcibly().waitFor();
            case "restart" -> {
                process.destroy();
                assertThat(process.waitFor()).isZero();
                startNode(node);
            }
            case "start" -> {
                if (!process.isAlive()) {
                    startNode(node);
                }
            }
            default -> {
                String signal = action.equals("pause") ? "-STOP" : "-CONT";
                new ProcessBuilder("kill", signal, Long.toString(process.pid()))
                        .start()
                        .waitFor();
            }
        }
    }

    @Test
    void disconnectedLeaderIsReplacedAndStopsServing() throws Exception {
        startAllNodes();
        kvctl.run("put", "k", "before").assertSuccess();
        String leader = TourScriptRunner.awaitLeaderOfKey(kvctl, "k");
        hosts.disconnect(hostNumber(leader));
        kvctl.run("put", "k", "after").assertSuccess();
        KvctlRunner isolated = baseRunner.withHomeAndEnvironment(
                "alone", hosts.commandPrefix(hostNumber(leader)), Map.of("KVCTL_CLUSTER", "localhost:7101"));
        assertThat(isolated.run("get", "k", "--from", leader, "--timeout", "1s").code())
                .isNotZero();
        hosts.reconnect(hostNumber(leader));
        kvctl.run("wait", "healthy").assertSuccess();
        assertThat(kvctl.run("get", "k", "--from", leader).assertSuccess().out())
                .isEqualTo("after");
    }

    /** Enables TLS and token authentication, as a deployment on several machines would. */
    private void enableTlsAndTokens() throws Exception {
        kvctl.run("cluster", "certs", "-f", topology.toString()).assertSuccess();
        String certs = temp.resolve("certs").toString();
        securityArgs = List.of("--tls", certs, "--tokens", certs);
        kvctl = baseRunner.withHomeAndEnvironment(
                "switch",
                hosts.commandPrefix(0),
                Map.ofEntries(
                        entry("KVCTL_CLUSTER", "db1:7101,db2:7101,db3:7101"),
                        entry("KVCTL_TLS", certs),
                        entry("KVCTL_TOKENS", certs),
                        entry("KVCTL_TIMEOUT", "90s")));
    }

    @Test
    void clusterRunsTourScriptAndSurvivesLinkFailuresAndAddressChange() throws Exception {
        enableTlsAndTokens();
        startAllNodes();
        TourScriptRunner.run(kvctl, temp, NODES, this::runNodeLifecycleAction);

        KvctlRunner.RunningCommand check =
                kvctl.startCommand("check", "run", "--for", "60s", "--seed", "1", "--timeout", "10s");
        for (String node : List.of("n3", TourScriptRunner.awaitLeaderOfKey(kvctl, "k"))) {
            kvctl.run("sleep", "5s").assertSuccess();
            hosts.disconnect(hostNumber(node));
            kvctl.run("sleep", "12s").assertSuccess();
            hosts.reconnect(hostNumber(node));
            kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();
        }
        assertThat(check.awaitExit().assertSuccess().out()).contains("\nok\t");

        runNodeLifecycleAction("kill", "n2");
        hosts.changeAddress(2);
        startNode("n2");
        kvctl.run("wait", "healthy", "--timeout", "30s").assertSuccess();
    }

    /**
     * Recovery must not depend on TCP retransmission, whose exponential backoff can wait as long again as the link was
     * down.
     */
    @Test
    void nodeRejoinsQuicklyAfterLongPartition() throws Exception {
        startAllNodes();
        hosts.disconnect(1);
        kvctl.run("sleep", "30s").assertSuccess();
        hosts.reconnect(1);
        kvctl.run("wait", "healthy", "--timeout", "8s").assertSuccess();
    }
}
