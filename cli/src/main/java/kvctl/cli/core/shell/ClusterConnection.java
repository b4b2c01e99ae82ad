package kvctl.cli.core.shell;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kvctl.cli.core.diagnosis.Diagnosis;
import kvctl.cli.core.diagnosis.NodeCondition;
import kvctl.cli.core.output.KeyTextCodec;
import kvctl.cli.core.shell.FailureExplanation.FailedRequest;
import kvctl.cli.core.shell.FailureExplanation.Kind;
import kvctl.cli.core.syntax.CliText;
import kvctl.cli.core.syntax.InvisibleCharacters;
import kvctl.cli.program.host.ExternalProgramDiagnostic;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.KvLock;
import kvctl.client.Reads;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.client.Scan;
import kvctl.client.Watch;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.KvctlHome;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.Poll;
import kvctl.cluster.view.QuorumLoss;
import kvctl.protocol.Change;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * The cluster client that commands use. It wraps {@link KvClient} in blocking calls that Ctrl-C can cancel, and
 * resolves ids to names.
 */
public final class ClusterConnection implements AutoCloseable {
    private static final int MAX_SIMILAR_KEYS = 3;
    private static final long POLL_INTERVAL_MS = 20;

    /**
     * How long to wait before retrying a leadership transfer. A transfer takes a few milliseconds, so after this time
     * the target node was either not ready or lost the election.
     */
    private static final long TRANSFER_RETRY_MS = 1_000;

    private static final long MIGRATION_POLL_INTERVAL_MS = 100;

    /**
     * Warnings about a user's external program that are older than this are not shown as a possible cause of a failed
     * request.
     */
    private static final long MAX_WARNING_AGE_MS = 60_000;

    /** The time at which the last request started. */
    private long requestStartNs;

    private final Shell shell;
    private final String requestedCluster;
    private final Target target;
    private final KvClient client;
    private final long restoredMs;
    private @Nullable ShardMap map;
    private boolean stale;
    private boolean isExplaining;

    private ClusterConnection(Shell shell, String requestedCluster, Target target, int colocatedNodeId) {
        this.shell = shell;
        this.requestedCluster = requestedCluster;
        this.target = target;
        this.client = shell.createClient(target, shell.settings().requestTimeoutMs(), colocatedNodeId);
        this.restoredMs = lastCheckpointRestoreMs();
    }

    /**
     * Connects to the cluster that the shell's settings name.
     *
     * @param colocatedNodeId the node whose network faults also apply to this client, or 0 for none
     * @throws UserException if the cluster is not known on this machine
     */
    static ClusterConnection open(Shell shell, int colocatedNodeId) {
        String requestedCluster = shell.settings().cluster();
        return new ClusterConnection(
                shell, requestedCluster, Target.resolve(shell.console().env(), shell.settings()), colocatedNodeId);
    }

    /**
     * Returns whether this connection can be reused for the named cluster. It cannot be reused after all nodes were
     * unreachable, because the cluster may have restarted at different addresses. The same applies after a checkpoint
     * was restored, because the client would wait for the newer state that it had already seen.
     */
    boolean isReusableFor(String cluster) {
        return !stale && Objects.equals(requestedCluster, cluster) && lastCheckpointRestoreMs() == restoredMs;
    }

    private long lastCheckpointRestoreMs() {
        return target.dir() == null ? 0 : target.dir().restoredMs();
    }

    /** Returns the cluster that this connection is for, whether or not it is reachable. */
    public Target targetCluster() {
        return target;
    }

    /**
     * Reads a key and waits for the result.
     *
     * @param reads the read mode, or null for the default of the cluster's topology
     */
    public Result get(byte[] key, @Nullable Reads reads) {
        return awaitResult(Kind.READ, key, getAsync(key, reads));
    }

    /** Sends a read without waiting. Use {@link #await} to wait for the response. */
    public CompletableFuture<Result> getAsync(byte[] key, Reads reads) {
        return client(reads).getAsync(key);
    }

    public Result write(WriteRequest write) {
        String verb = write.op().word();
        // Record the write as in flight before sending it, so that a signal that arrives before awaitWrite starts still
        // reports its outcome as unknown.
        shell.setInFlightWrite(verb + " " + KeyTextCodec.formatForMessage(write.key()));
        return awaitWrite(verb, write.key(), sendWrite(write));
    }

    /**
     * Performs a write that {@link WriteRequest} cannot express, using the given function to send it, and waits for the
     * result.
     */
    public Result write(String verb, byte[] key, Function<KvClient, CompletableFuture<Result>> send) {
        return awaitWrite(verb, key, send.apply(client()));
    }

    /**
     * Executes a transaction and waits for the result.
     *
     * @param id the request id of an earlier transaction to retry, or null for a new request
     */
    public Result transact(String verb, Txn txn, @Nullable RequestId id) {
        shell.setInFlightWrite(verb + " " + KeyTextCodec.formatForMessage(txn.firstKey()));
        return awaitWrite(verb, txn.firstKey(), client().txnAsync(txn, id));
    }

    /** Starts a watch. Use {@link #await} to wait for its events. */
    public Watch watch(KeyEvent.Scope scope, byte[] watched, @Nullable String after) {
        return client().watch(scope, watched, after);
    }

    /** Starts acquiring a lock. Use {@link #await} to wait until it is held. */
    public KvLock requestLock(byte[] key, Duration ttl, Duration maxWait) {
        return client().requestLock(key, ttl, maxWait);
    }

    /** Sends a write without waiting. Use {@link #awaitWrite} to wait for the response. */
    public CompletableFuture<Result> sendWrite(WriteRequest write) {
        if (write.id() != null && ProgramHostDir.existsIn(target.dir())) {
            throw UserException.usage(
                    "An external program does not deduplicate writes, so --request-id doesn't apply.", null);
        }
        if (write.ttlMs() != 0) {
            return client().txnAsync(write.toTransaction(), write.id());
        }
        KvClient writer = write.ack() == null ? client() : client().with(write.ack());
        return writer.writeAsync(write.op(), write.key(), write.version(), write.value(), write.id());
    }

    /** Starts a scan that returns rows in key order. Use {@link #await} to wait for its pages. */
    public Scan scan(byte[] prefix, byte[] from, long limit, @Nullable Reads reads) {
        return client(reads).scan(prefix, from, limit);
    }

    /** Starts a scan of one shard. */
    public Scan scanShard(int shardId, byte[] prefix, byte[] from, long limit, @Nullable Reads reads) {
        int shardCount = fetchShardMap().shardGroups().length;
        if (shardId < 0 || shardId >= shardCount) {
            throw UserException.usage(
                    "There is no shard " + shardId + "; the shards are 0 to " + (shardCount - 1) + ".", "kvctl shards");
        }
        return client(reads).admin().scanShard(shardId, prefix, from, limit);
    }

    /** Waits for a future like {@link Shell#await}, and adds the likely cause to the message of a failed request. */
    public <T> T await(CompletableFuture<T> future) {
        return await(future, FailedRequest.ANY);
    }

    private <T> T await(CompletableFuture<T> future, FailedRequest request) {
        try {
            return shell.await(future);
        } catch (KvException e) {
            throw explainFailure(e, request);
        }
    }

    /** Queries the status of all nodes and returns the combined view. */
    public ClusterView fetchClusterView(@Nullable ShardMap known) {
        return await(ClusterView.fetch(client(), known));
    }

    /** Queries all nodes, and diagnoses the cluster. */
    public Diagnosis diagnose() {
        return diagnose(fetchClusterView(map));
    }

    /** Diagnoses the cluster from a view that the caller has just fetched. */
    public Diagnosis diagnose(ClusterView view) {
        return await(shell.diagnoser(target).diagnose(client(), view));
    }

    /**
     * Queries the status of all nodes for a caller that will act on the result. It waits for the full request timeout,
     * so that a busy node is not mistaken for one that is down.
     */
    public ClusterView fetchClusterViewWithFullTimeout() {
        return await(ClusterView.fetch(client(), null, shell.settings().requestTimeoutMs()));
    }

    /**
     * Returns the nodes that must get no replicas in a rebalance: the given ones, and those that do not respond and
     * have none now. Prints the names of the latter.
     */
    public List<Integer> addEmptyUnresponsiveNodes(List<Integer> excludedNodeIds) {
        ShardMap current = fetchShardMap();
        List<Integer> emptyIds = current.nodes().stream()
                .map(ShardMap.Node::nodeId)
                .filter(id -> !excludedNodeIds.contains(id)
                        && current.groups().stream()
                                .noneMatch(group -> group.nodeIds().contains(id)))
                .toList();
        List<Integer> nodeIds = new ArrayList<>(excludedNodeIds);
        if (!emptyIds.isEmpty()) {
            for (ClusterView.Node node : fetchClusterViewWithFullTimeout().nodes()) {
                if (!node.isUp() && emptyIds.contains(node.info().nodeId())) {
                    nodeIds.add(node.info().nodeId());
                    shell.printInfo(node.info().name() + " does not respond, so it gets no replicas.");
                }
            }
        }
        return nodeIds;
    }

    /**
     * Transfers the leadership of a group to a node, retrying if the transfer has no effect. Writes block during a
     * transfer, so none is requested while the target node does not respond.
     *
     * @return false if the node is not the leader when the timeout expires
     */
    public boolean transferLeadership(ShardMap.Group group, int nodeId, long timeoutMs) {
        Poll.CheckedSupplier<Boolean, RuntimeException> attempt = () -> {
            ClusterView view = fetchClusterView(shardMap());
            if (view.leaderId(group.groupId()) == nodeId || !view.node(nodeId).isUp()) {
                return view.leaderId(group.groupId()) == nodeId;
            }
            try {
                sendAndAwait(client -> client.admin().transferLeadershipAsync(group.groupId(), nodeId));
            } catch (KvException e) {
                if (!isRetryable(e)) {
                    throw e;
                }
            }
            long retryAfterMs = Math.min(timeoutMs, TRANSFER_RETRY_MS);
            return awaitLeader(shardMap(), group.groupId(), id -> id == nodeId, retryAfterMs) != null;
        };
        return shell.pollUntil(timeoutMs, POLL_INTERVAL_MS, attempt);
    }

    /** Waits until a node accepted by {@code isWanted} leads the group, and returns that node, or null on timeout. */
    public ClusterView.@Nullable Node awaitLeader(ShardMap known, int groupId, IntPredicate isWanted, long timeoutMs) {
        return shell.pollUntil(
                timeoutMs,
                POLL_INTERVAL_MS,
                () -> {
                    ClusterView.Node leader = fetchClusterView(known).leader(groupId);
                    return leader != null && isWanted.test(leader.info().nodeId()) ? leader : null;
                },
                Objects::nonNull);
    }

    /** Sends a fault injection request to one node. */
    public CompletableFuture<Response> sendFaultRequest(int nodeId, Request.OfFaults request, long timeoutMs) {
        return client().admin().faultsAsync(nodeId, request, Duration.ofMillis(timeoutMs));
    }

    /** Sends a request through the underlying client and waits for the response. */
    public <T> T sendAndAwait(Function<KvClient, CompletableFuture<T>> request) {
        return await(send(request));
    }

    /** Sends a request without waiting for its response, which the caller passes to {@link #await}. */
    public <T> CompletableFuture<T> send(Function<KvClient, CompletableFuture<T>> request) {
        return request.apply(client());
    }

    /**
     * Fetches the configuration with the given number from the controller, or the latest configuration if the number is
     * 0.
     */
    public Response.ConfigurationReply fetchShardConfiguration(long number) {
        return await(client().admin().configurationAsync(number), FailedRequest.CONTROLLER);
    }

    /**
     * Returns whether the failure is transient, such as during an election, so that the same request may succeed later.
     */
    public static boolean isRetryable(RuntimeException failure) {
        return failure instanceof KvException e && e.code().retryable();
    }

    /**
     * Waits for shard and replica migrations, until {@code isEnough} accepts the number of pending migrations or the
     * timeout expires.
     *
     * @return the number of migrations that are still pending
     */
    public int awaitMigrations(long timeoutMs, Predicate<Integer> isEnough) {
        try {
            return shell.pollUntil(
                    timeoutMs,
                    MIGRATION_POLL_INTERVAL_MS,
                    () -> shell.connection().countPendingMigrations(),
                    isEnough);
        } catch (Shell.CancelledException e) {
            shell.printInfo("The replicas are still being copied; kvctl wait migrated waits for them.");
            throw e;
        }
    }

    /**
     * Returns the number of shards and groups that are migrating in the latest configuration. Returns 1 while the
     * controller is unavailable, because its own replicas may be migrating.
     */
    private int countPendingMigrations() {
        try {
            return fetchShardConfiguration(0).movesLeft();
        } catch (KvException e) {
            if (isRetryable(e)) {
                return 1;
            }
            throw e;
        }
    }

    /** Performs a dry run of a change to the cluster's configuration and returns what the change would do. */
    public Response.Reconfigured planReconfiguration(Change change, long expectedNumber) {
        return callWithConflictAsUserError(
                () -> await(client().admin().reconfigureAsync(change, expectedNumber, true), FailedRequest.CONTROLLER));
    }

    /** Applies a change to the cluster's configuration of nodes, groups and shards. */
    public Response.Reconfigured reconfigure(String description, Change change, long expectedNumber) {
        // Invalidate the cached shard map, because the configuration change may add or remove nodes and groups.
        map = null;
        Response.Reconfigured result = callWithConflictAsUserError(() -> runTrackingInFlightWrite(
                description,
                "kvctl query",
                () -> await(
                        client().admin().reconfigureAsync(change, expectedNumber, false), FailedRequest.CONTROLLER)));
        shell.errorReporter().setMayHaveTakenEffect(true);
        return result;
    }

    private static Response.Reconfigured callWithConflictAsUserError(Supplier<Response.Reconfigured> change) {
        try {
            return change.get();
        } catch (KvException e) {
            if (e.code() == KvException.Code.CONFLICT) {
                throw new UserException(ExitCode.CONFLICT, e.getMessage(), "kvctl query; kvctl migrations", e);
            }
            throw e;
        }
    }

    /**
     * Pauses, resumes or throttles shard migrations.
     *
     * @param bytesPerS the rate limit; 0 removes the limit, and a negative value leaves it unchanged
     */
    public void setMigrationPauseAndRate(String description, @Nullable Boolean paused, long bytesPerS) {
        updateMigrationSettings(description, new Request.SteerMoves(paused, bytesPerS));
    }

    /** Changes the migration settings in the controller. */
    public void updateMigrationSettings(String description, Request.SteerMoves settings) {
        runTrackingInFlightWrite(
                description,
                "kvctl migrations",
                () -> await(client().admin().updateMigrationSettingsAsync(settings), FailedRequest.CONTROLLER));
    }

    /** Fetches the latest shard map and caches it. */
    public ShardMap fetchShardMap() {
        map = await(client().admin().shardMapAsync());
        return map;
    }

    /**
     * Waits for a shard map that reflects the controller's latest configuration, which reaches the other nodes with a
     * short delay.
     *
     * @param timeoutMs the time after which the latest map that the nodes have is returned instead
     */
    public ShardMap awaitLatestShardMap(long timeoutMs) {
        long number = fetchShardConfiguration(0).configuration().number();
        return shell.pollUntil(timeoutMs, POLL_INTERVAL_MS, this::fetchShardMap, fetched -> fetched.number() >= number);
    }

    /**
     * Fetches the latest shard map, because another client may have changed the cluster while the REPL was open. Falls
     * back to the cached map if no node responds.
     */
    public ShardMap fetchShardMapOrCached() {
        ShardMap known = map;
        try {
            return fetchShardMap();
        } catch (KvException e) {
            if (known == null) {
                throw e;
            }
            return known;
        }
    }

    /** Returns the cached shard map, fetching it on first use. */
    public ShardMap shardMap() {
        return map == null ? fetchShardMap() : map;
    }

    public String groupName(int groupId) {
        ShardMap.Group group = shardMap().group(groupId);
        if (group == null) {
            // The group may have joined the cluster after the shard map was cached.
            group = fetchShardMap().group(groupId);
        }
        return group == null ? "group " + groupId : group.name();
    }

    private KvClient client() {
        requestStartNs = shell.clock().nowNs();
        client.setRequestTimeout(Duration.ofMillis(shell.settings().requestTimeoutMs()));
        return client;
    }

    private KvClient client(@Nullable Reads reads) {
        return reads == null ? client() : client().with(reads);
    }

    private Result awaitResult(Kind kind, byte[] key, CompletableFuture<Result> future) {
        Result result;
        try {
            result = shell.await(future);
        } catch (KvException e) {
            throw explainFailure(e, new FailedRequest(kind, key));
        }
        shell.recordRequestResult(result, (shell.clock().nowNs() - requestStartNs) / 1e6);
        return result;
    }

    /**
     * Waits for the response to a write. If the user cancels the wait, the error explains that the write may still be
     * applied.
     */
    public Result awaitWrite(String verb, byte[] key, CompletableFuture<Result> future) {
        String description = verb + " " + KeyTextCodec.formatForMessage(key);
        shell.setInFlightWrite(description);
        try {
            return awaitResult(Kind.WRITE, key, future);
        } catch (Shell.CancelledException e) {
            throw cancelledWriteError(description, CliText.commandForHint("get", Bytes.toText(key), ""), e);
        } finally {
            shell.setInFlightWrite(null);
        }
    }

    private <T> T runTrackingInFlightWrite(String description, String hint, Supplier<T> operation) {
        shell.setInFlightWrite(description);
        try {
            return operation.get();
        } catch (Shell.CancelledException e) {
            throw cancelledWriteError(description, hint, e);
        } finally {
            shell.setInFlightWrite(null);
        }
    }

    /** Creates the "outcome unknown" error for a write that the user cancelled while it was in flight. */
    public UserException cancelledWriteError(
            String description, @Nullable String hint, Shell.CancelledException cause) {
        String verb = SignalDispatcher.terminationCode(shell) == null ? "cancelled" : "interrupted";
        return new UserException(
                ExitCode.UNKNOWN_OUTCOME,
                description + " was " + verb + ": outcome unknown, it may still be applied.",
                hint,
                cause);
    }

    /**
     * Adds the likely cause to a request failure: a stopped cluster, the cluster's diagnosis, or warnings about a user's
     * external program that runs as the nodes. A stopped cluster is reported as such, instead of as a list of nodes that refuse
     * connections.
     */
    private RuntimeException explainFailure(KvException error, FailedRequest request) {
        KvException.Code code = error.code();
        stale = code == KvException.Code.WRONG_CLUSTER
                || code == KvException.Code.FORBIDDEN
                || code == KvException.Code.UNREACHABLE;
        boolean isOtherCluster = code == KvException.Code.WRONG_CLUSTER;
        if ((code == KvException.Code.UNREACHABLE || isOtherCluster) && target.isDown()) {
            UserException none =
                    ClusterDir.noneRuns(KvctlHome.locate(shell.console().env()), target.name(), error);
            String details = isOtherCluster ? error.getMessage() : recentProgramWarnings();
            return details.isEmpty()
                    ? none
                    : new UserException(none.code(), none.getMessage() + "\n" + details, none.hint(), error);
        }
        String warnings = code == KvException.Code.BAD_REQUEST ? "" : recentProgramWarnings();
        KvException withWarnings = warnings.isEmpty() ? error : error.because(warnings);
        boolean isUnavailable = switch (code) {
            case NO_LEADER, NO_QUORUM, TIMED_OUT, UNKNOWN, BUSY -> true;
            case UNREACHABLE -> request.key() != null;
            default -> false;
        };
        return isUnavailable && !isExplaining ? explainWithDiagnosis(withWarnings, request) : withWarnings;
    }

    /** Returns the recent warnings about the user's external program that the cluster's nodes run, one per line. */
    private String recentProgramWarnings() {
        return !ProgramHostDir.existsIn(target.dir())
                ? ""
                : ExternalProgramDiagnostic.readOnePerKind(
                                ProgramHostDir.forCluster(target.dir()),
                                System.currentTimeMillis() - MAX_WARNING_AGE_MS)
                        .stream()
                        .map(ExternalProgramDiagnostic::formatWithTime)
                        .collect(Collectors.joining("\n"));
    }

    private KvException explainWithDiagnosis(KvException error, FailedRequest request) {
        isExplaining = true;
        try {
            ClusterView view = fetchClusterView(map);
            Diagnosis diagnosis = diagnose(view);
            // A node of a local cluster that does not respond has usually been stopped on purpose.
            QuorumLoss lost = shell.diagnoser(target).controlsProcesses()
                    ? view.detectQuorumLoss()
                    : view.detectPossibleQuorumLoss();
            String furtherHint = lost.hasNoAffectedGroups()
                    ? locateFullDisk(diagnosis)
                    : lost.referToDoctor(shell.settings().commandPrefix());
            return new FailureExplanation(error, request, diagnosis, shell.describe(diagnosis))
                    .explain(furtherHint, !shell.console().isStderrTty());
        } catch (KvException | UserException | Shell.CancelledException e) {
            return error; // A failure to diagnose the cluster must not hide the original error.
        } finally {
            isExplaining = false;
        }
    }

    /** Names the directory of a local node whose disk has really filled up, or returns null if there is none. */
    private @Nullable String locateFullDisk(Diagnosis diagnosis) {
        return diagnosis.nodes().stream()
                .filter(node ->
                        node.condition() == NodeCondition.FULL && node.causes().isEmpty())
                .filter(node -> target.dir() != null)
                .map(node -> node.name() + " stores its data in " + target.dir().dataDir(node.name()) + ".")
                .findFirst()
                .orElse(null);
    }

    /** Creates the error for a key that does not exist. On a terminal, its hint lists similar keys. */
    public UserException keyNotFoundError(byte[] key, Result result) {
        String keyHint = KeyTextCodec.notFoundHint(key);
        String hint = keyHint != null ? keyHint : shell.console().isStderrTty() ? suggestSimilarKeys(key) : null;
        return new UserException(
                ExitCode.NOT_FOUND,
                "Key " + KeyTextCodec.formatForMessage(key) + " not found (shard " + result.shardId() + ").",
                hint);
    }

    /**
     * Prints a hint if a scan found no keys and its prefix contains an invisible character or a wildcard.
     *
     * @param keyCount the number of keys that the scan found
     */
    public void printHintIfScanEmpty(long keyCount, String prefix) {
        String hint = keyCount > 0 ? null : explainSuspiciousPrefix(prefix);
        if (hint != null) {
            shell.printInfo(noKeyMessage(prefix) + hint);
        }
    }

    /** Like {@link #printHintIfScanEmpty}, but never leaves an empty list on a terminal unexplained. */
    public void printNoteIfListEmpty(long keyCount, String prefix) {
        if (keyCount == 0 && shell.console().isStdoutTty() && explainSuspiciousPrefix(prefix) == null) {
            shell.printInfo(prefix.isEmpty() ? "There are no keys." : noKeyMessage(prefix) + ".");
        }
        printHintIfScanEmpty(keyCount, prefix);
    }

    private static String noKeyMessage(String prefix) {
        return "No key begins with " + KeyTextCodec.formatForMessage(Bytes.fromText(prefix));
    }

    /** Returns the text that continues {@link #noKeyMessage}, or null if the prefix looks normal. */
    private static @Nullable String explainSuspiciousPrefix(String prefix) {
        String invisibleHint = InvisibleCharacters.describeIfPresent(prefix);
        String literalPrefix = KeyTextCodec.prefixBeforeWildcard(prefix);
        if (invisibleHint != null) {
            return ": " + invisibleHint;
        } else if (literalPrefix == null) {
            return null;
        }
        return ". This takes a prefix, not a pattern"
                + (literalPrefix.isEmpty()
                        ? ". To list all keys, omit the prefix: kvctl keys"
                        : ": " + CliText.commandForHint("keys", literalPrefix, ""));
    }

    private @Nullable String suggestSimilarKeys(byte[] key) {
        try {
            List<Response.Row> rows = await(scan(prefixForKeySuggestions(key), new byte[0], MAX_SIMILAR_KEYS, null)
                    .rest());
            return rows.isEmpty()
                    ? null
                    : "similar keys: "
                            + String.join(
                                    ", ",
                                    rows.stream()
                                            .map(row -> KeyTextCodec.quoteForCommand(row.key()))
                                            .toList());
        } catch (KvException | UserException e) {
            return null; // A failure to look up similar keys for the hint must not hide the original error.
        }
    }

    /**
     * Returns the prefix in which to search for similar keys: the key up to its last separator, or else its first half.
     */
    private static byte[] prefixForKeySuggestions(byte[] key) {
        for (int i = key.length - 1; i > 0; i--) {
            if (key[i] == ':' || key[i] == '/' || key[i] == '.') {
                return Arrays.copyOf(key, i + 1);
            }
        }
        return Arrays.copyOf(key, Math.max(1, key.length / 2));
    }

    @Override
    public void close() {
        client.close();
    }
}
