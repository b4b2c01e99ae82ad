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
 * Archives of loaded classes (CDS), for nodes, for commands, and for the verbs that read or write one key: a Java
 * machine that maps one starts with about half the work, and several share its pages. Made for one jar and one Java
 * version; anything else ignores them.
 *
 * <p>They lie in CACHE/kvctl/PATH-OF-THE-JAR/{node,command,data}-JAVA.jsa, so that the shell script before the jar
 * finds its own without asking a Java machine. Only one that is newer than the jar is used: a machine that is given an
 * archive that does not fit starts slower than one that is given none.
 */
public final class CdsArchive {
    private static final long STEP_MS = 25;
    private static final long NODE_READY_MS = 60_000;
    private static final long CHILD_MS = 120_000;

    /** From this version on a machine can take classes from an archive as they are once they were linked. */
    private static final int LINKS = 24;

    /** The machines that list classes end before the second compiler is of use. */
    private static final String QUICK = "-XX:TieredStopAtLevel=1";

    /** Ctrl-C in the terminal is not meant for it. */
    private static final String BESIDE = "trap '' INT HUP TSTP; exec nice -n 19 \"$@\"";

    /** One of each command that needs no parser, and at the end a key that is missing. The shell script knows them, too. */
    public static final List<String> PLAIN = List.of("put a 1", "append a 2", "get a", "delete a", "get a");

    /** The first node lists its classes; the second is there so that those of links and elections are among them. */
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

    /** For {@link #PLAIN} commands alone: what it holds is taken in at every start, needed or not. */
    public Path data() {
        return file("data");
    }

    private Path file(String kind) {
        return dir.resolve(kind + "-" + System.getProperty("java.version") + ".jsa");
    }

    /** The option that makes a node's machine use its archive, if there is one that fits. */
    public Optional<String> nodeFlag() {
        return isNewer(node()) ? Optional.of("-XX:SharedArchiveFile=" + node()) : Optional.empty();
    }

    /** All three are there, and were made for this jar. */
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
     * Has them made by a process of its own that gives way to all others, unless they are there or that was tried
     * before. Nobody waits for it, and nobody hears of it if it fails: it only saves time.
     *
     * @return whether it was started
     */
    public boolean buildLater() {
        Path tried = dir.resolve("tried-" + System.getProperty("java.version"));
        if (isComplete() || isNewer(tried)) {
            return false;
        }
        try {
            ClusterDir.createDirectories(dir);
            Files.deleteIfExists(tried);
            Files.createFile(tried); // Of several that come here at the same time one goes on.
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
     * Makes them, by running a cluster of two nodes for a moment and talking to it. @throws IOException with one line
     */
    public void build() throws IOException {
        Path temp = Files.createTempDirectory("kvctl-setup");
        try {
            Path nodeList = temp.resolve("node.list");
            Path commandList = temp.resolve("command.list");
            Path dataList = temp.resolve("data.list");
            listClasses(temp, nodeList, commandList, dataList);
            dump(nodeList, node(), temp, "-XX:+UseSerialGC");
            // With this collector alone an archive gets objects, too, which commands can use.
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
                    classes.add(each.replaceFirst(" id: \\d+$", "")); // Numbers are of that one list.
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

    /** Writes down which classes a command needs that finds its cluster as commands do; it may also find nothing. */
    private void listCommand(Path temp, Path list, String... command) throws IOException {
        List<String> words = new ArrayList<>(List.of("-XX:DumpLoadedClassList=" + list, "-XX:+UseSerialGC", QUICK));
        words.addAll(List.of("-cp", jar.toString(), mainClass()));
        words.addAll(List.of(command));
        await(java(temp, words));
    }

    /** What starts the jar, by its own word. */
    private String mainClass() throws IOException {
        try (JarFile open = new JarFile(jar.toFile())) {
            return open.getManifest().getMainAttributes().getValue(Attributes.Name.MAIN_CLASS);
        }
    }

    private static Path home(Path temp) {
        return temp.resolve("home");
    }

    /**
     * Asks the node by HTTP or as a client of Redis: the first client that does so should not wait for classes either.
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
            return false; // Not yet.
        }
    }

    /** An archive appears as a whole or not at all. */
    private void dump(Path classList, Path archive, Path temp, String... options) throws IOException {
        ClusterDir.createDirectories(archive.getParent());
        // Two that make one at the same time must not write into the same file.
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
