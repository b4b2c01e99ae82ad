package kvctl.cli.core.shell;

import java.util.Collections;
import java.util.Map;
import java.util.Objects;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.ops.ClusterConnection;
import kvctl.ops.FailedRequest;
import kvctl.ops.GlobalSettings;
import kvctl.ops.Target;
import kvctl.ops.diagnosis.ClusterDiagnoser;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/** A shell's connection to a {@link Target}. It explains failed requests, and knows when it must be replaced. */
public final class ShellConnection extends ClusterConnection {
    private final Shell shell;
    private final GlobalSettings requested;
    private final Target target;
    private final int colocatedNodeId;
    private final long restoredMs;
    private final @Nullable ShellStarvationMonitor starvationMonitor;
    private long endpointsModifiedMs;
    private @Nullable FailureExplainer explainer;
    private boolean stale;

    /**
     * Connects to the cluster that the settings name.
     *
     * @param colocatedNodeId the node whose network faults also apply to this client, or 0 for none
     * @throws UserException if the cluster is not known on this machine
     */
    ShellConnection(Shell shell, GlobalSettings requested, int colocatedNodeId) {
        this(
                shell,
                requested,
                Target.resolve(shell.console().env(), requested),
                requested.requestTimeoutMs(),
                colocatedNodeId);
    }

    ShellConnection(Shell shell, GlobalSettings requested, Target target, long timeoutMs, int colocatedNodeId) {
        ShellStarvationMonitor monitor = target.dir() == null ? null : new ShellStarvationMonitor(shell, target.dir());
        super(shell, shell.createClient(target, timeoutMs, colocatedNodeId, monitor));
        this.starvationMonitor = monitor;
        this.shell = shell;
        this.requested = requested;
        this.target = target;
        this.colocatedNodeId = colocatedNodeId;
        this.restoredMs = lastCheckpointRestoreMs();
        this.endpointsModifiedMs = readEndpointsModifiedMs();
    }

    /** Connects to a local cluster other than the selected one, with that cluster's own credentials. */
    public static ShellConnection open(Shell shell, ClusterDir dir, long timeoutMs) {
        GlobalSettings settings = GlobalSettings.fromEnvironment(Map.of());
        return new ShellConnection(shell, settings, Target.ofLocalCluster(dir, settings), timeoutMs, 0);
    }

    /**
     * Returns whether this connection can be reused with these settings. It cannot be reused after all nodes were
     * unreachable, because the cluster may have restarted at different addresses. The same applies after a checkpoint
     * was restored, because the client would wait for the newer state that it had already seen.
     */
    boolean isReusableFor(GlobalSettings settings) {
        return !stale
                && Objects.equals(requested.cluster(), settings.cluster())
                && Objects.equals(requested.auth().tokenFile(), settings.auth().tokenFile())
                && Objects.equals(requested.auth().tls(), settings.auth().tls())
                && lastCheckpointRestoreMs() == restoredMs
                && revalidateTarget();
    }

    /**
     * Returns whether the credentials and an address are still those of the cluster, which may have been purged and
     * created again. The files are read only after a change, because this runs for every line of a script.
     */
    private boolean revalidateTarget() {
        long modifiedMs = readEndpointsModifiedMs();
        if (modifiedMs != endpointsModifiedMs) {
            Target latest = Target.resolve(shell.console().env(), requested);
            if (!latest.credentials().equals(target.credentials())
                    || Collections.disjoint(latest.addresses(), target.addresses())) {
                return false;
            }
            endpointsModifiedMs = modifiedMs;
        }
        return true;
    }

    private long readEndpointsModifiedMs() {
        return target.dir() == null ? 0 : target.dir().endpointsModifiedMs();
    }

    private long lastCheckpointRestoreMs() {
        return target.dir() == null ? 0 : target.dir().restoredMs();
    }

    /** Returns the cluster that this connection is for, whether or not it is reachable. */
    public Target targetCluster() {
        shell.session().stopIfDryRun();
        return target;
    }

    @Override
    public KvClient client() {
        shell.session().stopIfDryRun();
        KvClient client = super.client();
        if (starvationMonitor != null) {
            starvationMonitor.beforeRequests(client);
        }
        return client;
    }

    @Override
    public ClusterDiagnoser diagnoser() {
        return shell.diagnoser(target);
    }

    @Override
    public boolean isToExternalProgram() {
        return ProgramHostDir.existsIn(target.dir());
    }

    @Override
    protected RuntimeException explain(KvException error, FailedRequest request) {
        stale = error.code() == KvException.Code.WRONG_CLUSTER
                || error.code() == KvException.Code.FORBIDDEN
                || error.code() == KvException.Code.UNREACHABLE;
        if (explainer == null) { // A request that succeeds must not load the class.
            explainer = new FailureExplainer(shell, this, colocatedNodeId);
        }
        return explainer.explain(error, request);
    }
}
