package kvctl.cluster.process;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.jar.Attributes;
import java.util.jar.JarFile;
import kvctl.client.Credentials;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.Probe;
import kvctl.node.topology.Topology;
import kvctl.protocol.Hello;
import kvctl.protocol.NodeStatus;

/**
 * Builds and locates the class data sharing (CDS) archives that speed up JVM startup: one for nodes, one for commands
 * in general, and one for commands that read or write a single key. A JVM that maps an archive starts with about half
 * the work, and several JVMs share its pages. An archive is valid only for the jar and Java version that it was built
 * with and is ignored otherwise.
 *
 * <p>The archives are stored as CACHE/kvctl/PATH-OF-THE-JAR/{node,command,data}-JAVA.jsa, so that the launcher script
 * prepended to the jar can find them without starting a JVM. An archive is used only if it is newer than the jar,
 * because a JVM starts more slowly with a mismatched archive than with none.
 */
public final class CdsArchive {
    private static final long STEP_MS = 25;
    private static final long NODE_READY_MS = 60_000;
    private static final long CHILD_MS = 120_000;

    /** The first Java version that can load classes from an archive in an already linked state. */
    private static final int LINKS = 24;

    /** Disables the C2 compiler, because the JVMs that record class lists exit before it would pay off. */
    private static final String QUICK = "-XX:TieredStopAtLevel=1";

    /** Runs the background build at the lowest priority and makes it ignore terminal signals such as Ctrl-C. */
    private static final String BESIDE = "trap '' INT HUP TSTP; exec nice -n 19 \"$@\"";

    /**
     * One example of each command that runs without the full command-line parser, followed by a read of a missing key.
     * The launcher script recognizes the same commands.
     */
    public static final List<String> PLAIN = List.of("put a 1", "append a 2", "get a", "delete a", "get a");

    /**
     * The topology of the temporary cluster. The first node records the classes that it loads; the second ensures that
     * these include the classes for peer connections and elections.
     */
    private static final String TOPOLOGY = """
            cluster: setup
            nodes: { n1: { port: %d }, n2: { port: %d } }
            controller: [n1]
            groups: { g1: [n1, n2] }
            node: { faults: true }
            """;

    private final Path dir;
    private final Path jar;

    public CdsArchive(Map<String, String> env, Path jar) {
        this.jar = jar;
        String cache = env.getOrDefault("XDG_CACHE_HOME", "");
        Path base =
                cache.isEmpty() || !Path.of(cache).isAbsolute() ? Home.user(env).resolve(".cache") : Path.of(cache);
        this.dir = base.resolve("kvctl").resolve(jar.getRoot().relativize(jar));
    }

    public Path node() {
        return file("node");
    }

    public Path command() {
        return file("command");
    }

    /**
     * Returns the archive for the {@link #FAST_PATH_COMMANDS}. It contains only their classes, because everything in it
     * is loaded at each start, whether needed or not.
     */
    public Path data() {
        return file("data");
    }

    private Path file(String kind) {
        return dir.resolve(kind + "-" + System.getProperty("java.version") + ".jsa");
    }

    /** Returns the JVM option that makes a node use its archive, or empty if there is no up-to-date archive. */
    public Optional<String> nodeFlag() {
        return isNewer(node()) ? Optional.of("-XX:SharedArchiveFile=" + node()) : Optional.empty();
    }

    /** Returns true if all three archives exist and are newer than the jar. */
    public boolean isComplete() {
        return isNewer(data()) && isNewer(command()) && isNewer(node());
    }

    private boolean isNewer(Path file) {
        try {
            return Files.getLastModifiedTime(file).compareTo(Files.getLastModifiedTime(jar)) > 0;
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Builds the archives in a low-priority background process, unless they exist or a build was already attempted for
     * this jar. The build is not awaited and its failure is not reported, because the archives are only an
     * optimization.
     *
     * @return whether a build was started
     */
    public boolean buildLater() {
        Path tried = dir.resolve("tried-" + System.getProperty("java.version"));
        if (isComplete() || isNewer(tried)) {
            return false;
        }
        try {
            ClusterDir.createDirectories(dir);
            Files.deleteIfExists(tried);
            Files.createFile(tried); // If several commands race here, only one succeeds.
            List<String> words = new ArrayList<>(List.of("/bin/sh", "-c", BESIDE, "sh"));
            words.addAll(List.of(java(), "-jar", jar.toString(), "setup"));
            new ProcessBuilder(words)
                    .directory(dir.toFile())
                    .redirectInput(Path.of("/dev/null").toFile())
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .redirectError(ProcessBuilder.Redirect.DISCARD)
                    .start();
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /**
     * Builds the archives by briefly running a two-node cluster and sending requests to it.
     *
     * @throws IOException if the build fails; the message is a single line
     */
    public void build() throws IOException {
        Path temp = Files.createTempDirectory("kvctl-setup");
        try {
            Path nodeList = temp.resolve("node.list");
            Path commandList = temp.resolve("command.list");
            Path dataList = temp.resolve("data.list");
            listClasses(temp, nodeList, commandList, dataList);
            dump(nodeList, node(), temp, "-XX:+UseSerialGC");
            // Only with G1 does an archive also include heap objects, which commands can use.
            dump(commandList, command(), temp, "-XX:+UseG1GC", "-Xmx128m");
            String link = Runtime.version().feature() < LINKS ? "-Xshare:dump" : "-XX:+AOTClassLinking";
            dump(dataList, data(), temp, "-XX:+UseG1GC", "-Xmx128m", link);
        } finally {
            ClusterDir.deleteTree(temp);
        }
    }

    private void listClasses(Path temp, Path nodeList, Path commandList, Path dataList) throws IOException {
        int port = freePort();
        Path file = Files.writeString(
                temp.resolve("topology.yaml"), String.format(Locale.ROOT, TOPOLOGY, port, freePortBeside(port)));
        List<Process> started = new ArrayList<>();
        try {
            started.add(startNode(temp, file, "n1", "-XX:DumpLoadedClassList=" + nodeList));
            started.add(startNode(temp, file, "n2"));
            awaitLeader(started, new Endpoints.Node(1, "n1", Topology.DEFAULT_HOST, port));
            say(port, "GET /v1/kv/a HTTP/1.0\r\n\r\n");
            say(port, "get a\r\nquit\r\n");
            List<Endpoints.Node> nodes = List.of(new Endpoints.Node(1, "n1", Topology.DEFAULT_HOST, port));
            ClusterDir.of(home(temp), "setup").write(new Endpoints("", 1, 0, "", "", nodes));
            String up = "cluster up -f " + file.getFileName() + " --name plan --dry-run";
            listCommand(temp, commandList, "--keep-going", "-e", "put a 1", "-e", "get a", "-e", "status", "-e", up);
            Set<String> classes = new LinkedHashSet<>();
            for (String line : PLAIN) {
                listCommand(temp, dataList, line.split(" "));
                for (String each : Files.readAllLines(dataList)) {
                    classes.add(each.replaceFirst(" id: \\d+$", "")); // Class ids are valid only within one list.
                }
            }
            Files.write(dataList, classes);
        } finally {
            started.forEach(node -> ProcessRef.of(node.pid()).ifPresent(ProcessRef::terminate));
            for (Process node : started) {
                await(node);
            }
        }
    }

    private Process startNode(Path temp, Path topology, String name, String... options) throws IOException {
        List<String> words = new ArrayList<>(Topology.Settings.DEFAULT.jvmFlags());
        words.addAll(List.of(options));
        words.addAll(List.of(QUICK, "-jar", jar.toString(), "node", "run"));
        words.addAll(List.of("--topology", topology.toString(), "--node", name));
        words.addAll(List.of("--data", temp.resolve(name).resolve("data").toString()));
        words.addAll(List.of("--log", temp.resolve(name).resolve("log").toString()));
        ProcessRef self = ProcessRef.self();
        words.addAll(List.of("--launcher", self.pid() + ":" + self.startMs()));
        return java(temp, words);
    }

    /**
     * Runs a command that locates its cluster in the normal way and records the classes that it loads. The exit code is
     * ignored, because a lookup may find nothing.
     */
    private void listCommand(Path temp, Path list, String... command) throws IOException {
        List<String> words = new ArrayList<>(List.of("-XX:DumpLoadedClassList=" + list, "-XX:+UseSerialGC", QUICK));
        words.addAll(List.of("-cp", jar.toString(), mainClass()));
        words.addAll(List.of(command));
        await(java(temp, words));
    }

    /** Returns the main class named in the jar's manifest. */
    private String mainClass() throws IOException {
        try (JarFile open = new JarFile(jar.toFile())) {
            return open.getManifest().getMainAttributes().getValue(Attributes.Name.MAIN_CLASS);
        }
    }

    private static Path home(Path temp) {
        return temp.resolve("home");
    }

    /**
     * Sends a raw HTTP or RESP request to the node, so that the classes for these protocols are archived and the first
     * such client does not wait for them to load.
     */
    private static void say(int port, String request) throws IOException {
        try (Socket socket = new Socket(Topology.DEFAULT_HOST, port)) {
            socket.setSoTimeout((int) NODE_READY_MS);
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            socket.getInputStream().readAllBytes();
        }
    }

    private static int freePort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getByName(Topology.DEFAULT_HOST))) {
            return socket.getLocalPort();
        }
    }

    private static int freePortBeside(int taken) throws IOException {
        int port = freePort();
        return port == taken ? freePortBeside(taken) : port;
    }

    private static void awaitLeader(List<Process> processes, Endpoints.Node node) throws IOException {
        BooleanSupplier hasEnded = () -> !processes.stream().allMatch(Process::isAlive);
        if (!Poll.until(NODE_READY_MS, STEP_MS, () -> isReady(node) || hasEnded.getAsBoolean())
                || hasEnded.getAsBoolean()) {
            throw new IOException("a node that was started for a moment did not become ready");
        }
    }

    private static boolean isReady(Endpoints.Node node) {
        try {
            NodeStatus status = Probe.ask(Hello.ofClient("setup", "setup"), Credentials.NONE, node, 1_000)
                    .status();
            return !status.replicas().isEmpty() && ClusterView.unready(status) == null;
        } catch (IOException e) {
            return false; // The node is not listening yet.
        }
    }

    /** Creates an archive from a class list and moves it into place atomically. */
    private void dump(Path classList, Path archive, Path temp, String... options) throws IOException {
        ClusterDir.createDirectories(archive.getParent());
        // Include the pid, so that concurrent builds do not write to the same file.
        Path made = archive.resolveSibling(
                archive.getFileName() + "." + ProcessHandle.current().pid());
        List<String> words = new ArrayList<>(List.of(options));
        words.addAll(List.of("-Xshare:dump", "-XX:SharedClassListFile=" + classList));
        words.addAll(List.of("-XX:SharedArchiveFile=" + made, "-jar", jar.toString()));
        try {
            runToEnd(temp, words.toArray(String[]::new));
            Files.move(made, archive, StandardCopyOption.ATOMIC_MOVE, StandardCopyOption.REPLACE_EXISTING);
        } finally {
            Files.deleteIfExists(made);
        }
    }

    private static void runToEnd(Path temp, String... words) throws IOException {
        Process process = java(temp, Arrays.asList(words));
        await(process);
        if (process.exitValue() != 0) {
            List<String> said = new LogTail(temp.resolve("out")).last(1);
            throw new IOException(said.isEmpty() ? "java ended with exit code " + process.exitValue() : said.get(0));
        }
    }

    private static String java() {
        return Path.of(System.getProperty("java.home"), "bin", "java").toString();
    }

    private static Process java(Path temp, List<String> words) throws IOException {
        List<String> command = new ArrayList<>(List.of(java()));
        command.addAll(words);
        ProcessBuilder builder = new ProcessBuilder(command);
        NodeLauncher.cleanse(builder.environment());
        builder.environment().put("KVCTL_HOME", home(temp).toString());
        return builder.directory(temp.toFile())
                .redirectInput(Path.of("/dev/null").toFile())
                .redirectOutput(
                        ProcessBuilder.Redirect.appendTo(temp.resolve("out").toFile()))
                .redirectErrorStream(true)
                .start();
    }

    private static void await(Process process) throws IOException {
        try {
            if (!process.waitFor(CHILD_MS, TimeUnit.MILLISECONDS)) {
                process.destroyForcibly();
                throw new IOException("java did not end within " + CHILD_MS / 1000 + " s");
            }
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
            throw new IOException("interrupted", e);
        }
    }
}
