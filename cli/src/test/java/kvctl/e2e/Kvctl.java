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

/** Runs the shipped jar as a user of one home would, with a range of ports for himself. */
final class Kvctl {
    /** A command that takes longer hangs; one types all of the READMEs. */
    private static final long MAX_SECONDS = 1_100;

    /**
     * What a request has that is to succeed: on a busy machine any process may be away for some seconds, and others
     * elect leaders because of that. Where one is to fail, or to be quick, the test says so.
     */
    private static final int PATIENCE_S = 60;

    /** Which of the processes that run tests side by side this is, from 1 on. */
    static final int FORK = Integer.getInteger("kvctl.fork", 1);

    private static final int FORKS = 4;

    private static final int PORTS = 22_000 / FORKS;

    /** A third of what a node of a short test does would be to compile code that it hardly runs again. */
    static final String QUICK_NODES = "--jvm-arg=-XX:CompileThresholdScaling=10";

    private final Path home;
    private final Path jar;
    private final Path cache;
    private final int basePort;
    private final List<String> prefix;
    private final Map<String, String> environment;
    private int runs;

    /** What a command did. */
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

    /** A command that still runs. */
    record Running(Process process, Path out, Path err) {
        String said() {
            return read(err);
        }

        Ran end() throws InterruptedException {
            assertThat(process.waitFor(MAX_SECONDS, TimeUnit.SECONDS)).isTrue();
            return new Ran(process.exitValue(), read(out), read(err));
        }
    }

    /** Its nodes start from the archive that all tests share: that is half the work of a start. */
    Kvctl(Path home) throws IOException {
        this(home, Shipped.COMMAND, Shipped.cache());
    }

    /**
     * @param jar runs instead of the shipped one
     * @param cache where it looks for archives of classes
     */
    Kvctl(Path home, Path jar, Path cache) throws IOException {
        this.home = home;
        this.jar = jar;
        this.cache = cache;
        this.basePort = freePorts(9);
        this.prefix = List.of();
        this.environment = Map.of();
        // Who cuts the tests short ends their group of processes, and detached nodes are in none.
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

    /** The same user elsewhere: his commands run behind these words, with more in their environment. */
    Kvctl inside(String place, List<String> words, Map<String, String> more) {
        return new Kvctl(this, home.resolve(place), words, more);
    }

    private static final class InProcess {
        static final ShippedJar SHIPPED = new ShippedJar(Shipped.COMMAND);
    }

    int basePort() {
        return basePort;
    }

    /** As patient as the commands. @param ports of nodes, one of them running; the others are found */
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

    /** In this process, unless it is about another jar or another place. */
    Ran run(String... words) throws IOException, InterruptedException {
        if (!jar.equals(Shipped.COMMAND) || !prefix.isEmpty() || !environment.isEmpty()) {
            return runAlone(words);
        }
        Files.createDirectories(home);
        Map<String, String> own = new HashMap<>(System.getenv());
        setting(own);
        return InProcess.SHIPPED.run(own, words);
    }

    /** As a process, for a command that is to be alone: with the locks of its process, and its signals. */
    Ran runAlone(String... words) throws IOException, InterruptedException {
        Running running = start(words);
        try {
            return running.end();
        } finally {
            running.process().destroyForcibly();
        }
    }

    /**
     * Starts a cluster and leaves it running, with {@link #QUICK_NODES}.
     *
     * @param words without {@code -f} it gets the ports from {@link #basePort} on
     */
    Ran up(String... words) throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(List.of("cluster", "up", "--detach", "--wait", "120s", QUICK_NODES));
        all.addAll(List.of(words));
        if (!all.contains("-f")) {
            all.addAll(List.of("--base-port", Integer.toString(basePort)));
        }
        return run(all.toArray(String[]::new)).succeeds();
    }

    /** Runs a shell script, which finds this jar in {@code $KVCTL}. */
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
                "-XX:CompileThresholdScaling=5", // As the launcher script has it.
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:ArchiveRelocationMode=0", // That, too.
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
     * Until the node has applied all that its groups have committed. A majority has a write when it is answered, and a
     * node that lacks it gets it later: over what a test has done to its files meanwhile.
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
     * Ends everything that a test may have left. Nodes without a launcher are killed: that takes a tenth of the time,
     * and to bring clusters down in order has tests of its own.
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

    /** Without a word to anybody. */
    void killNodes() {
        if (!nodes().isEmpty()) {
            await().atMost(MAX_SECONDS, TimeUnit.SECONDS).until(() -> {
                signalNodes(); // Some may have been about to start.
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

    /** Not by their names: a disk of its own has a folder lost+found there. */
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
     * The first of so many ports in a row that nobody listens on; below those that systems give to clients. Test
     * processes that run side by side have ranges of their own: a node that is down now keeps its port.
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
