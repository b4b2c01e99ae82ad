package kvctl.cli.core.shell;

import java.util.List;
import java.util.Map;
import kvctl.client.KvClient;
import kvctl.client.StarvationMonitor;
import kvctl.cluster.Cluster;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.local.StarvationDetector;
import kvctl.cluster.process.NodeProcesses;
import kvctl.cluster.view.Deadline;
import kvctl.cluster.view.Time;
import kvctl.ops.Cancellation;
import kvctl.ops.GlobalSettings;
import kvctl.ops.OperationContext;
import kvctl.ops.OperationListener;
import kvctl.ops.Target;
import kvctl.ops.data.KeyOperations;
import kvctl.ops.data.KeyReport;
import kvctl.ops.data.MissingKeyHints;
import kvctl.ops.diagnosis.ClusterDiagnoser;
import kvctl.ops.diagnosis.Diagnosis;
import kvctl.ops.diagnosis.DiagnosisText;
import kvctl.ops.launch.LocalNodeProcesses;
import kvctl.ops.output.Console;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * The context that the commands of one invocation, script or REPL session share: the cluster connection, the
 * {@link ShellOutput}, the {@link Cancellation} and the {@link SessionState}. Not thread-safe, except as
 * {@link Cancellation} states.
 */
public final class Shell implements OperationContext, AutoCloseable {
    private static final long STARVATION_NOTE_INTERVAL_MS = 10_000;

    private final Console console;
    private final @Nullable Cluster injectedCluster;
    private final ErrorReporter errors = new ErrorReporter(this);
    private final ClusterSelection selection = new ClusterSelection(this);
    private final SessionState session;
    private final ShellOutput output;
    private final Cancellation cancellation;

    /** The time before which no further starvation is reported. It is guarded by this shell's monitor. */
    private long nextStarvationNoteMs = Long.MIN_VALUE;

    /**
     * Creates a shell that uses real network clients and the system clock.
     *
     * @param baseSettings the settings that apply unless a command line overrides them
     */
    public Shell(Console console, GlobalSettings baseSettings) {
        this(console, baseSettings, null);
    }

    /**
     * Creates a shell.
     *
     * @param injectedCluster the cluster that provides the commands' clients and clock; null to use this machine's
     *     network and clock
     */
    public Shell(Console console, GlobalSettings baseSettings, @Nullable Cluster injectedCluster) {
        this.injectedCluster = injectedCluster;
        this.console = console;
        this.session = new SessionState(console, baseSettings);
        this.cancellation = new Cancellation(clock(), console.ownsProcessStreams());
        this.output = new ShellOutput(console, session, errors, cancellation);
    }

    public Console console() {
        return console;
    }

    public ShellOutput output() {
        return output;
    }

    @Override
    public Cancellation cancellation() {
        return cancellation;
    }

    public SessionState session() {
        return session;
    }

    @Override
    public Time clock() {
        return injectedCluster == null ? Time.REAL : injectedCluster;
    }

    /**
     * Creates a client, which the caller must close.
     *
     * @param nodeId the node whose network faults also apply to the client, or 0 for none
     */
    public KvClient createClient(Target target, long timeoutMs, int nodeId) {
        return createClient(target, timeoutMs, nodeId, null);
    }

    KvClient createClient(Target target, long timeoutMs, int nodeId, @Nullable StarvationMonitor monitor) {
        return injectedCluster == null
                ? target.connect(timeoutMs, nodeId, monitor)
                : injectedCluster.client(
                        nodeId == 0 ? null : injectedCluster.map().nodeName(nodeId), timeoutMs);
    }

    /** Returns the settings of the running command. */
    public GlobalSettings settings() {
        return session.settings();
    }

    public ErrorReporter errorReporter() {
        return errors;
    }

    /**
     * Returns whether the selected cluster is a local one that runs a user's external program instead of kvctl's own
     * nodes.
     */
    public boolean targetsExternalProgram() {
        try {
            return ProgramHostDir.existsIn(selection.target().dir());
        } catch (UserException e) {
            return false; // The cluster does not exist. A command that needs it reports that error itself.
        }
    }

    /**
     * Rejects the named command or option if the cluster runs a user's external program, because only kvctl's own store
     * supports it.
     */
    public void requireBuiltInStore(String name) {
        if (targetsExternalProgram()) {
            throw UserException.usage(
                    "'" + name + "' needs kvctl's own nodes, but this cluster runs an external program.",
                    Text.of(Suggestion.of("cluster list"), " shows the other clusters; -c NAME chooses one"));
        }
    }

    @Override
    public Map<String, String> env() {
        return console.env();
    }

    /**
     * Returns the node processes of the selected cluster.
     *
     * @throws UserException if the cluster is remote or does not exist
     */
    public NodeProcesses processes() {
        if (injectedCluster instanceof NodeProcesses simulated) {
            return simulated;
        }
        // Unlike a return statement, the cast does not make the verifier load both types whenever a command starts.
        return NodeProcesses.class.cast(LocalNodeProcesses.of(this, selection.localCluster()));
    }

    public ClusterSelection selection() {
        return selection;
    }

    @Override
    public ShellConnection connection() {
        return selection.connection();
    }

    @Override
    public ShellConnection keyValueConnection() {
        return selection.keyValueConnection();
    }

    /** Returns the operations on keys, which use the {@link #keyValueConnection}. */
    public KeyOperations keys() {
        return new KeyOperations(this, keyValueConnection());
    }

    public MissingKeyHints missingKeys() {
        return new MissingKeyHints(this, output);
    }

    public KeyReport keyReport() {
        return new KeyReport(this, output);
    }

    @Override
    public long requestTimeoutMs() {
        return settings().requestTimeoutMs();
    }

    @Override
    public OperationListener listener() {
        return output;
    }

    @Override
    public @Nullable Long waitDeadlineMs() {
        return session.waitDeadlineMs();
    }

    @Override
    public long maxWaitMs(long limitMs) {
        boolean isUsersTimeout = settings().timeoutMs() != null && limitMs == requestTimeoutMs();
        long maxMs = isUsersTimeout ? limitMs : session.waitOptionMs();
        Long deadlineMs = waitDeadlineMs();
        return deadlineMs == null ? maxMs : Math.min(maxMs, deadlineMs - clock().nowNs() / 1_000_000);
    }

    @Override
    public Deadline deadlineIn(long limitMs) {
        ClusterDir dir = injectedCluster == null ? findLocalCluster() : null;
        return dir == null
                ? Deadline.fixed(clock(), limitMs)
                : new Deadline(
                        clock(),
                        limitMs,
                        maxWaitMs(limitMs),
                        new StarvationDetector(dir)::isClusterStarved,
                        () -> reportStarvation(List.of()));
    }

    private @Nullable ClusterDir findLocalCluster() {
        try {
            return selection.target().dir();
        } catch (UserException e) {
            return null; // The cluster does not exist, which the wait's first poll reports.
        }
    }

    @Override
    public synchronized void reportStarvation(List<String> nodes) {
        long nowMs = clock().nowNs() / 1_000_000;
        if (nowMs >= nextStarvationNoteMs && !settings().outputFormat().isJson()) {
            nextStarvationNoteMs = nowMs + STARVATION_NOTE_INTERVAL_MS;
            String subject = nodes.isEmpty() ? "the nodes" : DiagnosisText.list(nodes, "and");
            output.printInfo("Waiting for " + subject + ", because the machine is overloaded.");
        }
    }

    @Override
    public boolean isRepl() {
        return session.isRepl();
    }

    @Override
    public boolean holdsPrompt() {
        return session.isRepl() && session.scriptPosition() == null && console.isInteractive();
    }

    @Override
    public DiagnosisText describe(Diagnosis diagnosis) {
        return new DiagnosisText(diagnosis, selection.colocatedNodeId());
    }

    /** Returns the source of diagnoses for a cluster. */
    public ClusterDiagnoser diagnoser(Target target) {
        return injectedCluster instanceof ClusterDiagnoser.Processes processes
                ? new ClusterDiagnoser(processes)
                : ClusterDiagnoser.of(target.dir());
    }

    /**
     * Co-locates the client that reads and writes keys with a node, so that the node's network faults also apply to it.
     * A node id of 0 ends the co-location.
     */
    public void subjectClientToNodeFaults(int nodeId) {
        selection.colocateWith(nodeId);
    }

    @Override
    public void close() {
        selection.disconnect();
        console.flush();
    }
}
