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
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import kvctl.cli.BuildArtifacts;
import kvctl.cli.HintChecker;
import kvctl.client.KvClient;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.process.CdsArchive;
import kvctl.cluster.process.DiscoveredNodeProcess;
import kvctl.cluster.process.NodeProcessManager;
import kvctl.cluster.view.ClusterState;
import kvctl.cluster.view.StatusProbe;
import kvctl.protocol.NodeStatus;

/**
 * Runs commands of the packaged kvctl jar as a user would, with a dedicated home directory and a dedicated range of
 * ports.
 */
public final class KvctlRunner {
    /**
     * A command that takes longer than this is considered hung. The limit is high because one command runs all the
     * README examples.
     */
    private static final long COMMAND_TIMEOUT_S = 1_100;

    /**
     * Timeout for requests that are expected to succeed. On a busy machine any process may stall for several seconds,
     * which can trigger elections. Tests that expect a failure or a fast response set their own timeout.
     */
    private static final int REQUEST_TIMEOUT_S = 60;

    /** The 1-based index of this JVM among the test JVMs that run in parallel. */
    public static final int FORK_NUMBER = Integer.getInteger("kvctl.fork", 1);

    private static final int MAX_FORKS = 4;

    private static final int PORTS_PER_FORK = 22_000 / MAX_FORKS;

    /**
     * JVM option that disables the C2 compiler and its profiling, because a node in a test exits before they pay off.
     * The C1 compiler must not be delayed: an idle node's heartbeats cost several times as much in the interpreter.
     */
    public static final String FAST_STARTUP_ARG = "--jvm-arg=-XX:TieredStopAtLevel=1";

    /** Numbers the output files of commands. All runners use one counter, because several can have the same home. */
    private static final AtomicInteger RUN_COUNT = new AtomicInteger();

    private final Path home;
    private final Path jar;
    private final Path cache;
    private final int basePort;
    private final List<String> prefix;
    private final Map<String, String> environment;

    /** The exit code, standard output and standard error of a finished command. */
    public record CommandResult(int code, String out, String err) {
        /** Drops the announcements of waits, because the load of the machine decides whether they appear. */
        public CommandResult {
            err = err.replaceAll("(?m)^Waiting for (?!the lock).*\\R", "");
        }

        public CommandResult assertSuccess() {
            assertThat(code).as("%s%n%s", out, err).isZero();
            return this;
        }

        public CommandResult assertExitCode(int expected) {
            assertThat(code).as("%s%n%s", out, err).isEqualTo(expected);
            return this;
        }
    }

    /**
     * A command that is still running, and the files that receive its output.
     *
     * @param isCurrentBuild whether the command runs the jar under test, whose hints are checked
     */
    public record RunningCommand(Process process, Path out, Path err, boolean isCurrentBuild) {
        public String readStderr() {
            return readFile(err);
        }

        public CommandResult awaitExit() throws InterruptedException {
            assertThat(process.waitFor(COMMAND_TIMEOUT_S, TimeUnit.SECONDS)).isTrue();
            CommandResult result = new CommandResult(process.exitValue(), readFile(out), readFile(err));
            if (isCurrentBuild) {
                HintChecker.checkStderr(result.err());
            }
            return result;
        }
    }

    /**
     * Creates a kvctl command runner whose nodes use the class data sharing (CDS) archive that all tests share, which
     * halves their startup cost.
     */
    public KvctlRunner(Path home) throws IOException {
        this(home, BuildArtifacts.COMMAND, BuildArtifacts.cdsCacheDir());
    }

    /**
     * Creates a kvctl command runner for a specific jar.
     *
     * @param jar the jar to run instead of the packaged one
     * @param cache the directory in which kvctl looks for class data sharing (CDS) archives
     */
    public KvctlRunner(Path home, Path jar, Path cache) throws IOException {
        this.home = home;
        this.jar = jar;
        this.cache = cache;
        this.basePort = findFreePortRange(9);
        this.prefix = List.of();
        this.environment = Map.of();
        // Aborting the tests terminates their process group, but detached nodes are not in that group.
        Runtime.getRuntime().addShutdownHook(new Thread(this::sendKillSignals, "last-nodes"));
    }

    private KvctlRunner(KvctlRunner parent, Path home, List<String> prefix, Map<String, String> environment) {
        this.home = home;
        this.jar = parent.jar;
        this.cache = parent.cache;
        this.basePort = parent.basePort;
        this.prefix = prefix;
        this.environment = environment;
    }

    /**
     * Returns a kvctl command runner with the same jar and ports that uses a subdirectory as its home, starts each
     * command with the given prefix, and sets additional environment variables.
     */
    public KvctlRunner withHomeAndEnvironment(
            String homeSubdir, List<String> commandPrefix, Map<String, String> extraEnvironment) {
        return new KvctlRunner(this, home.resolve(homeSubdir), commandPrefix, extraEnvironment);
    }

    private static final class InProcessRunnerHolder {
        static final InProcessJarRunner INSTANCE = new InProcessJarRunner(BuildArtifacts.COMMAND);
    }

    public int basePort() {
        return basePort;
    }

    /**
     * Creates a client with the same request timeout as the commands.
     *
     * @param ports ports of nodes, of which at least one must be running; the client discovers the others
     */
    public static KvClient newClient(int... ports) {
        return KvClient.builder()
                .endpoints(IntStream.of(ports)
                        .mapToObj(port -> "127.0.0.1:" + port)
                        .toList())
                .requestTimeout(Duration.ofSeconds(REQUEST_TIMEOUT_S))
                .build();
    }

    public ClusterDir clusterDir(String name) {
        return ClusterDir.of(home, name);
    }

    /**
     * Runs a command and waits for its result. The command runs in this JVM unless this runner has a different jar, a
     * command prefix or additional environment variables.
     */
    public CommandResult run(String... args) throws IOException, InterruptedException {
        if (!jar.equals(BuildArtifacts.COMMAND) || !prefix.isEmpty() || !environment.isEmpty()) {
            return runInSubprocess(args);
        }
        return runInProcess(() -> {}, args);
    }

    /** Runs a command of the packaged jar in this JVM. It waits for {@code onMessage} whenever it writes to stderr. */
    public CommandResult runInProcess(Runnable onMessage, String... args) throws IOException {
        Files.createDirectories(home);
        Map<String, String> variables = new HashMap<>(System.getenv());
        configureEnvironment(variables);
        CommandResult result = InProcessRunnerHolder.INSTANCE.run(variables, onMessage, args);
        HintChecker.checkStderr(result.err());
        return result;
    }

    /**
     * Runs a command in a separate process and waits for its result. Use this for commands that need their own file
     * locks or signal handling.
     */
    public CommandResult runInSubprocess(String... args) throws IOException, InterruptedException {
        RunningCommand running = startCommand(args);
        try {
            return running.awaitExit();
        } finally {
            running.process().destroyForcibly();
        }
    }

    /**
     * Starts a cluster with {@link #FAST_STARTUP_ARG} and leaves it running.
     *
     * @param args additional arguments for {@code cluster up}; without {@code -f}, the nodes use ports starting at
     *     {@link #basePort}
     */
    public CommandResult startCluster(String... args) throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(List.of("cluster", "up", "--detach", "--wait", "120s", FAST_STARTUP_ARG));
        all.addAll(List.of(args));
        if (!all.contains("-f")) {
            all.addAll(List.of("--base-port", Integer.toString(basePort)));
        }
        return run(all.toArray(String[]::new)).assertSuccess();
    }

    /** Runs a shell script in which {@code $KVCTL} is the path of this runner's executable. */
    public CommandResult runScript(Path script) throws IOException, InterruptedException {
        return runScript("sh", script);
    }

    public CommandResult runScript(String shell, Path script) throws IOException, InterruptedException {
        RunningCommand running = startProcess(List.of(shell, script.toString()));
        try {
            return running.awaitExit();
        } finally {
            running.process().descendants().forEach(ProcessHandle::destroyForcibly);
            running.process().destroyForcibly();
        }
    }

    public RunningCommand startCommand(String... args) throws IOException {
        List<String> command = new ArrayList<>(prefix);
        command.addAll(javaCommand());
        command.addAll(List.of(args));
        return startProcess(command);
    }

    private List<String> javaCommand() {
        List<String> args = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:CompileThresholdScaling=5", // kvctl's launcher script sets the same JVM option.
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:ArchiveRelocationMode=0", // kvctl's launcher script sets the same JVM option.
                "-XX:+UseSerialGC",
                "-XX:-UsePerfData"));
        Path archive = new CdsArchive(Map.of("XDG_CACHE_HOME", cache.toString()), jar).cliArchivePath();
        if (Files.exists(archive)) {
            args.addAll(List.of("-Xshare:auto", "-XX:SharedArchiveFile=" + archive));
        }
        args.addAll(List.of("-jar", jar.toString()));
        return args;
    }

    private RunningCommand startProcess(List<String> command) throws IOException {
        int run = RUN_COUNT.incrementAndGet();
        Files.createDirectories(home);
        Path out = home.resolve("run-" + run + ".out");
        Path err = home.resolve("run-" + run + ".err");
        ProcessBuilder builder = new ProcessBuilder(command)
                .redirectInput(ProcessBuilder.Redirect.DISCARD.file())
                .redirectOutput(out.toFile())
                .redirectError(err.toFile());
        configureEnvironment(builder.environment());
        return new RunningCommand(builder.start(), out, err, jar.equals(BuildArtifacts.COMMAND));
    }

    public void configureEnvironment(Map<String, String> variables) {
        variables.keySet().removeIf(name -> name.startsWith("KVCTL_"));
        variables.put("KVCTL", jar.toString());
        variables.put("KVCTL_HOME", home.toString());
        variables.put("KVCTL_TIMEOUT", REQUEST_TIMEOUT_S + "s");
        variables.put("PORT", Integer.toString(basePort + 5));
        variables.put("XDG_CACHE_HOME", cache.toString());
        variables.putAll(environment);
    }

    /**
     * Waits until the node has applied all entries that its groups have committed. An acknowledged write is only
     * guaranteed to be on a majority. A lagging node would receive it later and overwrite any changes that the test has
     * made to its files in the meantime.
     */
    public void awaitCommittedEntriesApplied(String cluster, String node) {
        ClusterDir dir = clusterDir(cluster);
        await().atMost(REQUEST_TIMEOUT_S, TimeUnit.SECONDS).until(() -> {
            ClusterState poll = StatusProbe.poll(dir, dir.endpoints().nodes(), REQUEST_TIMEOUT_S * 1000);
            NodeStatus status = poll.answers().get(node);
            return status != null
                    && status.replicas().stream().allMatch(replica -> {
                        String leader = poll.leaderName(replica.group());
                        return leader != null
                                && replica.lastApplied()
                                        >= poll.replica(leader, replica.group()).commitIndex();
                    });
        });
    }

    /**
     * Terminates all processes that a test may have left behind. Nodes without a launcher are killed, which takes a
     * tenth of the time of a graceful shutdown. Graceful shutdown has its own tests.
     */
    public void cleanUp() throws IOException, InterruptedException {
        if (clusterNames().stream()
                .anyMatch(name ->
                        clusterDir(name).launch().flatMap(Launch::launcher).isPresent())) {
            run("cluster", "down", "--all", "--purge", "--yes");
        }
        for (ClusterDir dir : externalProgramClusters()) {
            new NodeProcessManager(dir).stopProgramHost();
        }
        killNodes();
    }

    /** Kills all nodes in this home directory without a graceful shutdown, and waits for them to exit. */
    public void killNodes() {
        // The search is repeated, because some nodes may have been about to start.
        for (List<ProcessRef> nodes = findNodeProcesses(); !nodes.isEmpty(); nodes = findNodeProcesses()) {
            sendKillSignals();
            awaitExit(nodes);
        }
    }

    /** Waits until processes have closed their files and ports, which is after their command lines have disappeared. */
    private static void awaitExit(List<ProcessRef> processes) {
        await().atMost(COMMAND_TIMEOUT_S, TimeUnit.SECONDS)
                .until(() -> processes.stream().allMatch(process -> process.id().hasExited()));
    }

    private void sendKillSignals() {
        findNodeProcesses().forEach(ProcessRef::kill);
        for (ClusterDir dir : externalProgramClusters()) {
            try {
                ProgramHostDir.forCluster(dir).findRunningHostProcess().ifPresent(ProcessRef::kill);
            } catch (IOException e) {
                throw new java.io.UncheckedIOException(e);
            }
        }
    }

    /**
     * Returns the clusters that run external programs. The directories are opened by path and not by cluster name,
     * because a separately mounted disk also has a {@code lost+found} directory there.
     */
    private List<ClusterDir> externalProgramClusters() {
        return clusterNames().stream()
                .map(name -> new ClusterDir(home.resolve("clusters").resolve(name)))
                .filter(ProgramHostDir::existsIn)
                .toList();
    }

    public List<ProcessRef> findNodeProcesses() {
        return DiscoveredNodeProcess.findAll().stream()
                .filter(node -> node.dataDir().startsWith(home))
                .flatMap(node -> ProcessRef.of(node.pid()).stream())
                .toList();
    }

    private List<String> clusterNames() {
        String[] found = home.resolve("clusters").toFile().list();
        return found == null ? List.of() : List.of(found);
    }

    private static String readFile(Path file) {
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
    public static int findFreePortRange(int count) throws IOException {
        int range = 10_000 + (FORK_NUMBER - 1) % MAX_FORKS * PORTS_PER_FORK;
        while (true) {
            int base = ThreadLocalRandom.current().nextInt(range, range + PORTS_PER_FORK - count);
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
