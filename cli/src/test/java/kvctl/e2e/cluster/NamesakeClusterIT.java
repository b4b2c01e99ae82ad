package kvctl.e2e.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.NodeRun;
import kvctl.e2e.KvctlRunner;
import kvctl.e2e.KvctlRunner.CommandResult;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.CommandTable;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that no command reaches another cluster that has taken the port of its own, or has become the current one. */
final class NamesakeClusterIT {
    private static final String SECRET = "value-of-the-other-cluster";

    /** The arguments of the commands that need some. DIR stands for a temporary directory. */
    private static final String ARGUMENTS = """
            cluster up: --detach --wait 5s
            cluster repair: n1
            cluster use: demo
            cluster certs: -f DIR/tls.yaml
            cluster clean: --yes
            completion: bash
            put: city Agra
            get: city
            append: city Agra
            delete: city
            cas: city 1 Agra
            incr: counter
            ttl: city 1m
            persist: city
            txn: put city Agra
            lock: job -- true
            import: DIR/keys.tsv
            send: n1 {}
            watch: city --for 1s
            explain put: city Agra
            explain append: city Agra
            explain get: city
            explain join: g2
            locate: city
            kill: n1
            stop: n1
            start: n1
            restart: n1
            pause: n1
            resume: n1
            partition: n1
            isolate: n1
            cut: n1
            delay: n1 1s
            drop: n1 50%
            clog: n1
            duplicate: n1 50%
            reorder: n1 20%
            throttle: n1 1KiB/s
            disk: n1 full
            clock: n1 +1s
            campaign: g1 n1
            snapshot: g1
            client: at n1
            check run: --for 1s
            nemesis run: --for 1s
            simulate: --seeds 1..1
            bench: --for 1s
            lesson: commit
            slow: 10
            demo: stale
            node add: n2
            node remove: n1 --yes
            node replace: n1 --yes
            replica add: g1 n1
            replica remove: g1 n1
            replica move: g1 n1 n2
            transfer: g1 n1
            join: g2
            leave: g1
            move: 0 g1
            migrate slow: 1s
            migrate throttle: 1KiB/s
            backup: DIR/new.backup
            restore: DIR/own.backup
            checkpoint save: second
            checkpoint restore: first --yes
            checkpoint delete: first --yes
            topology export: --format compose --out DIR/export
            wait: healthy
            expect: get city Agra
            expect-error: NOT_FOUND get city
            sleep: 1ms
            """;

    /** The commands that never connect to the selected cluster, and that would run for long or write elsewhere. */
    private static final Set<String> WITHOUT_CLUSTER =
            Set.of("setup", "cluster run", "node run", "bench compare", "topology init");

    /** The commands that need a user. Like all others, they get their clients from {@code Target}. */
    private static final Set<String> INTERACTIVE = Set.of("ui", "top", "repl", "record", "edit");

    /** The commands that are refused unless a script continues after them. */
    private static final Pattern NEEDS_SESSION = Pattern.compile("client|(check|nemesis) start");

    @TempDir
    Path directory;

    @Test
    void noCommandReadsOrChangesAnotherClusterWithSameNameAndPort() throws Exception {
        KvctlRunner own = new KvctlRunner(directory.resolve("own"));
        KvctlRunner other = new KvctlRunner(directory.resolve("other"));
        try {
            createStoppedCluster(own);
            other.run("cluster", "up", "-d", "--wait", "120s", "--nodes", "1", "--base-port", "" + own.basePort())
                    .assertSuccess();
            other.run("put", "city", SECRET).assertSuccess();
            // With the same token, only the identity of the nodes can tell the clusters apart.
            copyTokens(other.clusterDir("demo"), own.clusterDir("demo"));
            List<String> before = requestCounters(own.basePort());
            assertThat(before).isNotEmpty();

            for (String line : commandLines()) {
                String[] args = ("--timeout 1s " + line.replace("DIR", directory.toString())).split(" ");
                if (NEEDS_SESSION.matcher(line).lookingAt()) {
                    args = new String[] {"--timeout", "1s", "-e", line, "-e", "get city"};
                }
                CommandResult result = line.startsWith("lock ") ? own.runInSubprocess(args) : own.run(args);
                assertThat(result.out() + result.err()).as(line).doesNotContain(SECRET);
                assertThat(requestCounters(own.basePort())).as(line).isEqualTo(before);
                assertThat(result.code())
                        .as("%s: %s", line, result.err())
                        .isNotIn(ExitCode.USAGE.code(), ExitCode.INTERNAL.code());
            }
            assertThat(other.run("get", "city").assertSuccess().out()).contains(SECRET);
            assertThat(other.run("faults", "-o", "json").assertSuccess().out()).doesNotContain("\"id\"");
        } finally {
            own.cleanUp();
            other.cleanUp();
        }
    }

    @Test
    @Tag("soak")
    void noCommandOfScriptFollowsChangeOfCurrentCluster() throws Exception {
        KvctlRunner kvctl = new KvctlRunner(directory.resolve("own"));
        try {
            createStoppedCluster(kvctl);
            int port = kvctl.basePort() + 5;
            kvctl.run("cluster", "up", "bystander", "-d", "--wait=120s", "--nodes=1", "--base-port=" + port)
                    .assertSuccess();
            kvctl.run("put", "city", SECRET).assertSuccess();
            ClusterDir other = kvctl.clusterDir("bystander");

            List<String> lines = new ArrayList<>(commandLines());
            lines.removeIf(line -> line.startsWith("lock ")); // Scripts cannot run it.
            // A nemesis needs a running cluster, and controls its processes through a second shell.
            lines.add("cluster restart --timeout 60s\n"
                    + "nemesis run --faults kill --no-keep-quorum --every 500ms --for 500ms --timeout 60s");
            for (String line : lines) {
                List<Object> before = describeState(other, port);
                CommandResult result = runAfterChangeOfCurrentCluster(kvctl, line.replace("DIR", directory.toString()));
                String output = result.out() + result.err();

                assertThat(result.code())
                        .as("%s: %s", line, output)
                        .isNotIn(ExitCode.USAGE.code(), ExitCode.INTERNAL.code());
                assertThat(describeState(other, port)).as(line).isEqualTo(before);
                if (!line.equals("cluster list")) {
                    assertThat(output.replace("other clusters here: bystander", ""))
                            .as(line)
                            .doesNotContain(SECRET, "bystander", ":" + port);
                }
                if (kvctl.clusterDir("demo").running()) {
                    kvctl.run("cluster", "down", "demo").assertSuccess();
                }
            }
            assertThat(kvctl.clusterDir("demo").run("n1").orElseThrow().changes())
                    .extracting(NodeRun.Change::state)
                    .endsWith(NodeRun.State.KILLED, NodeRun.State.RUNNING, NodeRun.State.STOPPED);
        } finally {
            kvctl.cleanUp();
        }
    }

    @Test
    @Tag("soak")
    void noCommandStartsAClusterEmptyOrChangesTheCurrentOne() throws Exception {
        KvctlRunner kvctl = new KvctlRunner(directory.resolve("own"));
        try {
            createStoppedCluster(kvctl);
            ClusterDir demo = kvctl.clusterDir("demo");
            ClusterDir current = kvctl.clusterDir("current");
            current.write(new Endpoints("current", 1, 1, "", "", List.of()));
            List<String> lines = new ArrayList<>(List.of("restart all --at-once", "cluster restart --at-once"));
            lines.addAll(commandLines());
            lines.removeIf(line -> line.startsWith("lock ") || line.startsWith("cluster use"));
            for (String line : lines) {
                ClusterDir.deleteTree(demo.root().resolve("nodes"));
                current.choose();

                CommandResult result =
                        kvctl.run(("-c demo --timeout 1s " + line.replace("DIR", directory.toString())).split(" "));

                assertThat(ClusterDir.current(directory.resolve("own")))
                        .as(line)
                        .contains(current);
                assertThat(demo.running())
                        .as("%s: %s", line, result.err())
                        .isEqualTo(line.startsWith("checkpoint restore"));
                if (demo.running()) {
                    kvctl.run("cluster", "down", "demo").assertSuccess();
                }
            }

            demo.forgetRun("n1"); // As 'cluster clean' does after a reboot.
            Files.createDirectories(demo.dataDir("n1")); // An empty mount point.
            assertThat(kvctl.run("cluster", "up", "demo", "-d")
                            .assertExitCode(8)
                            .err())
                    .contains("would start empty", "cluster recover --backup FILE", "cluster down demo --purge");
            kvctl.run("-c", "demo", "cluster", "recover", "--yes", "--backup", directory + "/own.backup")
                    .assertSuccess();
            assertThat(kvctl.run("-c", "demo", "get", "city").assertSuccess().out())
                    .contains("Delhi");
            assertThat(ClusterDir.current(directory.resolve("own"))).contains(current);
        } finally {
            kvctl.cleanUp();
        }
    }

    /** Runs a script that starts with the cluster {@code demo}, and in which another process then selects the other one. */
    private CommandResult runAfterChangeOfCurrentCluster(KvctlRunner kvctl, String line) throws Exception {
        kvctl.clusterDir("demo").choose();
        Path current = directory.resolve("own/current");
        CommandResult result =
                kvctl.run("--timeout=1s", "-e", "echo bystander \\| tee " + current, "-e", line, "-e", "echo");
        assertThat(result.out()).as(line).startsWith("bystander");
        return new CommandResult(result.code(), result.out().replaceFirst("bystander", ""), result.err());
    }

    private static List<Object> describeState(ClusterDir dir, int port) throws IOException {
        assertThat(dir.state("n1")).isEqualTo(NodeRun.State.RUNNING);
        return List.of(dir.run("n1"), dir.endpoints(), Files.getLastModifiedTime(dir.root()), requestCounters(port));
    }

    @Test
    void stoppedClusterAndItsRunningCopyAreKeptApart() throws Exception {
        KvctlRunner original = new KvctlRunner(directory.resolve("own"));
        KvctlRunner copy = new KvctlRunner(directory.resolve("copy"));
        try {
            createStoppedCluster(original);
            try (Stream<Path> paths = Files.walk(directory.resolve("own"))) {
                for (Path path : paths.toList()) {
                    Files.copy(
                            path,
                            directory
                                    .resolve("copy")
                                    .resolve(directory.resolve("own").relativize(path)));
                }
            }
            assertWriteIsRejected(copy, original);
            assertWriteIsRejected(original, copy);
        } finally {
            original.cleanUp();
            copy.cleanUp();
        }
    }

    private static void assertWriteIsRejected(KvctlRunner stopped, KvctlRunner running) throws Exception {
        running.run("cluster", "up", "--detach", "--wait=120s").assertSuccess();
        assertThat(stopped.run("put", "city", "Agra").err())
                .contains("No cluster 'demo' is running here.", "belongs to another cluster");
        assertThat(running.run("get", "city").assertSuccess().out()).contains("Delhi");
        running.run("cluster", "down").assertSuccess();
    }

    /** Creates the cluster {@code demo}, and the files that {@link #ARGUMENTS} names. */
    private void createStoppedCluster(KvctlRunner own) throws Exception {
        own.startCluster("--nodes", "1", "--groups", "1");
        own.run("put", "city", "Delhi").assertSuccess();
        own.run("backup", directory + "/own.backup").assertSuccess();
        own.run("checkpoint", "save", "first").assertSuccess();
        own.run("cluster", "down").assertSuccess();
        Files.writeString(directory.resolve("keys.tsv"), "key\tvalue\ncity\tAgra\n");
        Files.writeString(directory.resolve("tls.yaml"), "nodes: 1\ntls: certs\ntokens: tokens\n");
    }

    /** Returns a command line for each command of the table. The command that deletes the cluster comes last. */
    private static List<String> commandLines() {
        Map<String, String> arguments = new LinkedHashMap<>();
        ARGUMENTS.lines().map(line -> line.split(":", 2)).forEach(parts -> arguments.put(parts[0], parts[1]));
        List<String> names = new ArrayList<>(CommandTable.helpGroups().stream()
                .flatMap(group -> group.commands().stream())
                .flatMap(name -> CommandTable.subcommandsOf(name).isEmpty() || name.equals("bench")
                        ? Stream.of(name)
                        : CommandTable.subcommandsOf(name).stream().map(CommandInfo::fullName))
                .toList());
        assertThat(names).containsAll(arguments.keySet());
        names.removeIf(name -> WITHOUT_CLUSTER.contains(name) || INTERACTIVE.contains(name));
        names.remove("cluster clean");
        names.add("cluster clean");
        return names.stream()
                .map(name -> name + arguments.getOrDefault(name, ""))
                .toList();
    }

    private static void copyTokens(ClusterDir from, ClusterDir to) throws IOException {
        try (Stream<Path> files = Files.list(from.tokensDir())) {
            for (Path file : files.toList()) {
                Files.write(to.tokensDir().resolve(file.getFileName()), Files.readAllBytes(file));
            }
        }
    }

    /** Returns the node's counts of the requests that it has served. */
    private static List<String> requestCounters(int port) throws IOException {
        try (InputStream in =
                URI.create("http://127.0.0.1:" + port + "/metrics").toURL().openStream()) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .filter(line -> line.startsWith("kvctl_requests_total"))
                    .toList();
        }
    }
}
