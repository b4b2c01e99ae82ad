package kvctl.e2e.deploy;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.cli.BuildArtifacts;
import kvctl.e2e.KvctlRunner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs the unmodified Docker Compose example in {@code examples/docker} on a private {@link DockerEngine}. */
@EnabledOnOs(OS.LINUX)
@Tag("soak")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ComposeIT {
    private static final List<String> NODES = List.of("n1", "n2", "n3");

    private static final String INSPECT_COMMAND = "docker inspect $(docker ps --quiet) --format ";

    @TempDir
    Path temp;

    private DockerEngine engine;

    @AfterEach
    void tearDown() throws Exception {
        if (engine != null) {
            engine.close();
        }
    }

    private String runCompose(String args) throws IOException, InterruptedException {
        return engine.runScript(temp, "docker-compose --file compose.yaml " + args);
    }

    private void runNodeLifecycleAction(String action, String node) throws IOException, InterruptedException {
        if (!action.equals("resume")) {
            runCompose(action + " " + node);
        } else if (!runCompose("ps --quiet --status paused " + node).isBlank()) {
            // Compose rejects "unpause" for a container that is not paused.
            runCompose("unpause " + node);
        }
        if (action.endsWith(
                "start")) { // Like kvctl's own "start" and "restart", return only once the node is listening.
            String healthCheck =
                    "%s curl --silent --noproxy localhost --cacert certs/ca.pem https://localhost:%d/healthz || true"
                            .formatted(
                                    String.join(" ", engine.networkNamespaceCommandPrefix()),
                                    7101 + NODES.indexOf(node));
            await().atMost(120, TimeUnit.SECONDS)
                    .pollInterval(500, TimeUnit.MILLISECONDS)
                    .until(() -> engine.runScript(temp, healthCheck).startsWith("ok"));
        }
    }

    private static void copyFile(Path from, Path to) throws IOException {
        Files.copy(from, to, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
    }

    private void assertContainersMatchExportedConfig() throws IOException, InterruptedException {
        assertThat(engine.runScript(
                                temp,
                                INSPECT_COMMAND + "'{{.Name}} {{.HostConfig.Memory}} {{.HostConfig.LogConfig.Config}}'")
                        .lines())
                .containsExactlyInAnyOrderElementsOf(NODES.stream()
                        .map(node -> "/demo-" + node + "-1 " + (736 << 20) + " map[max-file:3 max-size:10m]")
                        .toList());
        assertThat(engine.runScript(temp, INSPECT_COMMAND + "'{{range .State.Health.Log}}{{.Output}}{{end}}'")
                        .lines())
                .as("the /readyz response, as printed by curl")
                .contains("ready");
        assertThat(runCompose("exec -T n2 sh -c 'echo /run/secrets/*-key.pem'")).isEqualTo("/run/secrets/n2-key.pem\n");
        assertThat(runCompose("exec -T n2 cat /proc/mounts").lines().filter(line -> line.contains(" /tmp ")))
                .singleElement()
                .asString()
                .doesNotContain("noexec");
    }

    private void copyExampleFiles() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("../examples/docker"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                copyFile(file, temp.resolve(file.getFileName()));
            }
        }
        copyFile(BuildArtifacts.COMMAND, temp.resolve("kvctl"));
    }

    @Test
    void containersRunTourScriptAndStayLinearizableUnderPartitions() throws Exception {
        String missing = DockerEngine.unavailableReason();
        if (missing != null) {
            System.out.println("ComposeIT is skipped because a Docker engine cannot be started: " + missing);
        }
        assumeTrue(missing == null, "no Docker engine: " + missing);
        copyExampleFiles();
        KvctlRunner user = new KvctlRunner(temp.resolve("home"));
        user.run("cluster", "certs", "-f", temp.resolve("topology.yaml").toString())
                .assertSuccess();
        engine = new DockerEngine();
        runCompose("up -d --build");
        String certs = temp.resolve("certs").toString();
        KvctlRunner kvctl = user.withHomeAndEnvironment(
                "beside",
                engine.networkNamespaceCommandPrefix(),
                Map.ofEntries(
                        entry("KVCTL_CLUSTER", "localhost:7101,localhost:7102,localhost:7103"),
                        entry("KVCTL_TLS", certs),
                        entry("KVCTL_TOKENS", certs),
                        entry("KVCTL_TIMEOUT", "30s")));
        kvctl.run("wait", "healthy", "--timeout", "120s").assertSuccess();
        await().atMost(240, TimeUnit.SECONDS)
                .until(() -> engine.runScript(temp, "docker ps --filter health=healthy --quiet")
                                .lines()
                                .count()
                        == 3);
        assertContainersMatchExportedConfig();

        TourScriptRunner.run(kvctl, temp, NODES, this::runNodeLifecycleAction);

        KvctlRunner.RunningCommand check =
                kvctl.startCommand("check", "run", "--for", "60s", "--seed", "1", "--timeout", "10s");
        String network = engine.runScript(temp, "docker network ls --quiet --filter name=_default")
                .strip();
        for (String node : List.of("n3", "n2")) {
            kvctl.run("sleep", "5s").assertSuccess();
            String container = engine.runScript(temp, "docker-compose --file compose.yaml ps --quiet " + node)
                    .strip();
            engine.runScript(temp, "docker network disconnect " + network + " " + container);
            kvctl.run("sleep", "10s").assertSuccess();
            engine.runScript(temp, "docker network connect --alias " + node + " " + network + " " + container);
            kvctl.run("wait", "healthy", "--timeout", "60s").assertSuccess();
        }
        assertThat(check.awaitExit().assertSuccess().out()).contains("\nok\t");

        runCompose("exec -T n1 kvctl put city Delhi --timeout 30s");
        assertThat(engine.runScript(temp, INSPECT_COMMAND + "'{{.State.OOMKilled}} {{.RestartCount}}'")
                        .lines())
                .as("the memory limit is sufficient")
                .containsOnly("false 0");
        runCompose("down");
        runCompose("up -d");
        kvctl.run("wait", "healthy", "--timeout", "120s").assertSuccess();
        assertThat(kvctl.run("get", "city").assertSuccess().out()).isEqualTo("Delhi");
        runCompose("down --volumes");
    }
}
