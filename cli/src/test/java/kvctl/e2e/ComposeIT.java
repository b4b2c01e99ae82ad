package kvctl.e2e;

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
import kvctl.cli.Shipped;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** Runs the unmodified Docker Compose example in {@code examples/docker} on a private {@link Engine}. */
@EnabledOnOs(OS.LINUX)
@Tag("full")
@Timeout(value = 20, unit = TimeUnit.MINUTES)
final class ComposeIT {
    private static final List<String> NODES = List.of("n1", "n2", "n3");

    private static final String INSPECT = "docker inspect $(docker ps --quiet) --format ";

    @TempDir
    Path temp;

    private Engine engine;

    @AfterEach
    void leaveNothing() throws Exception {
        if (engine != null) {
            engine.close();
        }
    }

    private String compose(String words) throws IOException, InterruptedException {
        return engine.run(temp, "docker-compose --file compose.yaml " + words);
    }

    private void act(String verb, String node) throws IOException, InterruptedException {
        if (!verb.equals("resume")) {
            compose(verb + " " + node);
        } else if (!compose("ps --quiet --status paused " + node).isBlank()) {
            // Compose rejects "unpause" for a container that is not paused.
            compose("unpause " + node);
        }
        if (verb.endsWith("start")) { // Like kvctl's own "start" and "restart", return only once the node is listening.
            String ask =
                    "%s curl --silent --noproxy localhost --cacert certs/ca.pem https://localhost:%d/healthz || true"
                            .formatted(String.join(" ", engine.beside()), 7101 + NODES.indexOf(node));
            await().atMost(120, TimeUnit.SECONDS)
                    .pollInterval(500, TimeUnit.MILLISECONDS)
                    .until(() -> engine.run(temp, ask).startsWith("ok"));
        }
    }

    private static void copy(Path from, Path to) throws IOException {
        Files.copy(from, to, StandardCopyOption.REPLACE_EXISTING, StandardCopyOption.COPY_ATTRIBUTES);
    }

    private void containersAreAsExported() throws IOException, InterruptedException {
        assertThat(engine.run(temp, INSPECT + "'{{.Name}} {{.HostConfig.Memory}} {{.HostConfig.LogConfig.Config}}'")
                        .lines())
                .containsExactlyInAnyOrderElementsOf(NODES.stream()
                        .map(node -> "/demo-" + node + "-1 " + (512 << 20) + " map[max-file:3 max-size:10m]")
                        .toList());
        assertThat(engine.run(temp, INSPECT + "'{{range .State.Health.Log}}{{.Output}}{{end}}'")
                        .lines())
                .as("the answer of /readyz, which curl prints")
                .contains("ready");
        assertThat(compose("exec -T n2 sh -c 'echo /run/secrets/*-key.pem'")).isEqualTo("/run/secrets/n2-key.pem\n");
        assertThat(compose("exec -T n2 cat /proc/mounts").lines().filter(line -> line.contains(" /tmp ")))
                .singleElement()
                .asString()
                .doesNotContain("noexec");
    }

    private void copyTheExample() throws IOException {
        try (Stream<Path> files = Files.list(Path.of("../examples/docker"))) {
            for (Path file : files.filter(Files::isRegularFile).toList()) {
                copy(file, temp.resolve(file.getFileName()));
            }
        }
        copy(Shipped.COMMAND, temp.resolve("kvctl"));
    }

    @Test
    void theTourACheckAndACutInContainers() throws Exception {
        String missing = Engine.missing();
        if (missing != null) {
            System.out.println("ComposeIT is skipped, there is no Docker engine to start here: " + missing);
        }
        assumeTrue(missing == null, "no Docker engine: " + missing);
        copyTheExample();
        Kvctl user = new Kvctl(temp.resolve("home"));
        user.run("cluster", "certs", "-f", temp.resolve("topology.yaml").toString())
                .succeeds();
        engine = new Engine();
        compose("up -d --build");
        String certs = temp.resolve("certs").toString();
        Kvctl kvctl = user.inside(
                "beside",
                engine.beside(),
                Map.ofEntries(
                        entry("KVCTL_CLUSTER", "localhost:7101,localhost:7102,localhost:7103"),
                        entry("KVCTL_TLS", certs),
                        entry("KVCTL_TOKENS", certs),
                        entry("KVCTL_TIMEOUT", "30s")));
        kvctl.run("wait", "healthy", "--timeout", "120s").succeeds();
        await().atMost(240, TimeUnit.SECONDS)
                .until(() -> engine.run(temp, "docker ps --filter health=healthy --quiet")
                                .lines()
                                .count()
                        == 3);
        containersAreAsExported();

        Tour.of(kvctl, temp, NODES, this::act);

        Kvctl.Running check = kvctl.start("check", "run", "--for", "60s", "--seed", "1", "--timeout", "10s");
        String network = engine.run(temp, "docker network ls --quiet --filter name=_default")
                .strip();
        for (String node : List.of("n3", "n2")) {
            kvctl.run("sleep", "5s").succeeds();
            String container = engine.run(temp, "docker-compose --file compose.yaml ps --quiet " + node)
                    .strip();
            engine.run(temp, "docker network disconnect " + network + " " + container);
            kvctl.run("sleep", "10s").succeeds();
            engine.run(temp, "docker network connect --alias " + node + " " + network + " " + container);
            kvctl.run("wait", "healthy", "--timeout", "60s").succeeds();
        }
        assertThat(check.end().succeeds().out()).contains("\nok\t");

        compose("exec -T n1 kvctl put city Delhi --timeout 30s");
        assertThat(engine.run(temp, INSPECT + "'{{.State.OOMKilled}} {{.RestartCount}}'")
                        .lines())
                .as("the limit for memory is enough")
                .containsOnly("false 0");
        compose("down");
        compose("up -d");
        kvctl.run("wait", "healthy", "--timeout", "120s").succeeds();
        assertThat(kvctl.run("get", "city").succeeds().out()).isEqualTo("Delhi");
        compose("down --volumes");
    }
}
