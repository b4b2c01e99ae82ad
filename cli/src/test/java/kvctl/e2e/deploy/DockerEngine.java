package kvctl.e2e.deploy;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import kvctl.e2e.VirtualHosts;

/**
 * A private Docker daemon for tests. It runs in its own network and mount namespaces, so its changes to addresses,
 * routes, packet filters and mounts disappear when it exits. It downloads nothing: its only image is built from this
 * machine's Java runtime, shell and curl. Requires {@code docker-compose} version 2 or later.
 */
final class DockerEngine {
    static final String IMAGE = "kvctl-test-jre";

    /** The JDK modules that kvctl's nodes and commands need. */
    private static final String JDK_MODULES =
            "java.base,java.logging,java.management,java.naming,java.xml,java.sql,java.desktop,"
                    + "jdk.crypto.ec,jdk.management,jdk.net,jdk.unsupported,jdk.zipfs";

    private static final String BUILD_IMAGE_SCRIPT = """
            set -e
            mkdir -p root/bin root/etc root/tmp root/usr/local/bin
            "$JAVA/bin/jlink" --add-modules %s --no-man-pages --no-header-files --output root/java
            root/java/bin/java -Xshare:dump >dump
            cp -L /bin/sh /bin/cat "$(command -v curl)" root/bin/
            for file in root/bin/* root/java/bin/java root/java/lib/*.so root/java/lib/server/*.so; do
              ldd $file | sed -n 's,^[^/]*\\(/[^ ]*\\) (0x.*,\\1,p'
            done | grep -v "^$PWD/" | sort -u | while read -r library; do
              mkdir -p "root$(dirname "$library")"
              cp -L "$library" "root$library"
            done
            tar -C root -c . | docker import --change 'ENV PATH=/usr/local/bin:/java/bin:/bin' - %s
            rm -r root
            """.formatted(JDK_MODULES, IMAGE);

    /** The daemon's working directory. The path is short because the length of a Unix socket path is limited. */
    private final Path directory = Files.createTempDirectory(Path.of("/tmp"), "kve");

    private final Process daemon;

    DockerEngine() throws IOException, InterruptedException {
        Path log = directory.resolve("log");
        ProcessBuilder builder = newShellProcessBuilder("""
                exec unshare --net --mount sh -c 'ip link set lo up && exec dockerd --storage-driver vfs \\
                  --data-root %1$s/data --exec-root %1$s/exec --pidfile %1$s/pid --host unix://%1$s/socket'
                """.formatted(directory));
        daemon = builder.redirectOutput(log.toFile()).start();
        await().atMost(60, TimeUnit.SECONDS).until(() -> {
            assertThat(daemon.isAlive()).as(Files.readString(log)).isTrue();
            return newShellProcessBuilder("docker version").start().waitFor() == 0;
        });
        runScript(directory, BUILD_IMAGE_SCRIPT);
    }

    /** Returns the reason why this machine cannot run the daemon, such as a missing program, or null if it can. */
    static String unavailableReason() throws InterruptedException {
        String path = System.getenv("PATH") + ":/usr/sbin:/sbin";
        for (String program : List.of("dockerd", "docker", "docker-compose", "curl")) {
            if (Stream.of(path.split(":")).noneMatch(each -> Files.isExecutable(Path.of(each, program)))) {
                return "missing program: " + program;
            }
        }
        return VirtualHosts.unavailableReason();
    }

    private ProcessBuilder newShellProcessBuilder(String script) {
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", script).redirectErrorStream(true);
        builder.environment().merge("PATH", "/usr/sbin:/sbin", (path, extra) -> path + ":" + extra);
        builder.environment().put("DOCKER_HOST", "unix://" + directory + "/socket");
        builder.environment().put("DOCKER_BUILDKIT", "0");
        builder.environment().put("COMPOSE_DOCKER_CLI_BUILD", "0");
        builder.environment().put("JAVA", System.getProperty("java.home"));
        builder.environment().put("JRE", IMAGE);
        return builder;
    }

    /**
     * Runs a shell script against this daemon in the given directory, asserts that it succeeds and returns its output.
     */
    String runScript(Path workingDir, String script) throws IOException, InterruptedException {
        Process process =
                newShellProcessBuilder(script).directory(workingDir.toFile()).start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as("%s%n%s", script, output).isZero();
        return output;
    }

    /**
     * Returns the prefix that runs a command in the daemon's network namespace, where container ports are published.
     */
    List<String> networkNamespaceCommandPrefix() {
        return List.of("nsenter", "--target", Long.toString(daemon.pid()), "--net");
    }

    /** Stops the daemon together with its containers and deletes its files. */
    public void close() throws IOException, InterruptedException {
        List<ProcessHandle> descendants = new ArrayList<>(daemon.descendants().toList());
        daemon.destroy();
        if (!daemon.waitFor(60, TimeUnit.SECONDS)) {
            daemon.destroyForcibly().waitFor();
        }
        descendants.forEach(ProcessHandle::destroyForcibly);
        await().atMost(30, TimeUnit.SECONDS).until(() -> descendants.stream().noneMatch(ProcessHandle::isAlive));
        ClusterDir.deleteTree(directory);
    }
}
