package kvctl.e2e;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs three nodes on three {@link Hosts} and takes their links down, to check that the guarantees tested on the
 * loopback interface also hold on a real network.
 */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class HostsIT {
    private static final List<String> NODES = List.of("n1", "n2", "n3");

    @TempDir
    Path temp;

    private Hosts hosts;
    private Kvctl user;

    /** Runs commands in the namespace of the switch, from which all hosts are reachable. */
    private Kvctl kvctl;

    private Path topology;
    private List<String> guard = List.of("--insecure");
    private final Map<String, Kvctl.Running> running = new HashMap<>();

    @BeforeEach
    void plugIn() throws Exception {
        String missing = Hosts.missing();
        if (missing != null) {
            System.out.println("HostsIT is skipped, there can be no network namespaces here: " + missing);
        }
        assumeTrue(missing == null, "no network namespaces: " + missing);
        hosts = new Hosts(temp.resolve("etc"), NODES.size());
        user = new Kvctl(temp.resolve("home"));
        topology = Files.writeString(temp.resolve("topology.yaml"), """
                cluster: hosts
                nodes:
                  n1: { host: db1, port: 7101 }
                  n2: { host: db2, port: 7101 }
                  n3: { host: db3, port: 7101 }
                groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
                """);
        kvctl = user.inside("switch", hosts.on(0), Map.of("KVCTL_CLUSTER", "db1:7101,db2:7101,db3:7101"));
    }

    @AfterEach
    void leaveNothing() throws Exception {
        for (Kvctl.Running node : running.values()) {
            node.process().destroyForcibly().waitFor();
        }
        if (hosts != null) {
            hosts.close();
        }
    }

    private void start(String node) throws IOException {
        List<String> words = new ArrayList<>(List.of("node", "run", "--topology", topology.toString(), "--node", node));
        words.addAll(List.of("--data", temp.resolve(node).toString(), "--listen", "0.0.0.0"));
        words.addAll(guard);
        running.put(
                node,
                user.inside("host-" + node, hosts.on(host(node)), Map.of()).start(words.toArray(String[]::new)));
    }

    private static int host(String node) {
        return NODES.indexOf(node) + 1;
    }

    private void startAll() throws Exception {
        for (String node : NODES) {
            start(node);
        }
        kvctl.run("wait", "healthy", "--timeout", "90s").succeeds();
    }

    /** Kills, restarts, starts, pauses or resumes a node. Implements {@link Tour.Hands}. */
    private void act(String verb, String node) throws IOException, InterruptedException {
        Process process = running.get(node).process();
        switch (verb) {
            case "kill" -> process.destroyForcibly().waitFor();
            case "restart" -> {
                process.destroy();
                assertThat(process.waitFor()).isZero();
                start(node);
            }
            case "start" -> {
                if (!process.isAlive()) {
                    start(node);
                }
            }
            default -> {
                String signal = verb.equals("pause") ? "-STOP" : "-CONT";
                new ProcessBuilder("kill", signal, Long.toString(process.pid()))
                        .start()
                        .waitFor();
            }
        }
    }

    @Tag("long")
    @Test
    void aLeaderWhoseCableIsPulledIsFollowedByAnotherAndServesNothing() throws Exception {
        startAll();
        kvctl.run("put", "k", "before").succeeds();
        String leader = Tour.leader(kvctl, "k");
        hosts.unplug(host(leader));
        kvctl.run("put", "k", "after").succeeds();
        Kvctl alone = user.inside("alone", hosts.on(host(leader)), Map.of("KVCTL_CLUSTER", "localhost:7101"));
        assertThat(alone.run("get", "k", "--from", leader, "--timeout", "1s").code())
                .isNotZero();
        hosts.plug(host(leader));
        kvctl.run("wait", "healthy").succeeds();
        assertThat(kvctl.run("get", "k", "--from", leader).succeeds().out()).isEqualTo("after");
    }

    /** Enables TLS and token authentication, as a deployment on several machines would. */
    private void guard() throws Exception {
        kvctl.run("cluster", "certs", "-f", topology.toString()).succeeds();
        String certs = temp.resolve("certs").toString();
        guard = List.of("--tls", certs, "--tokens", certs);
        kvctl = user.inside(
                "switch",
                hosts.on(0),
                Map.ofEntries(
                        entry("KVCTL_CLUSTER", "db1:7101,db2:7101,db3:7101"),
                        entry("KVCTL_TLS", certs),
                        entry("KVCTL_TOKENS", certs),
                        entry("KVCTL_TIMEOUT", "30s")));
    }

    @Test
    @Tag("full")
    void theTourACheckUnderPulledCablesAndAMoveToAnotherAddress() throws Exception {
        guard();
        startAll();
        Tour.of(kvctl, temp, NODES, this::act);

        Kvctl.Running check = kvctl.start("check", "run", "--for", "60s", "--seed", "1", "--timeout", "10s");
        for (String node : List.of("n3", Tour.leader(kvctl, "k"))) {
            kvctl.run("sleep", "5s").succeeds();
            hosts.unplug(host(node));
            kvctl.run("sleep", "12s").succeeds();
            hosts.plug(host(node));
            kvctl.run("wait", "healthy", "--timeout", "60s").succeeds();
        }
        assertThat(check.end().succeeds().out()).contains("\nok\t");

        act("kill", "n2");
        hosts.move(2);
        start("n2");
        kvctl.run("wait", "healthy", "--timeout", "30s").succeeds();
    }

    /**
     * Recovery must not depend on TCP retransmission, whose exponential backoff can wait as long again as the link was
     * down.
     */
    @Test
    @Tag("full")
    void aNodeIsBackSoonAfterALongCut() throws Exception {
        startAll();
        hosts.unplug(1);
        kvctl.run("sleep", "30s").succeeds();
        hosts.plug(1);
        kvctl.run("wait", "healthy", "--timeout", "8s").succeeds();
    }
}
