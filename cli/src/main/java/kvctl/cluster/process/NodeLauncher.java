package kvctl.cluster.process;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.node.topology.Topology;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** Starts node processes of one cluster: which command line, whose signals, which files. */
public final class NodeLauncher {
    /**
     * A terminal sends Ctrl-C, Ctrl-Z and its hang-up to every process in front of it; the nodes are not meant. What is
     * ignored when a Java machine starts stays ignored. exec: the node keeps this shell's pid.
     */
    private static final String SHIELD = "trap '' INT HUP TSTP; exec \"$@\"";

    /**
     * The same in a session of its own: whoever ends the script that started a detached cluster, as {@code timeout} and
     * build servers do, ends all processes of its group. A Mac has no setsid, but Perl.
     */
    static final String SESSION = "trap '' INT HUP TSTP; "
            + "command -v setsid >/dev/null && exec setsid \"$@\"; "
            + "command -v perl >/dev/null && exec perl -MPOSIX -e 'POSIX::setsid(); exec @ARGV' \"$@\"; "
            + "exec \"$@\"";

    private static final String HEAP = "-Xm[nsx].*|-XX:\\w*HeapSize=.*";
    private static final String COLLECTOR = "-XX:[+-]Use\\w*GC|-XX:\\+AggressiveHeap";

    /** With no more processors than these, the second compiler and its counting take theirs from the nodes. */
    private static final int FEW_PROCESSORS = 4;

    /** Most of what a start runs a few hundred times is never run again, and not worth compiling. */
    private static final List<String> ONE_COMPILER =
            List.of("-XX:TieredStopAtLevel=1", "-XX:CompileThresholdScaling=2");

    /** A stage holds what waits for all programs. */
    private static final String STAGE_HEAP = "-Xmx1g";

    private final ClusterDir dir;
    private final Launch launch;
    private final Map<String, String> env;

    /** @param env of the command, which says where archives of classes are */
    public NodeLauncher(ClusterDir dir, Launch launch, Map<String, String> env) {
        this.dir = dir;
        this.launch = launch;
        this.env = env;
    }

    /** The words of the node's command, without the shield. */
    public List<String> command(Topology topology, Topology.Node node) {
        if (topology.program() != null) {
            return List.of(
                    "/bin/sh",
                    "-c",
                    ProgramCommand.of(dir, topology, node, Map.of()).line());
        }
        List<String> words = java(topology, node);
        words.addAll(List.of("-jar", jar().toString(), "node", "run"));
        words.addAll(List.of("--topology", dir.topologyFile().toString()));
        words.addAll(List.of("--node", node.name()));
        words.addAll(List.of("--data", dir.dataDir(node.name()).toString()));
        words.addAll(List.of("--log", dir.logDir(node.name()).toString()));
        if (dir.hasToken()) {
            words.addAll(List.of("--tokens", dir.tokensDir().toString()));
        }
        if (launch.insecure()) {
            words.add("--insecure");
        }
        // Without its start time, which every process reckons from the wall clock as it was when that process began.
        launch.launcher().ifPresent(ref -> words.addAll(List.of("--launcher", ref.pid() + ":0")));
        return words;
    }

    private List<String> java(Topology topology, Topology.Node node) {
        List<String> words = new ArrayList<>();
        words.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        words.addAll(node.settings().jvmFlags());
        if (topology.program() != null) {
            words.add(STAGE_HEAP);
        }
        // Only the second compiler uses the processor's instructions for ciphers.
        if (Runtime.getRuntime().availableProcessors() <= FEW_PROCESSORS
                && topology.service().tls().isEmpty()) {
            words.addAll(ONE_COMPILER);
        }
        if (launch.jvmArgs().stream().anyMatch(arg -> arg.matches(HEAP))) {
            words.removeIf(word -> word.startsWith("-Xms")); // It may be more than the user's heap has.
        }
        new CdsArchive(env, jar()).nodeFlag().ifPresent(words::add);
        if (launch.jvmArgs().stream().anyMatch(arg -> arg.matches(COLLECTOR))) {
            words.removeIf(word -> word.matches(COLLECTOR)); // Java takes no two.
        }
        words.addAll(launch.jvmArgs());
        return words;
    }

    /** Starts the node and records its process. */
    public Started start(Topology topology, Topology.Node node) throws IOException {
        Path out = outFile(dir, node.name());
        ClusterDir.createDirectories(out.getParent());
        ClusterDir.createDirectories(dir.dataDir(node.name()));
        if (!Files.exists(out)) {
            ClusterDir.writeAtomically(out, new byte[0]);
        }
        if (topology.program() != null) {
            return new ProgramHostLauncher(dir).start(node.name(), java(topology, node));
        }
        List<String> words =
                new ArrayList<>(List.of("/bin/sh", "-c", launch.launcher().isPresent() ? SHIELD : SESSION, "sh"));
        words.addAll(command(topology, node));
        Process process = start(new ProcessBuilder(words), out);
        record(dir, node.name(), process);
        return new Started.Child(process);
    }

    /** Starts a Java machine that reads nothing. @param out gets all that it writes */
    static Process start(ProcessBuilder builder, Path out) throws IOException {
        cleanse(builder.environment());
        return builder.directory(out.getParent().toFile())
                .redirectInput(ProcessBuilder.Redirect.from(Path.of("/dev/null").toFile()))
                .redirectOutput(ProcessBuilder.Redirect.appendTo(out.toFile()))
                .redirectErrorStream(true)
                .start();
    }

    static ProcessRef ref(Process process) {
        return ProcessRef.of(process.pid()).orElse(new ProcessRef(process.pid(), 0, ""));
    }

    static void record(ClusterDir dir, String node, Process process) throws IOException {
        ProcessRef ref = ref(process);
        long nowMs = System.currentTimeMillis();
        dir.write(
                node,
                dir.run(node)
                        .map(before -> before.with(ref, NodeRun.State.RUNNING, nowMs))
                        .orElse(new NodeRun(ref, NodeRun.State.RUNNING, nowMs)));
    }

    /**
     * Takes out what is for the user's commands, and what contradicts the heap and the collector of a node: of what a
     * company sets for all Java programs the rest holds. The launcher script does the same for commands.
     */
    public static void cleanse(Map<String, String> environment) {
        environment.keySet().removeIf(name -> name.startsWith("KVCTL_"));
        for (String name : List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS")) {
            environment.computeIfPresent(name, (key, options) -> {
                String kept = Stream.of(options.split(" "))
                        .filter(option -> !option.matches(HEAP + "|" + COLLECTOR))
                        .collect(Collectors.joining(" "));
                return kept.isEmpty() ? null : kept;
            });
        }
    }

    /** What the Java machine itself says, and what a node says before it has its log. */
    public static Path outFile(ClusterDir dir, String node) {
        return dir.logDir(node).resolve("node.out");
    }

    public static Path logFile(ClusterDir dir, String node) {
        return dir.logDir(node).resolve("node.log");
    }

    /** The file that this program runs from; a node needs it for the rights that only a jar's manifest can give. */
    public static Path jar() {
        try {
            Path path = Path.of(NodeLauncher.class
                    .getProtectionDomain()
                    .getCodeSource()
                    .getLocation()
                    .toURI());
            if (Files.isRegularFile(path)) {
                return path;
            }
            throw new UserException(
                    ExitCode.CONFIG, "Nodes can be started only by the packaged kvctl, not from " + path + ".", null);
        } catch (java.net.URISyntaxException e) {
            throw new IllegalStateException(e);
        }
    }
}
