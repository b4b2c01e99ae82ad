package kvctl.e2e.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.FutureTask;
import kvctl.e2e.VirtualHosts;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Uses a cluster through HAProxy, with the manual's configuration and a short idle timeout. The nodes listen on the
 * loopback interface of another host, so the client can reach nothing but the balancer.
 */
@EnabledOnOs(OS.LINUX)
@Tag("soak")
final class LoadBalancerIT {
    @TempDir
    Path temp;

    private VirtualHosts hosts;
    private OperatorMachine server;
    private OperatorMachine client;

    @BeforeEach
    void createMachines() throws Exception {
        VirtualHosts.assumeAvailable();
        hosts = new VirtualHosts(temp.resolve("etc"), 1);
        server = new OperatorMachine(temp.resolve("server"), hosts.commandPrefix(1));
        client = new OperatorMachine(temp.resolve("client"), hosts.commandPrefix(0));
    }

    @AfterEach
    void destroyMachines() throws Exception {
        if (hosts != null) {
            server.run("kill $(cat haproxy.pid); kvctl cluster down --purge --yes; true");
            hosts.close();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void A13_statusIsRightAndTheHistoryIsLinearizableUnderKills(boolean usesTls) throws Exception {
        startCluster(usesTls);
        startBalancer(usesTls);
        // On a busy machine, a node can need longer for its first forwarded connection than status waits.
        await().atMost(Duration.ofMinutes(1)).until(() -> findNodesThatAreUp().size() == 3);

        for (int i = 0; i < 3; i++) {
            assertThat(findNodesThatAreUp()).containsExactly("n1", "n2", "n3");
        }
        server.run("kvctl kill n2");
        assertThat(findNodesThatAreUp()).containsExactly("n1", "n3");
        server.run("kvctl start n2");

        // On a busy machine, the shorter check can end before the first kill.
        assertThat(killLeadersDuringCheck("12s") > 0 || killLeadersDuringCheck("60s") > 0)
                .as("a leader was killed during a check")
                .isTrue();
        assertThat(Files.readString(server.resolve("haproxy.log")))
                .as("idle timeouts")
                .containsPattern(" [cs]D ");
    }

    /** Asserts that a check passes, and returns the number of kills that began while it ran. */
    private int killLeadersDuringCheck(String duration) throws Exception {
        FutureTask<String> check = new FutureTask<>(
                () -> client.run("kvctl check run --for " + duration + " --ops-per-s 200 --min-ops 100"));
        new Thread(check).start();
        await().atMost(Duration.ofMinutes(1))
                .until(() -> server.run("kvctl scan check:").contains("\ncheck:"));
        int kills = 0;
        // On a busy machine, endless kills would keep the check from finishing.
        while (kills < 4 && !check.isDone()) {
            server.run("kvctl -e 'kill leader' -e 'put a 1' -e 'mend' -e 'wait healthy'");
            kills++;
        }
        assertThat(check.get()).contains("\nok\t");
        return kills;
    }

    private void startCluster(boolean usesTls) throws Exception {
        String topology = "cluster: team\nnodes: 3\ngroups: 1\nnames: [db1]\n";
        Files.writeString(server.resolve("team.yaml"), topology);
        client.run("export KVCTL_CLUSTER=db1:7100");
        if (usesTls) {
            server.run("kvctl cluster certs -f team.yaml");
            Files.writeString(server.resolve("team.yaml"), topology + "tls: certs\ntokens: certs\n");
            client.run("export KVCTL_TLS=../server/certs KVCTL_TOKENS=../server/certs");
        }
        server.run("kvctl cluster up -f team.yaml --detach --wait 120s");
    }

    private void startBalancer(boolean usesTls) throws Exception {
        String manual = Files.readString(Path.of("docs/deployment.md"));
        int start = manual.indexOf("listen kvctl");
        String config = manual.substring(start, manual.indexOf("```", start))
                .replaceAll("db(\\d):7101", "127.0.0.1:710$1")
                .replace(" 10m", " 3s")
                .replace(" check-ssl ca-file /etc/haproxy/ca.pem", usesTls ? " check-ssl ca-file certs/ca.pem" : "");
        Files.writeString(
                server.resolve("haproxy.cfg"), config + "    option tcplog\n    log stdout format raw daemon\n");
        server.run(
                "PATH=$PATH:/usr/sbin; timeout 600 haproxy -n 100 -f haproxy.cfg >haproxy.log 2>&1 & echo $! >haproxy.pid");
        await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> client.run("kvctl put a 1"));
    }

    private List<String> findNodesThatAreUp() throws Exception {
        return client.run("kvctl status")
                .lines()
                .filter(line -> line.contains("\tup\t"))
                .map(line -> line.substring(0, line.indexOf('\t')))
                .toList();
    }
}
