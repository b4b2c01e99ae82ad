package kvctl.node;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import kvctl.net.JvmDnsCache;
import kvctl.node.auth.BindSafetyCheck;
import kvctl.node.topology.NodeFiles;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a node as a standalone process. This is the implementation of {@code kvctl node run}. */
public final class NodeMain {
    /** Exit code after a graceful shutdown. */
    public static final int EXIT_OK = 0;

    /** Exit code after an internal error, or a disk failure while the node was running. */
    public static final int EXIT_FAILED = 1;

    /** Exit code if the topology, the port or the data directory cannot be used. */
    public static final int EXIT_BAD_CONFIG = 8;

    private static final long POLL_INTERVAL_MS = 1000;

    /**
     * Shutdown timeout after SIGTERM. Service managers kill a process that has not exited after ten seconds, and a slow
     * disk may need several of them.
     */
    private static final long SIGTERM_TIMEOUT_MS = 9_000;

    /** Tolerance for comparing process start times, because two readers may round the same start time differently. */
    private static final long START_TIME_TOLERANCE_MS = 2000;

    private NodeMain() {}

    /**
     * Runs a node until it receives SIGTERM or its launcher process exits. A startup failure is reported as one line on
     * stderr; later failures are written to the log.
     *
     * @return the exit code of the process
     */
    public static int run(NodeArguments args) {
        CompletableFuture<Void> storageClasses = CompletableFuture.runAsync(Storage::preload);
        speedUpNettyStartup();
        Node node;
        SystemdNotifier notifier;
        try {
            // Configure logging before anything can fail. Otherwise the error would also be printed on stdout, as a
            // second line.
            NodeLogging.configure(args.log() == null ? null : Files.createDirectories(args.log()));
            notifier = SystemdNotifier.monitoringCurrentThread();
            notifier.notifyStarting(args.node() + " is loading its data");
            Node.StartupConfig config = loadStartupConfig(args);
            ExistingClusterCheck.run(config.topology(), config.node(), args.data());
            storageClasses.join(); // Two threads that initialize the same classes could deadlock.
            node = Node.start(config, args.data(), NodeMain::haltOnFatalError);
        } catch (TopologyException | NodeException | StorageException e) {
            return reportStartupFailure(args, e.getMessage(), e, EXIT_BAD_CONFIG);
        } catch (IOException | RuntimeException e) {
            return reportStartupFailure(args, args.node() + " can't start: " + e, e, EXIT_FAILED);
        }
        Runtime.getRuntime().addShutdownHook(new Thread(() -> shutDownGracefully(node), "node-exit"));
        notifier.notifyReady(args.node() + " is listening");
        awaitLauncherExit(args.launcher(), args.data(), args.log());
        node.stop();
        return EXIT_OK;
    }

    /**
     * Initializes a process that uses Netty but is not a node. Its log goes to standard error.
     */
    public static void initNettyAndLogging() {
        speedUpNettyStartup();
        NodeLogging.configureStandardError();
    }

    /** Turns off the log of a process that opens a node's storage, and reports all failures itself. */
    public static void disableLogging() {
        NodeLogging.disable();
    }

    /**
     * Returns the logger. It is not a static field because {@link NodeLogging} must be configured first, and CLI commands
     * that only call this class's helpers need no logger.
     */
    private static Logger logger() {
        return LoggerFactory.getLogger(NodeMain.class);
    }

    /**
     * Speeds up Netty's initialization. By default Netty scans all network interfaces to build channel ids and
     * registers JFR events, and kvctl uses neither.
     */
    private static void speedUpNettyStartup() {
        System.setProperty("io.netty.jfr.enabled", "false");
        System.setProperty("io.netty.machineId", "00:00:00:00:00:00");
        System.setProperty("io.netty.processId", "1");
    }

    /** Returns why a node cannot start with these arguments, or null. It opens no data and asks no other node. */
    public static @Nullable String findArgumentProblem(NodeArguments args) {
        try {
            loadStartupConfig(args);
            return null;
        } catch (TopologyException | NodeException e) {
            return e.getMessage();
        }
    }

    /**
     * Builds the node's startup configuration and validates its bind address.
     *
     * @throws NodeException if listening on that address is unsafe, or the other nodes cannot reach it
     */
    private static Node.StartupConfig loadStartupConfig(NodeArguments args) {
        Topology topology = args.loadTopology();
        if (!topology.nodes().stream().allMatch(node -> node.host().equals(Topology.DEFAULT_HOST))) {
            // Cache DNS results only briefly, because a restarted container keeps its host name but gets a new address.
            JvmDnsCache.shorten();
        }
        Node.StartupConfig config = args.toStartupConfig(topology);
        String problem = BindSafetyCheck.findReachabilityProblem(topology, config.bindNode());
        if (problem == null && !args.insecure()) {
            problem = BindSafetyCheck.findSecurityProblem(topology, config.bindNode(), config.access());
        }
        if (problem != null) {
            throw new NodeException(problem);
        }
        return config;
    }

    /**
     * Stops the node from the shutdown hook. SIGTERM is the normal way to stop a service, so the process exits with
     * code 0 if the shutdown completes in time.
     */
    private static void shutDownGracefully(Node node) {
        boolean inTime = node.stop(SIGTERM_TIMEOUT_MS);
        NodeLogging.close();
        if (inTime) {
            Runtime.getRuntime().halt(EXIT_OK);
        }
    }

    /**
     * Blocks until the launcher process exits. Without a launcher, the process ends only through the SIGTERM shutdown
     * hook or a fatal error. Halts the process if its data files disappear, because the operating system would let it
     * keep writing to files that can never be found again. Also keeps the JVM's output file within its limit.
     */
    private static void awaitLauncherExit(@Nullable String launcher, Path dataDirectory, @Nullable Path logDirectory) {
        Optional<ProcessHandle> process = launcher == null ? Optional.empty() : findLiveProcess(launcher);
        try {
            do {
                Thread.sleep(POLL_INTERVAL_MS);
                if (logDirectory != null) {
                    NodeLogging.rotateJvmOutput(logDirectory);
                }
                if (NodeFiles.isDataMissing(dataDirectory)) {
                    haltOnFatalError(new NodeException(
                            "the files in " + dataDirectory + " were deleted or moved while the node was running"));
                }
            } while (launcher == null || process.isPresent() && process.get().isAlive());
            logger().info("the process that started this node, {}, has exited: stopping", launcher);
        } catch (InterruptedException e) {
            logger().info("interrupted: stopping");
        }
    }

    /**
     * Returns the live process identified by {@code PID:STARTMS}, or an empty result if there is none. A start time of
     * 0 matches any start time.
     */
    static Optional<ProcessHandle> findLiveProcess(String launcher) {
        int colon = launcher.indexOf(':');
        long pid = Long.parseLong(launcher.substring(0, colon));
        long startMs = Long.parseLong(launcher.substring(colon + 1));
        return ProcessHandle.of(pid)
                .filter(ProcessHandle::isAlive)
                .filter(process -> startMs == 0
                        || process.info()
                                .startInstant()
                                .filter(start -> Math.abs(start.toEpochMilli() - startMs) <= START_TIME_TOLERANCE_MS)
                                .isPresent());
    }

    /**
     * Reports a fatal error and halts the process without closing the node. The next start recovers from disk (HAZARDS
     * R18, D8).
     */
    private static void haltOnFatalError(Throwable cause) {
        try {
            boolean isDiskError = cause instanceof StorageException || cause instanceof NodeException;
            String line = isDiskError ? cause.getMessage() : "internal error: " + cause;
            System.err.println("node stopped: " + line);
            if (isDiskError) {
                logger().error("stopped: {}", line);
            } else {
                logger().error("stopped: {}", line, cause);
            }
            NodeLogging.close();
        } finally {
            // Halt even if logging fails, because a node must not keep running without its main loop.
            Runtime.getRuntime().halt(EXIT_FAILED);
        }
    }

    private static int reportStartupFailure(NodeArguments args, String message, Throwable cause, int exitCode) {
        System.err.println(message);
        if (args.log() != null || exitCode == EXIT_FAILED) {
            // Do not log to standard output a line that was just printed on stderr, because both streams are collected
            // together.
            logger().error("{}", message, exitCode == EXIT_FAILED ? cause : null);
        }
        NodeLogging.close();
        return exitCode;
    }
}
