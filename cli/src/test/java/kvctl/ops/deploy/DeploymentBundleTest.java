package kvctl.ops.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.kubernetes.client.openapi.models.V1PodDisruptionBudget;
import io.kubernetes.client.openapi.models.V1Service;
import io.kubernetes.client.openapi.models.V1StatefulSet;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import kvctl.node.topology.Topology;
import kvctl.protocol.BuildInfo;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.dataformat.yaml.YAMLFactory;

/** Tests the exported deployment files, and validates them with each platform's own tools where those are installed. */
class DeploymentBundleTest {
    private static final ObjectMapper YAML = new ObjectMapper(new YAMLFactory());
    private static final Path EXAMPLES = Path.of("../examples");

    @TempDir
    Path temp;

    private static Topology exampleTopology() {
        return Topology.read(EXAMPLES.resolve("three-nodes.yaml"));
    }

    @Test
    void dockerExampleMatchesComposeExport() {
        ComposeExporter.export(exampleTopology())
                .files()
                .forEach((name, text) ->
                        assertThat(EXAMPLES.resolve("docker").resolve(name)).hasContent(text));
    }

    @Test
    void eachExportedNodeGetsItsOwnHost() {
        assertThat(nodeAddresses(ComposeExporter.export(exampleTopology())))
                .containsExactly("n1 n1:7101", "n2 n2:7102", "n3 n3:7103");
        assertThat(nodeAddresses(KubernetesExporter.export(exampleTopology(), "shop")))
                .containsExactly(
                        "demo-0 demo-0.demo.shop.svc:7101",
                        "demo-1 demo-1.demo.shop.svc:7101",
                        "demo-2 demo-2.demo.shop.svc:7101");
        Topology unusualNames = Topology.parse("t", """
                cluster: 7 Cities
                nodes: { My_db: { host: db1, port: 80 }, b: { host: db2, port: 80 } }
                groups: { g: [b] }
                """.replace("7 Cities", "7.Cities"));
        assertThat(nodeAddresses(ComposeExporter.export(unusualNames))).containsExactly("My_db node-1:80", "b b:81");
        assertThat(nodeAddresses(KubernetesExporter.export(unusualNames, "shop")))
                .containsExactly("kvctl-0 kvctl-0.kvctl.shop.svc:80", "kvctl-1 kvctl-1.kvctl.shop.svc:80");
        assertThat(nodeAddresses(SystemdExporter.render(unusualNames))).containsExactly("My_db db1:80", "b db2:80");
    }

    @Test
    void exportDisablesFaultInjection() {
        assertThat(exampleTopology().nodes()).allMatch(node -> node.settings().faults());
        for (DeploymentBundle bundle : List.of(
                ComposeExporter.export(exampleTopology()),
                KubernetesExporter.export(exampleTopology(), "shop"),
                SystemdExporter.render(HostAssigner.assignHosts(exampleTopology(), List.of("n1=a", "n2=b", "n3=c"))))) {
            String text = bundle.files().get(DeploymentBundle.TOPOLOGY_FILE);
            assertThat(Topology.parse(DeploymentBundle.TOPOLOGY_FILE, text).nodes())
                    .noneMatch(node -> node.settings().faults());
        }
    }

    private static JsonNode parseComposeFile(String cluster) throws IOException {
        return YAML.readTree(ComposeExporter.export(exampleTopology().withCluster(cluster))
                .files()
                .get("compose.yaml"));
    }

    @Test
    void onlyOneComposeServiceBuildsImage() throws IOException {
        assertThat(parseComposeFile("demo").path("services").findValues("build"))
                .hasSize(1);
    }

    @Test
    void differentClusterNamesGetDistinctComposeProjects() throws IOException {
        List<String> names = new ArrayList<>();
        for (String cluster : List.of("a-b", "a.b", "a_b", "A-b", "a-b-", "7")) {
            names.add(parseComposeFile(cluster).path("name").stringValue());
        }
        assertThat(names)
                .startsWith("a-b")
                .doesNotHaveDuplicates()
                .allMatch(name -> name.matches("[a-z0-9]+(-[a-z0-9]+)*"));
    }

    private static JsonNode parsePodSpec(String manifests) throws IOException {
        return YAML.readerFor(JsonNode.class).<JsonNode>readValues(manifests).readAll().stream()
                .filter(each -> each.path("kind").asString().equals("StatefulSet"))
                .findFirst()
                .orElseThrow()
                .at("/spec/template/spec");
    }

    @Test
    void podMountsOnlyItsOwnPrivateKey() throws IOException {
        JsonNode pod = parsePodSpec(
                KubernetesExporter.export(exampleTopology(), "shop").files().get("kvctl.yaml"));
        assertThat(describeMounts(pod, "/containers/0"))
                .contains("/run/secrets emptyDir own-secrets")
                .noneMatch(mount -> mount.contains(" secret "));
        assertThat(describeMounts(pod, "/initContainers/0"))
                .containsExactly("/run/all-secrets secret secrets", "/run/secrets emptyDir own-secrets");
        assertThat(pod.at("/initContainers/0/restartPolicy").asString()).isEqualTo("Always");
        assertThat(pod.toString())
                .as("the kubelet updates neither a subPath, nor a volume that lists the key of a removed node")
                .doesNotContain("subPath", "items");
    }

    /** Returns the path, the kind of volume and the volume's name for each mount of a container. */
    private static List<String> describeMounts(JsonNode pod, String container) {
        List<String> mounts = new ArrayList<>();
        for (JsonNode mount : pod.at(container + "/volumeMounts")) {
            for (JsonNode volume : pod.path("volumes")) {
                if (volume.path("name").equals(mount.path("name"))) {
                    String kind = List.copyOf(volume.propertyNames()).getLast();
                    mounts.add(mount.path("mountPath").asString() + " " + kind + " "
                            + volume.path("name").asString());
                }
            }
        }
        return mounts;
    }

    private static List<String> nodeAddresses(DeploymentBundle bundle) {
        return Topology.parse(DeploymentBundle.TOPOLOGY_FILE, bundle.files().get(DeploymentBundle.TOPOLOGY_FILE))
                .nodes()
                .stream()
                .map(node -> node.name() + " " + node.address())
                .toList();
    }

    /**
     * Parses the manifests with the models of the official Kubernetes client, which reject any field that is not in the
     * API.
     */
    @Test
    void manifestsUseOnlyValidKubernetesFields() throws IOException {
        List<String> kinds = new ArrayList<>();
        for (JsonNode each : YAML.readerFor(JsonNode.class)
                .<JsonNode>readValues(KubernetesExporter.export(exampleTopology(), "shop")
                        .files()
                        .get("kvctl.yaml"))
                .readAll()) {
            String json = each.toString();
            String kind = each.path("kind").asString();
            kinds.add(kind);
            switch (kind) {
                case "Service" -> V1Service.fromJson(json);
                case "PodDisruptionBudget" -> V1PodDisruptionBudget.fromJson(json);
                case "StatefulSet" -> V1StatefulSet.fromJson(json);
                default -> throw new AssertionError(kind);
            }
        }
        assertThat(kinds).containsExactly("Service", "Service", "PodDisruptionBudget", "StatefulSet");
    }

    private String runToolOrSkip(String... command) throws IOException, InterruptedException {
        boolean isInstalled = Stream.of(System.getenv("PATH").split(":"))
                .anyMatch(dir -> Files.isExecutable(Path.of(dir, command[0])));
        assumeTrue(isInstalled, "not tested: there is no " + command[0] + " here");
        Process process = new ProcessBuilder(command)
                .directory(temp.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }

    private void writeFiles(Map<String, String> files) throws IOException {
        for (Map.Entry<String, String> each : files.entrySet()) {
            Files.writeString(temp.resolve(each.getKey()), each.getValue());
        }
    }

    @Test
    void kustomizeAddsTopologyAndSecrets() throws Exception {
        writeFiles(KubernetesExporter.export(exampleTopology(), "shop").files());
        Path certs = Files.createDirectory(temp.resolve("certs"));
        for (String file : List.of("ca.pem", "admin.token", "data.token", "read.token")) {
            Files.writeString(certs.resolve(file), "x");
        }
        for (int i = 0; i < 3; i++) {
            Files.writeString(certs.resolve("demo-" + i + ".pem"), "x");
            Files.writeString(certs.resolve("demo-" + i + "-key.pem"), "x");
        }
        String manifests = runToolOrSkip("kubectl", "kustomize", ".");
        assertThat(manifests)
                .contains("kind: ConfigMap", "kind: Secret", "secretName: demo-secrets\n", "\n  demo-2-key.pem: ");
        JsonNode pod = parsePodSpec(manifests);
        assertThat(pod.at("/initContainers/0/image")).isEqualTo(pod.at("/containers/0/image"));
        assertThat(pod.at("/containers/0/image").asString()).isEqualTo("kvctl:" + BuildInfo.CURRENT.version());
        assertThat(pod.at("/containers/0/imagePullPolicy").asString()).isEqualTo("IfNotPresent");
    }

    /** In systemd 247, ExecStartPre fails in a unit that has both credentials and a mount namespace. */
    @Test
    void unitAndManualNameASystemdThatCanRunExecStartPre() throws Exception {
        String requirement = "The unit needs systemd 248 or later.";
        assertThat(SystemdExporter.render(exampleTopology()).files().get(SystemdExporter.UNIT_FILE))
                .contains(requirement);
        assertThat(Path.of("docs/deployment.md")).content().contains(requirement);
    }

    @Test
    void unitFilePassesSystemdAnalyze() throws Exception {
        String unit = SystemdExporter.render(exampleTopology()).files().get(SystemdExporter.UNIT_FILE);
        assertThat(unit).contains("/usr/local/bin/kvctl node run");
        writeFiles(Map.of(SystemdExporter.UNIT_FILE, unit.replace("/usr/local/bin/kvctl", "/bin/true")));
        assertThat(runToolOrSkip(
                        "systemd-analyze",
                        "verify",
                        "--man=no",
                        temp.resolve(SystemdExporter.UNIT_FILE).toString()))
                .doesNotContain("kvctl@");
    }

    /** Lets systemd evaluate the unit's assertions, with the paths replaced by some that the test controls. */
    @Test
    void unitDoesNotStartWithoutItsDiskOrWithADiskAtTheWrongPath() throws Exception {
        String unit = SystemdExporter.render(exampleTopology()).files().get(SystemdExporter.UNIT_FILE);
        assertThat(unit).contains("\nRequiresMountsFor=/var/lib/private/kvctl/%i\n");
        runToolOrSkip("systemd-analyze", "--version");
        assertThat(passesAssertions(unit, temp)).isTrue();
        assertThat(passesAssertions(unit, Path.of("/proc"))).isFalse();
        Files.createFile(temp.resolve("NOT-MOUNTED"));
        assertThat(passesAssertions(unit, temp)).isFalse();
    }

    private boolean passesAssertions(String unit, Path linkDirectory) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of("systemd-analyze", "condition"));
        unit.replace("/var/lib/private/kvctl", temp.toString())
                .replace("/var/lib/kvctl", linkDirectory.toString())
                .lines()
                .filter(line -> line.startsWith("Assert"))
                .forEach(command::add);
        return new ProcessBuilder(command).start().waitFor() == 0;
    }
}
