package kvctl.cluster.process;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Launch;
import kvctl.cluster.local.LostDisks;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProcessRef;
import kvctl.cluster.local.StoredTopology;
import kvctl.cluster.platform.Platform;
import kvctl.node.topology.Topology;
import kvctl.platform.OperatingSystem;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/**
 * Launches the node processes of one cluster. It builds their command lines, shields them from terminal signals and
 * redirects their output to files.
 */
public final class NodeLauncher {

    private static final String HEAP_OPTION_PATTERN = "-Xm[nsx].*|-XX:\\w*HeapSize=.*";
    private static final String GC_OPTION_PATTERN = "-XX:[+-]Use\\w*GC|-XX:\\+AggressiveHeap";

    /** The options of an ahead-of-time (AOT) cache, which the JVM refuses to combine with those of a CDS archive. */
    private static final String AOT_OPTION_PATTERN = "-XX:AOT.*";

    /** With this many CPUs or fewer, the C2 compiler and its profiling take CPU time that the nodes need. */
    private static final int MAX_CPUS_FOR_QUICK_COMPILATION = 4;

    /** JVM options that keep a node fast while it warms up, and still let C2 compile its hottest methods. */
    private static final List<String> QUICK_COMPILATION_FLAGS = List.of(
            // Collecting a profile for C2 halves the speed of all code that C2 has not compiled yet.
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:-C1ProfileBranches",
            "-XX:-C1ProfileCalls",
            "-XX:-C1ProfileCheckcasts",
            // Without call counts, C2 would take every call site for cold and inline almost nothing.
            "-XX:MinInlineFrequencyRatio=0",
            "-XX:InlineFrequencyRatio=0",
            // The interpreter collects a short profile instead, which lets C2 inline most interface calls.
            "-XX:Tier0ProfilingStartPercentage=20",
            // Less inlining cuts C2's own work to a third.
            "-XX:FreqInlineSize=70",
            "-XX:InlineSmallCode=700",
            "-XX:MaxInlineLevel=7");

    /**
     * The heap limit of the program host, the process that runs a user's external programs and buffers all of their
     * pending messages.
     */
    private static final String PROGRAM_HOST_HEAP_FLAG = "-Xmx1g";

    private static final List<String> JAVA_OPTION_VARIABLES =
            List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS");

    private final ClusterDir dir;
    private final Launch launch;
    private final Map<String, String> env;

    /**
     * Creates a launcher for the nodes of the cluster in {@code dir}.
     *
     * @param env the environment of the current command, which determines where the CDS archives are
     */
    public NodeLauncher(ClusterDir dir, Launch launch, Map<String, String> env) {
        this.dir = dir;
        this.launch = launch;
        this.env = env;
    }

    /** Returns the command line of a node, without the shell wrapper that ignores terminal signals. */
    public List<String> commandLine(Topology topology, Topology.Node node) {
        if (topology.program() != null) {
            return Platform.CURRENT
                    .shell(ExternalProgramCommand.forNode(dir, topology, node, Map.of())
                            .line())
                    .command();
        }
        List<String> args = jvmCommand(topology, node);
        args.addAll(List.of("-jar", NodeJar.forCluster(dir).toString(), "node", "run"));
        args.addAll(List.of("--topology", dir.topologyFile().toString()));
        args.addAll(List.of("--node", node.name()));
        args.addAll(List.of("--data", dir.dataDir(node.name()).toString()));
        args.addAll(List.of("--log", dir.logDir(node.name()).toString()));
        if (dir.hasToken()) {
            args.addAll(List.of("--tokens", dir.tokensDir().toString()));
        }
        if (launch.insecure()) {
            args.add("--insecure");
        }
        // Pass the node only the pid of the launcher process, not its start time. Each process derives start times from
        // the wall clock at its own start, so two processes may disagree.
        launch.launcher().ifPresent(ref -> args.addAll(List.of("--launcher", ref.pid() + ":0")));
        return args;
    }

    private List<String> jvmCommand(Topology topology, Topology.Node node) {
        List<String> args = new ArrayList<>();
        args.add(javaExecutable());
        args.addAll(node.settings().jvmFlags());
        if (System.getProperty(OperatingSystem.PROPERTY) != null) {
            args.add("-D" + OperatingSystem.PROPERTY + "=" + System.getProperty(OperatingSystem.PROPERTY));
        }
        if (topology.program() != null) {
            args.add(PROGRAM_HOST_HEAP_FLAG);
        }
        if (Runtime.getRuntime().availableProcessors() <= MAX_CPUS_FOR_QUICK_COMPILATION) {
            args.addAll(QUICK_COMPILATION_FLAGS);
        }
        if (launch.jvmArgs().stream().anyMatch(arg -> arg.matches(HEAP_OPTION_PATTERN))) {
            // Drop the default initial heap size (-Xms), because it may exceed the maximum heap size that the user set.
            args.removeIf(flag -> flag.startsWith("-Xms"));
        }
        new CdsArchive(env, NodeJar.forCluster(dir)).jvmFlagForNodeArchive().ifPresent(flag -> {
            args.add(flag);
            if (Runtime.version().feature() <= 25) {
                // A relocated archive takes longer to map, and each node gets its own copy of the pages.
                args.addAll(List.of("-XX:+UnlockDiagnosticVMOptions", "-XX:ArchiveRelocationMode=0"));
            }
        });
        if (launch.jvmArgs().stream().anyMatch(arg -> arg.matches(GC_OPTION_PATTERN))) {
            // The JVM refuses to start if two garbage collectors are selected.
            args.removeIf(flag -> flag.matches(GC_OPTION_PATTERN));
        }
        if (launch.jvmArgs().stream().anyMatch(arg -> arg.matches(AOT_OPTION_PATTERN))) {
            args.removeIf(flag -> flag.startsWith("-XX:SharedArchiveFile="));
        }
        args.addAll(launch.jvmArgs());
        return args;
    }

    static String javaExecutable() {
        return Path.of(System.getProperty("java.home"), "bin", "java").toString();
    }

    /**
     * Checks that this process can start a JVM for the cluster's nodes. Call it before stopping a node that must start
     * again.
     *
     * @throws UserException if Java was updated or removed, or rejects one of the user's JVM options
     */
    public static void requireUsableJava(ClusterDir dir) {
        requireUsableJava(dir.launch().orElse(Launch.PLAIN));
    }

    /** Has a JVM parse the user's options, because the nodes ignore unknown ones. This takes a few milliseconds. */
    public static void requireUsableJava(Launch launch) {
        ProcessBuilder builder = new ProcessBuilder(javaExecutable(), "-XX:+UnlockDiagnosticVMOptions");
        // Parsing a logging option would create or rotate its file.
        launch.jvmArgs().stream().filter(arg -> !arg.startsWith("-Xlog")).forEach(builder.command()::add);
        builder.command().add("-Xinternalversion"); // The JVM exits as soon as it has parsed this option.
        builder.environment().keySet().removeAll(JAVA_OPTION_VARIABLES);
        Process java;
        String output;
        try {
            java = builder.redirectErrorStream(true).start();
            output = new String(java.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "Can't run " + javaExecutable() + " to start nodes: " + firstLine(e.getMessage()),
                    "if Java was updated or removed while kvctl was running, start kvctl again");
        }
        if (Platform.awaitExitCode(java) != 0) {
            throw new UserException(
                    ExitCode.CONFIG,
                    "Java rejects the nodes' options: " + firstLine(output),
                    "start the cluster with other values for --jvm-arg");
        }
    }

    private static String firstLine(String text) {
        return text.strip().lines().findFirst().orElse("no reason was given");
    }

    /** Starts a node and records its process in the node's run file. */
    public StartedProcess start(Topology topology, Topology.Node node) throws IOException {
        StoredTopology.forgetRunning(dir, node.name());
        if (topology.program() == null) {
            LostDisks.recordStart(dir, node.name());
        }
        Path out = jvmOutputFile(dir, node.name());
        ClusterDir.createDirectories(out.getParent());
        ClusterDir.createDirectories(dir.dataDir(node.name()));
        if (!Files.exists(out)) {
            ClusterDir.writeAtomically(out, new byte[0]);
        }
        if (topology.program() != null) {
            return new ProgramHostLauncher(dir).start(node.name(), jvmCommand(topology, node));
        }
        // Tools such as timeout kill a script's whole process group, which a detached cluster must therefore leave.
        Platform.Isolation isolation =
                launch.launcher().isPresent() ? Platform.Isolation.IGNORES_TERMINAL : Platform.Isolation.DETACHED;
        ProcessBuilder builder = configure(Platform.CURRENT.isolate(isolation, commandLine(topology, node)), out);
        Platform.Child child = launch.launcher().isPresent()
                ? new Platform.Child(builder.start())
                : Platform.CURRENT.startDaemon(builder);
        recordProcessStart(dir, node.name(), child.pid());
        return new StartedProcess.ChildProcess(child.pid(), child.waiter());
    }

    /**
     * Configures a JVM with a sanitized environment.
     *
     * @param out the file to which standard output and standard error are appended
     */
    static ProcessBuilder configure(ProcessBuilder builder, Path out) {
        sanitizeEnvironment(builder.environment());
        return builder.directory(out.getParent().toFile())
                .redirectOutput(ProcessBuilder.Redirect.appendTo(out.toFile()))
                .redirectErrorStream(true);
    }

    static ProcessRef toProcessRef(long pid) {
        return ProcessRef.of(pid).orElse(new ProcessRef(pid, 0, ""));
    }

    public static void recordProcessStart(ClusterDir dir, String node, long pid) throws IOException {
        ProcessRef ref = toProcessRef(pid);
        long nowMs = System.currentTimeMillis();
        dir.write(
                node,
                dir.run(node)
                        .map(before -> before.with(ref, NodeRun.State.RUNNING, nowMs))
                        .orElse(new NodeRun(ref, NodeRun.State.RUNNING, nowMs)));
    }

    /**
     * Prepares the environment of a node by removing the {@code KVCTL_} variables, which are meant for the user's
     * commands, and any JVM options that conflict with the node's heap, garbage collector or CDS archive. Other
     * site-wide Java options are kept. The launcher script does the same for commands.
     */
    public static void sanitizeEnvironment(Map<String, String> environment) {
        environment.keySet().removeIf(name -> name.startsWith("KVCTL_"));
        for (String name : JAVA_OPTION_VARIABLES) {
            environment.computeIfPresent(name, (key, options) -> {
                String remaining = Stream.of(options.split(" "))
                        .filter(option -> !option.matches(
                                String.join("|", HEAP_OPTION_PATTERN, GC_OPTION_PATTERN, AOT_OPTION_PATTERN)))
                        .collect(Collectors.joining(" "));
                return remaining.isEmpty() ? null : remaining;
            });
        }
    }

    /** Returns the file that receives a node's JVM output and anything that the node prints before its log is open. */
    public static Path jvmOutputFile(ClusterDir dir, String node) {
        return dir.logDir(node).resolve("node.out");
    }

    public static Path logFile(ClusterDir dir, String node) {
        return dir.logDir(node).resolve("node.log");
    }
}
