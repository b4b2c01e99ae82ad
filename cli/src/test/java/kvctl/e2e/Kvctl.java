package kvctl.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import kvctl.cli.Shipped;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.process.CdsArchive;
import kvctl.cluster.process.OrphanProcess;
import kvctl.cluster.process.ProcessManager;
import kvctl.cluster.view.Survey;
import kvctl.protocol.NodeStatus;

/**
 * Runs commands of the packaged kvctl jar as a user would, with a dedicated home directory and a dedicated range of
 * ports.
 */
final class Kvctl {
    /**
     * A command that takes longer than this is considered hung. The limit is high because one command runs all the
     * README examples.
     */
    private static final long MAX_SECONDS = 1_100;

    /**
     * Timeout for requests that are expected to succeed. On a busy machine any process may stall for several seconds,
     * which can trigger elections. Tests that expect a failure or a fast response set their own timeout.
     */
    private static final int PATIENCE_S = 60;

    /** The 1-based index of this JVM among the test JVMs that run in parallel. */
    static final int FORK = Integer.getInteger("kvctl.fork", 1);

    private static final int FORKS = 4;

    private static final int PORTS = 22_000 / FORKS;

    /**
     * JVM option that delays JIT compilation. Without it, a node in a short test spends a third of its CPU time
     * compiling code that it rarely runs again.
     */
    static final String QUICK_NODES = "--jvm-arg=-XX:CompileThresholdScaling=10";

    private final Path home;
    private final Path jar;
    private final Path cache;
    private final int basePort;
    private final List<String> prefix;
    private final Map<String, String> environment;
    private int runs;

    /** The exit code, standard output and standard error of a finished command. */
    record Ran(int code, String out, String err) {
        Ran succeeds() {
            assertThat(code).as("%s%n%s", out, err).isZero();
            return this;
        }

        Ran fails(int expected) {
            assertThat(code).as("%s%n%s", out, err).isEqualTo(expected);
            return this;
        }
    }

    /** A command that is still running, and the files that receive its output. */
    record Running(Process process, Path out, Path err) {
        String said() {
            return read(err);
        }

        Ran end() throws InterruptedException {
            assertThat(process.waitFor(MAX_SECONDS, TimeUnit.SECONDS)).isTrue();
            return new Ran(process.exitValue(), read(out), read(err));
        }
    }

    /**
     * Creates a runner whose nodes use the class data sharing (CDS) archive that all tests share, which halves their
     * startup cost.
     */
    Kvctl(Path home) throws IOException {
        this(home, Shipped.COMMAND, Shipped.cache());
    }

    /**
     * Creates a runner for a specific jar.
     *
     * @param jar the jar to run instead of the packaged one
     * @param cache the directory in which kvctl looks for class data sharing (CDS) archives
     */
    Kvctl(Path home, Path jar, Path cache) throws IOException {
        this.home = home;
        this.jar = jar;
        this.cache = cache;
        this.basePort = freePorts(9);
        this.prefix = List.of();
        this.environment = Map.of();
        // Aborting the tests terminates their process group, but detached nodes are not in that group.
        Runtime.getRuntime().addShutdownHook(new Thread(this::signalNodes, "last-nodes"));
    }

    private Kvctl(Kvctl same, Path home, List<String> prefix, Map<String, String> environment) {
        this.home = home;
        this.jar = same.jar;
        this.cache = same.cache;
        this.basePort = same.basePort;
        this.prefix = prefix;
        this.environment = environment;
    }

    /**
     * Returns a runner with the same jar and ports that uses a subdirectory as its home, starts each command with the
     * given prefix, and sets additional environment variables.
     */
    Kvctl inside(String place, List<String> words, Map<String, String> more) {
        return new Kvctl(this, home.resolve(place), words, more);
    }

    private static final class InProcess {
        static final ShippedJar SHIPPED = new ShippedJar(Shipped.COMMAND);
    }

    int basePort() {
        return basePort;
    }

    /**
     * Creates a client with the same request timeout as the commands.
     *
     * @param ports ports of nodes, of which at least one must be running; the client discovers the others
     */
    static KvClient client(int... ports) {
        return KvClient.builder()
                .endpoints(IntStream.of(ports)
                        .mapToObj(port -> "127.0.0.1:" + port)
                        .toList())
                .requestTimeoutMs(PATIENCE_S * 1000)
                .build();
    }

    ClusterDir cluster(String name) {
        return ClusterDir.of(home, name);
    }

    /**
     * Runs a command and waits for its result. The command runs in this JVM unless this runner has a different jar, a
     * command prefix or additional environment variables.
     */
    Ran run(String... words) throws IOException, InterruptedException {
        if (!jar.equals(Shipped.COMMAND) || !prefix.isEmpty() || !environment.isEmpty()) {
            return runAlone(words);
        }
        Files.createDirectories(home);
        Map<String, String> own = new HashMap<>(System.getenv());
        setting(own);
        return InProcess.SHIPPED.run(own, words);
    }

    /**
     * Runs a command in a separate process and waits for its result. Use this for commands that need their own file
     * locks or signal handling.
     */
    Ran runAlone(String... words) throws IOException, InterruptedException {
        Running running = start(words);
        try {
            return running.end();
        } finally {
            running.process().destroyForcibly();
        }
    }

    /**
     * Starts a cluster with {@link #QUICK_NODES} and leaves it running.
     *
     * @param args additional arguments for {@code cluster up}; without {@code -f}, the nodes use ports starting at
     *     {@link #basePort}
     */
    Ran up(String... words) throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(List.of("cluster", "up", "--detach", "--wait", "120s", QUICK_NODES));
        all.addAll(List.of(words));
        if (!all.contains("-f")) {
            all.addAll(List.of("--base-port", Integer.toString(basePort)));
        }
        return run(all.toArray(String[]::new)).succeeds();
    }

    /** Runs a shell script in which {@code $KVCTL} is the command that starts this runner's jar. */
    Ran script(Path script) throws IOException, InterruptedException {
        return script("sh", script);
    }

    Ran script(String shell, Path script) throws IOException, InterruptedException {
        Running running = started(List.of(shell, script.toString()));
        try {
            return running.end();
        } finally {
            running.process().descendants().forEach(ProcessHandle::destroyForcibly);
            running.process().destroyForcibly();
        }
    }

    Running start(String... words) throws IOException {
        List<String> command = new ArrayList<>(prefix);
        command.addAll(java());
        command.addAll(List.of(words));
        return started(command);
    }

    private List<String> java() {
        List<String> words = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:CompileThresholdScaling=5", // Same as in the launcher script.
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:ArchiveRelocationMode=0", // Same as in the launcher script.
                "-XX:+UseSerialGC",
                "-XX:-UsePerfData"));
        Path archive = new CdsArchive(Map.of("XDG_CACHE_HOME", cache.toString()), jar).command();
        if (Files.exists(archive)) {
            words.addAll(List.of("-Xshare:auto", "-XX:SharedArchiveFile=" + archive));
        }
        words.addAll(List.of("-jar", jar.toString()));
        return words;
    }

    private Running started(List<String> command) throws IOException {
        runs++;
        Files.createDirectories(home);
        Path out = home.resolve("run-" + runs + ".out");
        Path err = home.resolve("run-" + runs + ".err");
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectInput(Path.of("/dev/null").toFile())
                .redirectOutput(out.toFile())
                .redirectError(err.toFile());
        setting(builder.environment());
        return new Running(builder.start(), out, err);
    }

    private void setting(Map<String, String> variables) {
        variables.keySet().removeIf(name -> name.startsWith("KVCTL_"));
        variables.put("KVCTL", String.join(" ", java()));
        variables.put("KVCTL_HOME", home.toString());
        variables.put("KVCTL_TIMEOUT", PATIENCE_S + "s");
        variables.put("PORT", Integer.toString(basePort + 5));
        variables.put("XDG_CACHE_HOME", cache.toString());
        variables.putAll(environment);
    }

    /**
     * Waits until the node has applied all entries that its groups have committed. An acknowledged write is only
     * guaranteed to be on a majority. A lagging node would receive it later and overwrite any changes that the test has
     * made to its files in the meantime.
     */
    void awaitApplied(String cluster, String node) {
        ClusterDir dir = cluster(cluster);
        await().atMost(PATIENCE_S, TimeUnit.SECONDS).until(() -> {
            Survey survey = Survey.of(dir, dir.endpoints().nodes(), PATIENCE_S * 1000);
            NodeStatus status = survey.answers().get(node);
            return status != null
                    && status.replicas().stream().allMatch(replica -> {
                        String leader = survey.leader(replica.group());
                        return leader != null
                                && replica.lastApplied()
                                        >= survey.replica(leader, replica.group())
                                                .commitIndex();
                    });
        });
    }

    /**
     * Terminates all processes that a test may have left behind. Nodes without a launcher are killed, which takes a
     * tenth of the time of a graceful shutdown. Graceful shutdown has its own tests.
     */
    void cleanUp() throws IOException, InterruptedException {
        if (clusters().stream()
                .anyMatch(
                        name -> cluster(name).launch().flatMap(Launch::launcher).isPresent())) {
            run("cluster", "down", "--all", "--purge", "--yes");
        }
        for (ClusterDir dir : ofPrograms()) {
            new ProcessManager(dir).endStage();
        }
        killNodes();
    }

    /** Kills all nodes in this home directory without a graceful shutdown, and waits for them to exit. */
    void killNodes() {
        if (!nodes().isEmpty()) {
            await().atMost(MAX_SECONDS, TimeUnit.SECONDS).until(() -> {
                signalNodes(); // Repeat the kill, because some nodes may have been about to start.
                return nodes().isEmpty();
            });
        }
    }

    private void signalNodes() {
        nodes().forEach(node -> ProcessHandle.of(node.pid()).ifPresent(ProcessHandle::destroyForcibly));
        for (ClusterDir dir : ofPrograms()) {
            try {
                ProgramHostDir.of(dir).process().ifPresent(ProcessRef::kill);
            } catch (IOException e) {
                throw new java.io.UncheckedIOException(e);
            }
        }
    }

    /**
     * Returns the clusters that run external programs. The directories are opened by path and not by cluster name,
     * because a separately mounted disk also has a {@code lost+found} directory there.
     */
    private List<ClusterDir> ofPrograms() {
        return clusters().stream()
                .map(name -> new ClusterDir(home.resolve("clusters").resolve(name)))
                .filter(ProgramHostDir::isIn)
                .toList();
    }

    private List<OrphanProcess> nodes() {
        return OrphanProcess.all().stream()
                .filter(node -> node.dataDir().startsWith(home))
                .toList();
    }

    private List<String> clusters() {
        String[] found = home.resolve("clusters").toFile().list();
        return found == null ? List.of() : List.of(found);
    }

    private static String read(Path file) {
        try {
            return Files.readString(file, UTF_8);
        } catch (IOException e) {
            throw new java.io.UncheckedIOException(e);
        }
    }

    /**
     * Returns the first of {@code count} consecutive free ports below the ephemeral port range. Parallel test JVMs use
     * disjoint ranges, so that a node's port is not taken while the node is down.
     */
    private static int freePorts(int count) throws IOException {
        int range = 10_000 + (FORK - 1) % FORKS * PORTS;
        while (true) {
            int base = ThreadLocalRandom.current().nextInt(range, range + PORTS - count);
            boolean free = true;
            for (int port = base; port < base + count && free; port++) {
                try (ServerSocket socket = new ServerSocket()) {
                    socket.bind(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), port));
                } catch (java.net.BindException e) {
                    free = false;
                }
            }
            if (free) {
                return base;
            }
        }
    }
}
