package kvctl.e2e.deploy;

import static kvctl.e2e.deploy.OperatorMachine.fromManual;
import static kvctl.e2e.deploy.OperatorMachine.fromOutput;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.VirtualHosts;
import kvctl.node.NodeMain;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Deploys the files of {@code topology export} on {@link VirtualHosts}, and follows the procedures of the manual while
 * an application writes. Each command comes from the manual or from the output of an earlier command. With
 * {@code -Dkvctl.old=FILE}, the nodes start with that executable, so that the upgrade is between two releases.
 */
@EnabledOnOs(OS.LINUX)
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@Tag("soak")
final class DeploymentIT {
    private static final String DEPLOYMENT = "deployment.md";
    private static final String CONNECT =
            "export KVCTL_CLUSTER=db1:7101,db2:7101,db3:7101 KVCTL_TLS=certs KVCTL_TOKENS=certs";
    private static final String CLIENT_SERVICE = "team-client.shop";
    private static final int HOST_COUNT = 4;

    @TempDir
    Path temp;

    private VirtualHosts hosts;
    private OperatorMachine operator;

    /** The machine of each node that is a member of the cluster. */
    private final Map<String, SystemdHost> members = new LinkedHashMap<>();

    private final Map<Integer, SystemdHost> machines = new LinkedHashMap<>();

    @BeforeEach
    void createMachines() throws Exception {
        VirtualHosts.assumeAvailable();
        hosts = new VirtualHosts(temp.resolve("etc"), HOST_COUNT);
        operator = new OperatorMachine(temp.resolve("operator"), hosts.commandPrefix(0));
        for (int host = 1; host <= HOST_COUNT; host++) {
            machines.put(host, new SystemdHost(temp.resolve("db" + host), hosts.commandPrefix(host)));
        }
        Files.writeString(operator.resolve("team.yaml"), "cluster: team\nnodes: 3\n");
    }

    @AfterEach
    void destroyMachines() throws Exception {
        for (SystemdHost machine : machines.values()) {
            machine.destroy();
        }
        if (hosts != null) {
            operator.close();
            hosts.close();
        }
    }

    @Test
    void proceduresOfTheManualLoseNoWriteAndFailNoRequest() throws Exception {
        deploy();
        operator.startLoad("db1:7101,db2:7101,db3:7101", "certs", "load");
        upgrade();
        raiseHeap();
        addMachine();
        changeAddresses();
        removeMachine();
        replaceMachine();
        operator.awaitWrite();
        int appends = operator.stopLoad();
        operator.run("kvctl cluster verify");
        recoverFromLossOfMostMachines();
        assertThat(operator.run("kvctl get load").strip())
                .isEqualTo(
                        IntStream.rangeClosed(1, appends).mapToObj(i -> i + ";").collect(Collectors.joining()));
    }

    private void deploy() throws Exception {
        String steps = operator.run(
                fromManual(
                        DEPLOYMENT,
                        "kvctl topology export -f team.yaml --format systemd --hosts n1=db1:7101,n2=db2:7101,n3=db3:7101 --out ."));
        operator.run(fromOutput(steps, "cluster certs"));
        Path executable = Files.createDirectory(temp.resolve("release")).resolve("kvctl");
        Path firstRelease = Path.of(System.getProperty("kvctl.old", BuildArtifacts.COMMAND.toString()));
        Files.copy(firstRelease, executable, StandardCopyOption.COPY_ATTRIBUTES);
        for (int host = 1; host <= 3; host++) {
            members.put("n" + host, machines.get(host));
            installAndStart("n" + host, ".", steps.replace("kvctl@n1", "kvctl@n" + host), executable);
        }
        operator.run(fromManual(DEPLOYMENT, CONNECT));
        awaitAllStarted();
    }

    /** Copies the files that a node needs from the operator's directory, and runs the printed systemctl commands. */
    private void installAndStart(String node, String directory, String steps, Path executable) throws Exception {
        SystemdHost machine = members.get(node);
        machine.install(executable, "/usr/local/bin");
        machine.install(operator.resolve(directory + "/kvctl@.service"), "/etc/kvctl");
        copyConfiguration(node, directory);
        machine.run(fromOutput(steps, "systemctl link"));
        machine.run(fromOutput(steps, "systemctl enable"));
    }

    private void copyConfiguration(String node, String directory) throws IOException {
        members.get(node).install(operator.resolve(directory + "/topology.yaml"), "/etc/kvctl");
        for (String file : List.of("ca.pem", node + ".pem", node + "-key.pem", "admin.token", "data.token")) {
            members.get(node).install(operator.resolve(directory + "/certs/" + file), "/etc/kvctl/certs");
        }
    }

    private void awaitAllStarted() throws Exception {
        for (SystemdHost machine : members.values()) {
            machine.awaitStarted();
        }
        operator.run("kvctl wait healthy");
    }

    private void restartOneAtATime() throws Exception {
        for (String node : members.keySet()) {
            copyConfiguration(node, ".");
            members.get(node)
                    .run(fromManual(DEPLOYMENT, "systemctl restart kvctl@n1").replace("n1", node));
            members.get(node).awaitStarted();
            operator.run(fromManual(DEPLOYMENT, "kvctl wait healthy"));
        }
        operator.awaitWrite();
    }

    private void editTopology(UnaryOperator<String> edit) throws IOException {
        String before = Files.readString(operator.resolve("topology.yaml"));
        assertThat(edit.apply(before)).isNotEqualTo(before);
        Files.writeString(operator.resolve("topology.yaml"), edit.apply(before));
    }

    /** The restarts also complete the first step of a rotation of the tokens and of the certificate authority. */
    private void upgrade() throws Exception {
        operator.run(fromManual("upgrading.md", "kvctl backup before-upgrade.backup"));
        for (SystemdHost machine : members.values()) {
            machine.install(BuildArtifacts.COMMAND, "/usr/local/bin");
        }
        operator.run("kvctl cluster certs -f topology.yaml --new-tokens add --new-authority add");
        restartOneAtATime();
        assertThat(operator.run("kvctl doctor")).doesNotContain("warning");
    }

    private void raiseHeap() throws Exception {
        editTopology(text -> text.replace("heap: 256MiB", "heap: 320MiB"));
        restartOneAtATime();
        for (SystemdHost machine : members.values()) {
            assertThat(machine.commandLine()).contains("-Xmx" + (320 << 20)).doesNotContain("-Xmx" + (256 << 20));
            assertThat(machine.journal()).doesNotContain("WARN  'heap'");
        }
    }

    /** Connects with options instead of variables, which the printed commands must then repeat. */
    private void addMachine() throws Exception {
        operator.unsetVariables();
        String steps = operator.run(fromManual(DEPLOYMENT, "kvctl node add n4 --host db4")
                + " -c db1:7101 --tls certs --token-file certs/admin.token");
        String entry = steps.lines()
                .filter(line -> line.startsWith("  n4: "))
                .findFirst()
                .orElseThrow();
        editTopology(text -> text.replace("\ncontroller:", "\n" + entry + "\ncontroller:"));
        operator.run(fromOutput(steps, "cluster certs"));
        members.put("n4", machines.get(4));
        installAndStart("n4", ".", steps, BuildArtifacts.COMMAND);
        String probe = "curl -s --noproxy '*' --cacert certs/ca.pem https://db4:7101/readyz || true";
        await().atMost(Duration.ofMinutes(2)).until(() -> operator.run(probe).equals("ready\n"));
        operator.run(fromOutput(steps, "rebalance"));
        operator.run(CONNECT);
        operator.run("kvctl wait healthy");
        await().atMost(Duration.ofMinutes(1))
                .untilAsserted(() ->
                        assertThat(machines.get(4).journal()).containsPattern("(follows n\\d|is leader) in term"));
        operator.awaitWrite();
    }

    /** One machine gets a new address behind its name, and an initial and an added node get new names. */
    private void changeAddresses() throws Exception {
        hosts.changeAddress(1);
        machines.get(1).run("systemctl restart kvctl@n1");
        awaitAllStarted();

        hosts.addName(3, "db3.example.org");
        hosts.addName(4, "db4.example.org");
        editTopology(text -> text + "names: [db3.example.org, db4.example.org]\n");
        operator.run(fromManual(DEPLOYMENT, "kvctl cluster certs -f topology.yaml"));
        restartOneAtATime();
        editTopology(text -> text.replaceAll("host: (db[34])", "host: $1.example.org"));
        restartOneAtATime();
        assertThat(operator.run("kvctl status")).contains("db3.example.org:7101", "db4.example.org:7101");
    }

    private void removeMachine() throws Exception {
        assertThat(operator.run(fromManual(DEPLOYMENT, "kvctl node remove n2"))).contains("removed: true");
        members.remove("n2").run(fromManual(DEPLOYMENT, "systemctl disable --now kvctl@n2"));
        editTopology(text -> text.replace("host: db2\n", "host: db2\n    removed: true\n"));
        operator.run("kvctl wait healthy");
        operator.awaitWrite();
    }

    private void replaceMachine() throws Exception {
        machines.get(3).destroy();
        hosts.changeAddress(3);
        operator.awaitWrite();
        installAndStart("n3", ".", systemctlCommands("n3"), BuildArtifacts.COMMAND);
        awaitAllStarted();
    }

    private static String systemctlCommands(String node) throws IOException {
        return fromManual(DEPLOYMENT, "systemctl link /etc/kvctl/kvctl@.service") + "\n"
                + fromManual(DEPLOYMENT, "systemctl enable --now kvctl@n1").replace("n1", node);
    }

    private void recoverFromLossOfMostMachines() throws Exception {
        machines.get(3).destroy();
        machines.get(4).destroy();
        int noQuorum = ExitCode.NO_QUORUM.code();
        await().atMost(Duration.ofMinutes(1))
                .until(() -> operator.run("kvctl status --timeout 5s || true").contains("are lost for good"));
        assertThat(operator.run("kvctl backup rest.backup --timeout 2s", noQuorum))
                .contains("cluster recover");
        String error = operator.run("kvctl node remove n3 --yes --timeout 2s || true");
        String steps = operator.run(fromOutput(error, "cluster recover"), ExitCode.EXPECTATION.code());
        String exportSteps = operator.run(fromOutput(steps, "topology export"));
        operator.run("cp -rp certs team-recovered-1/");
        operator.run(fromOutput(exportSteps, "cluster certs"));

        machines.get(1).destroy();
        installAndStart("n1", ".", systemctlCommands("n1"), BuildArtifacts.COMMAND);
        assertThat(machines.get(1).awaitExit()).isEqualTo(NodeMain.EXIT_BAD_CONFIG);
        assertThat(machines.get(1).journal()).contains("n2 is marked as removed", "kvctl topology export");

        for (String node : members.keySet()) {
            installAndStart(node, "team-recovered-1", systemctlCommands(node), BuildArtifacts.COMMAND);
        }
        awaitAllStarted();
        operator.run(fromOutput(steps, "restore team-recovered-1.backup"));
    }

    @Test
    void replicasOfALostMachineAreReplacedWithoutACommand() throws Exception {
        Files.writeString(operator.resolve("team.yaml"), "cluster: team\nnodes: 4\nreplace_after: 5s\n");
        String steps = operator.run(
                "kvctl topology export -f team.yaml --format systemd --hosts n1=db1:7101,n2=db2,n3=db3,n4=db4 --out .");
        operator.run(fromOutput(steps, "cluster certs"));
        for (int host = 1; host <= HOST_COUNT; host++) {
            members.put("n" + host, machines.get(host));
            installAndStart("n" + host, ".", systemctlCommands("n" + host), BuildArtifacts.COMMAND);
        }
        operator.run("export KVCTL_CLUSTER=db3:7103,db4:7104 KVCTL_TLS=certs KVCTL_TOKENS=certs");
        awaitAllStarted();
        runScheduledBackup();
        operator.startLoad("db1:7101,db3:7103,db4:7104", "certs", "load");
        assertThat(fetchNodesOfGroups()).hasSize(3).allMatch(nodes -> nodes.contains("n1"));

        hosts.disconnect(1);
        machines.get(1).destroy();
        await().atMost(Duration.ofMinutes(2))
                .untilAsserted(() -> assertThat(fetchNodesOfGroups()).containsOnly(Set.of("n2", "n3", "n4")));
        operator.run("kvctl wait migrated");

        // Only a fully replicated cluster survives the loss of another machine.
        machines.get(2).destroy();
        operator.awaitWrite();
        int appends = operator.stopLoad();
        assertThat(operator.run("kvctl get load").strip())
                .isEqualTo(
                        IntStream.rangeClosed(1, appends).mapToObj(i -> i + ";").collect(Collectors.joining()));
        operator.run("kvctl scan '' --count && kvctl query");
    }

    /** Runs the manual's crontab line for a remote cluster as cron would, without the operator's variables. */
    private void runScheduledBackup() throws Exception {
        String command = Files.readAllLines(Path.of("docs", "backups.md")).stream()
                .filter(line -> line.startsWith("17 3 * * * ") && line.contains("--tls"))
                .findFirst()
                .orElseThrow()
                .split(" ", 6)[5]
                .replace("\\%", "%");
        Files.createDirectory(operator.resolve("backups"));
        Files.createSymbolicLink(
                Files.createDirectories(operator.resolve(".local/bin")).resolve("kvctl"), BuildArtifacts.COMMAND);
        String path = "/usr/bin:/bin:" + Path.of(System.getProperty("java.home"), "bin");
        assertThat(operator.run("env -i HOME=\"$PWD\" PATH=" + path + " KVCTL_TIMEOUT=60s sh -c '" + command + "'"))
                .isBlank();
        assertThat(operator.resolve("backups")).isDirectoryContaining("glob:**/team-*.backup");
    }

    /** Returns the nodes of each group, including the controller. */
    private List<Set<String>> fetchNodesOfGroups() throws Exception {
        List<Set<String>> groups = new ArrayList<>();
        String status = operator.run("kvctl status -o json 2>/dev/null || true");
        for (JsonNode group : new ObjectMapper().readTree(status).path("groups")) {
            Set<String> nodes = new TreeSet<>();
            group.path("replicas").forEach(node -> nodes.add(node.asString()));
            groups.add(nodes);
        }
        return groups;
    }

    /**
     * Runs the topology for Kubernetes with the names that its DNS serves to a pod in another namespace. The name of
     * the Service for clients resolves to all pods.
     */
    @Test
    void clientInAnotherKubernetesNamespaceSurvivesTheLossOfAPod() throws Exception {
        String steps = operator.run("kvctl topology export -f team.yaml --format k8s --namespace shop --out k8s");
        operator.run(fromOutput(steps, "cluster certs"));
        operator.run(
                "kvctl topology export -f k8s/topology.yaml --format systemd --out pods && cp -rp k8s/certs pods/");
        assertThat(operator.resolve("pods/topology.yaml"))
                .hasSameTextualContentAs(operator.resolve("k8s/topology.yaml"));
        for (int host = 1; host <= 3; host++) {
            hosts.addName(host, "team-" + (host - 1) + ".team.shop.svc");
            hosts.addName(host, CLIENT_SERVICE);
            members.put("team-" + (host - 1), machines.get(host));
        }
        for (String pod : members.keySet()) {
            installAndStart(pod, "pods", systemctlCommands(pod), BuildArtifacts.COMMAND);
        }
        operator.run("export KVCTL_CLUSTER=" + CLIENT_SERVICE + ":7101 KVCTL_TLS=k8s/certs KVCTL_TOKENS=k8s/certs");
        awaitAllStarted();
        operator.startLoad(CLIENT_SERVICE + ":7101", "k8s/certs", "load");
        hosts.disconnect(1);
        operator.run("kvctl put city Delhi");
        operator.awaitWrite();
        assertThat(operator.stopLoad()).isPositive();
    }
}
