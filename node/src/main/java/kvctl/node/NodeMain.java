package kvctl.node;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.Security;
import java.util.Optional;
import kvctl.node.auth.BindSafetyCheck;
import kvctl.node.topology.Topology;
import kvctl.node.topology.TopologyException;
import kvctl.storage.StorageException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A node as a process of its own: {@code kvctl node run}. */
public final class NodeMain {
    /** Orderly end. */
    public static final int OK = 0;

    /** A bug, or a disk that failed while the node ran. */
    public static final int FAILED = 1;

    /** Topology, port or data directory can't be used. */
    public static final int UNUSABLE = 8;

    private static final long POLL_MS = 1000;

    /** Who stops services kills what has not ended after ten seconds, and a slow disk needs some of them. */
    private static final long TERM_MS = 9_000;

    /** Two readers of a process's start time may round it differently. */
    private static final long START_TOLERANCE_MS = 2000;

    private NodeMain() {}

    /**
     * Runs a node until it is told to stop by SIGTERM, or its launcher is gone. What goes wrong at the start is one line
     * on stderr; later it is in the log.
     *
     * @return the exit code of the process
     */
    public static int run(NodeArguments orders) {
        spareNettysStart();
        // A container that was started anew has another address under its name.
        Security.setProperty("networkaddress.cache.ttl", "2");
        Security.setProperty("networkaddress.cache.negative.ttl", "1");
        Node node;
        SystemdNotifier supervisor;
        try {
            // Before anything refuses the start: the reason would otherwise be on stdout, too, as a second line.
            NodeLog.open(orders.log() == null ? null : Files.createDirectories(orders.log()));
            supervisor = SystemdNotifier.ofThisThread();
            supervisor.starting(orders.node() + " reads its data");
            node = Node.start(site(orders), orders.data(), NodeMain::die);
        } catch (TopologyException | NodeException | StorageException e) {
            return complain(orders, e.getMessage(), e, UNUSABLE);
        } catch (IOException | RuntimeException e) {
            return complain(orders, orders.node() + " can't start: " + e, e, FAILED);
        }
        Runtime.getRuntime().addShutdownHook(new Thread(() -> endInOrder(node), "node-exit"));
        supervisor.ready(orders.node() + " listens");
        waitForEnd(orders.launcher(), orders.data());
        node.stop();
        return OK;
    }

    /** For a process that runs a {@link kvctl.node.external.ProgramHost} in place of a node; its log goes to standard output. */
    public static void prepareForPrograms() {
        spareNettysStart();
        NodeLog.open(null);
    }

    /** The logger is no constant: {@link NodeLog} has to come first, and commands that use this class need none. */
    private static Logger log() {
        return LoggerFactory.getLogger(NodeMain.class);
    }

    /** Netty would look at all network interfaces for channel ids that nobody reads, and prepare events that nobody records. */
    private static void spareNettysStart() {
        System.setProperty("io.netty.jfr.enabled", "false");
        System.setProperty("io.netty.machineId", "00:00:00:00:00:00");
        System.setProperty("io.netty.processId", "1");
    }

    /** @throws NodeException if it is not safe there, or of no use to the others */
    private static Node.Site site(NodeArguments orders) {
        Topology topology = orders.read();
        Node.Site site = orders.site(topology);
        String problem = BindSafetyCheck.unreachable(topology, site.door());
        if (problem == null && !orders.insecure()) {
            problem = BindSafetyCheck.problem(topology, site.door(), site.access());
        }
        if (problem != null) {
            throw new NodeException(problem);
        }
        return site;
    }

    /** SIGTERM is how services are stopped: one that did as it was told has not failed. */
    private static void endInOrder(Node node) {
        boolean inTime = node.stop(TERM_MS);
        NodeLog.close();
        if (inTime) {
            Runtime.getRuntime().halt(OK);
        }
    }

    /**
     * Returns when the launcher is gone; otherwise the process ends by SIGTERM, that is in the shutdown hook, or because
     * its files are gone: the system would let it write on to what nobody will find again.
     */
    private static void waitForEnd(String launcher, Path dataDirectory) {
        Optional<ProcessHandle> process = launcher == null ? Optional.empty() : process(launcher);
        try {
            do {
                Thread.sleep(POLL_MS);
                if (BootstrapRecord.isGone(dataDirectory)) {
                    die(new NodeException(
                            "the files in " + dataDirectory + " were deleted or moved while the node was running"));
                }
            } while (launcher == null || process.isPresent() && process.get().isAlive());
            log().info("the process that started this node, {}, has ended: stopping", launcher);
        } catch (InterruptedException e) {
            log().info("interrupted: stopping");
        }
    }

    /** A node that ran there before has nothing to start with. */
    public static boolean hasLostData(Path dataDirectory) {
        return Files.exists(BootstrapRecord.beside(dataDirectory, "origin")) && BootstrapRecord.isGone(dataDirectory);
    }

    /** The process with that pid and start time, 0 for any; empty if it does not run. */
    static Optional<ProcessHandle> process(String launcher) {
        int colon = launcher.indexOf(':');
        long pid = Long.parseLong(launcher.substring(0, colon));
        long startMs = Long.parseLong(launcher.substring(colon + 1));
        return ProcessHandle.of(pid)
                .filter(ProcessHandle::isAlive)
                .filter(process -> startMs == 0
                        || process.info()
                                .startInstant()
                                .filter(start -> Math.abs(start.toEpochMilli() - startMs) <= START_TOLERANCE_MS)
                                .isPresent());
    }

    /** The node can't go on: nothing is closed, the next start recovers from disk (HAZARDS R18, D8). */
    private static void die(Throwable cause) {
        try {
            boolean disk = cause instanceof StorageException || cause instanceof NodeException;
            String line = disk ? cause.getMessage() : "internal error: " + cause;
            System.err.println("node stopped: " + line);
            if (disk) {
                log().error("stopped: {}", line);
            } else {
                log().error("stopped: {}", line, cause);
            }
            NodeLog.close();
        } finally {
            Runtime.getRuntime().halt(FAILED); // Also if the logger fails: a node without its loop must not go on.
        }
    }

    private static int complain(NodeArguments orders, String message, Throwable cause, int code) {
        System.err.println(message);
        if (orders.log() != null || code == FAILED) { // Whoever collects standard output has the line already.
            log().error("{}", message, code == FAILED ? cause : null);
        }
        NodeLog.close();
        return code;
    }
}
