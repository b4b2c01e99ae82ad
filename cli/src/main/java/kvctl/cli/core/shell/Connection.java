package kvctl.cli.core.shell;

import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kvctl.cli.core.output.Keys;
import kvctl.cli.core.syntax.InvisibleCharacters;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Reads;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.client.Scan;
import kvctl.client.Watch;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Home;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.cluster.view.ClusterView;
import kvctl.cluster.view.Partitions;
import kvctl.cluster.view.Poll;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.protocol.Change;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.protocol.Txn;
import kvctl.text.Bytes;
import kvctl.text.ExitCode;
import kvctl.text.UserException;

/** The client of the commands: waits for answers so that Ctrl-C can end the wait, and knows names for the ids. */
public final class Connection implements AutoCloseable {
    private static final int NEAR_KEYS = 3;
    private static final long STEP_MS = 20;

    /** A handover takes some ms; after that the other node was not ready, or lost the election. */
    private static final long HAND_OVER_MS = 1_000;

    private static final long COPY_STEP_MS = 100;

    /** A program's mistake so long ago may be why a request fails. */
    private static final long REMARKS_MS = 60_000;

    private static final Function<ShardMap, ShardMap.Group> CONTROLLER = known -> known.group(ShardMap.CONTROLLER);

    /** When the last request was begun. */
    private long askedNs;

    private final Shell shell;
    private final String asked;
    private final Target target;
    private final KvClient client;
    private final long restoredMs;
    private ShardMap map;
    private boolean stale;
    private boolean isExplaining;

    private Connection(Shell shell, String asked, Target target, int place) {
        this.shell = shell;
        this.asked = asked;
        this.target = target;
        this.client = shell.connect(target, shell.settings().requestMs(), place);
        this.restoredMs = restoredMs();
    }

    /**
     * @param place node beside which it counts as being; 0: none
     * @throws UserException if no such cluster is known here
     */
    static Connection open(Shell shell, int place) {
        String asked = shell.settings().cluster();
        return new Connection(shell, asked, Target.find(shell.console().env(), shell.settings()), place);
    }

    /**
     * False also once no node answers: the cluster may have come back at other addresses. And once it was put back to a checkpoint,
     * for the client would wait for what it had seen.
     */
    boolean isFor(String cluster) {
        return !stale && Objects.equals(asked, cluster) && restoredMs() == restoredMs;
    }

    private long restoredMs() {
        return target.dir() == null ? 0 : target.dir().restoredMs();
    }

    /** What it is connected to, or tries to be. */
    public Target target() {
        return target;
    }

    /** @param reads null: as the cluster's topology says */
    public Result get(byte[] key, Reads reads) {
        return read(key, getAsync(key, reads));
    }

    /** Only sends it; {@link #await} waits for the answer. */
    public CompletableFuture<Result> getAsync(byte[] key, Reads reads) {
        return client(reads).getAsync(key);
    }

    public Result write(Write write) {
        String verb = write.op().word();
        shell.underWay(verb + " " + Keys.name(write.key())); // A signal may come before anybody waits for the answer.
        return answer(verb, write.key(), send(write));
    }

    /** The same call for a write that the client has no word for. */
    public Result write(String verb, byte[] key, Function<KvClient, CompletableFuture<Result>> send) {
        return answer(verb, key, send.apply(client()));
    }

    /** @param id repeats the transaction of that id; null for a new request */
    public Result transact(String verb, Txn txn, RequestId id) {
        shell.underWay(verb + " " + Keys.name(txn.firstKey()));
        return answer(verb, txn.firstKey(), client().txnAsync(txn, id));
    }

    /** Begins a watch; {@link #await} its events. */
    public Watch watch(KeyEvent.Scope scope, byte[] watched, String after) {
        return client().watch(scope, watched, after);
    }

    /** Only sends it; {@link #answer} waits. */
    public CompletableFuture<Result> send(Write write) {
        if (write.id() != null && ProgramHostDir.isIn(target.dir())) {
            throw UserException.usage("A program does not remember writes, so --request-id doesn't apply.", null);
        }
        if (write.ttlMs() != 0) {
            return client().txnAsync(write.txn(), write.id());
        }
        KvClient by = write.ack() == null ? client() : client().with(write.ack());
        return by.writeAsync(write.op(), write.key(), write.version(), write.value(), write.id());
    }

    /** Rows in key order; {@link #await} its pages. */
    public Scan scan(byte[] prefix, byte[] from, long limit, Reads reads) {
        return client(reads).scan(prefix, from, limit);
    }

    /** As {@link Shell#await}, with the errors of this connection. */
    public <T> T await(CompletableFuture<T> future) {
        return await(future, null);
    }

    /** @param asked says which group has to answer; null: not known */
    private <T> T await(CompletableFuture<T> future, Function<ShardMap, ShardMap.Group> asked) {
        try {
            return shell.await(future);
        } catch (KvException e) {
            throw explained(e, asked);
        }
    }

    /** What all nodes say. */
    public ClusterView view(ShardMap known) {
        return await(ClusterView.ask(client(), known));
    }

    /** The same to decide something by: who is busy has as long as a request, and is not taken for one that is gone. */
    public ClusterView viewForDecision() {
        return await(ClusterView.ask(client(), null, shell.settings().requestMs()));
    }

    /**
     * Has a node lead a group, and asks for it once more where that comes to nothing. While it is asked for, writes wait: so it
     * is not where the node does not answer.
     *
     * @return false if it does not lead by then
     */
    public boolean handOver(ShardMap.Group group, int nodeId, long limitMs) {
        Poll.Look<Boolean, RuntimeException> ask = () -> {
            ClusterView view = view(map());
            if (view.leaderId(group.groupId()) == nodeId || !view.node(nodeId).isUp()) {
                return view.leaderId(group.groupId()) == nodeId;
            }
            try {
                ask(client -> client.transferAsync(group.groupId(), nodeId));
            } catch (KvException e) {
                if (!mayPass(e)) {
                    throw e;
                }
            }
            long askAgainMs = Math.min(limitMs, HAND_OVER_MS);
            return awaitLeader(map(), group.groupId(), id -> id == nodeId, askAgainMs) != null;
        };
        return shell.poll(limitMs, STEP_MS, ask);
    }

    /** The node that leads the group; null if none of those does that are wanted, until the time is over. */
    public ClusterView.Node awaitLeader(ShardMap known, int groupId, IntPredicate isWanted, long limitMs) {
        return shell.poll(
                limitMs,
                STEP_MS,
                () -> {
                    ClusterView.Node leader = view(known).leader(groupId);
                    return leader != null && isWanted.test(leader.place().nodeId()) ? leader : null;
                },
                Objects::nonNull);
    }

    /** Asks one node about faults. */
    public CompletableFuture<Response> faults(int nodeId, Request.OfFaults request, long limitMs) {
        return client().faultsAsync(nodeId, request, limitMs);
    }

    /** Asks through the client. */
    public <T> T ask(Function<KvClient, CompletableFuture<T>> question) {
        return await(question.apply(client()));
    }

    /** As the controller has it now; 0: the newest. */
    public Response.ConfigurationReply configuration(long number) {
        return await(client().configurationAsync(number), CONTROLLER);
    }

    /** An election may be all that is in the way of the same request. */
    public static boolean mayPass(RuntimeException failure) {
        return failure instanceof KvException e && e.code().retryable();
    }

    /** Waits for replicas that are being copied. @return the groups that still lack one, when that is enough or the time is over */
    public int awaitReplicas(long limitMs, Predicate<Integer> isEnough) {
        try {
            return shell.poll(limitMs, COPY_STEP_MS, () -> shell.connection().movesLeft(), isEnough);
        } catch (Shell.Cancelled e) {
            shell.note("The replicas are still being copied; kvctl wait migrated waits for them.");
            throw e;
        }
    }

    /** Shards and groups that the newest configuration has on their way; one while the controller itself may be. */
    private int movesLeft() {
        try {
            return configuration(0).movesLeft();
        } catch (KvException e) {
            if (mayPass(e)) {
                return 1;
            }
            throw e;
        }
    }

    /** What a change would do. */
    public Response.Reconfigured plan(Change change, long expectedNumber) {
        return decided(() -> await(client().reconfigureAsync(change, expectedNumber, true), CONTROLLER));
    }

    /** Makes the change. */
    public Response.Reconfigured reconfigure(String what, Change change, long expectedNumber) {
        map = null; // It may have other nodes and groups then.
        return decided(() -> underWay(
                what,
                "kvctl query",
                () -> await(client().reconfigureAsync(change, expectedNumber, false), CONTROLLER)));
    }

    private static Response.Reconfigured decided(Supplier<Response.Reconfigured> change) {
        try {
            return change.get();
        } catch (KvException e) {
            if (e.code() == KvException.Code.CONFLICT) {
                throw new UserException(ExitCode.CONFLICT, e.getMessage(), "kvctl query; kvctl migrations", e);
            }
            throw e;
        }
    }

    /** @param bytesPerS 0: no limit; negative: as it is */
    public void steerMoves(String what, Boolean paused, long bytesPerS) {
        underWay(what, "kvctl migrations", () -> await(client().steerMovesAsync(paused, bytesPerS), CONTROLLER));
    }

    /** The newest map. */
    public ShardMap freshMap() {
        map = await(client().mapAsync());
        return map;
    }

    /**
     * The map as the controller has decided it: other nodes hear of that a little later.
     *
     * @param limitMs then the newest that they know will do
     */
    public ShardMap decidedMap(long limitMs) {
        long number = configuration(0).configuration().number();
        return shell.poll(limitMs, STEP_MS, this::freshMap, decided -> decided.number() >= number);
    }

    /** The newest map, since others may have changed the cluster while a prompt was open; the known one if nobody answers. */
    public ShardMap newestMap() {
        ShardMap known = map;
        try {
            return freshMap();
        } catch (KvException e) {
            if (known == null) {
                throw e;
            }
            return known;
        }
    }

    /** The map, asked once. */
    public ShardMap map() {
        return map == null ? freshMap() : map;
    }

    public String groupName(int groupId) {
        ShardMap.Group group = map().group(groupId);
        if (group == null) {
            group = freshMap().group(groupId); // It may have joined since.
        }
        return group == null ? "group " + groupId : group.name();
    }

    private KvClient client() {
        askedNs = shell.time().nowNs();
        client.setRequestTimeoutMs(shell.settings().requestMs());
        return client;
    }

    private KvClient client(Reads reads) {
        return reads == null ? client() : client().with(reads);
    }

    private Result read(byte[] key, CompletableFuture<Result> future) {
        Result result = await(future, known -> known.owner(Shards.of(key, known.shardGroups().length)));
        shell.answered(result, (shell.time().nowNs() - askedNs) / 1e6);
        return result;
    }

    /** Waits for the answer to a write; whoever ends the wait is told that it may be applied all the same. */
    public Result answer(String verb, byte[] key, CompletableFuture<Result> future) {
        String what = verb + " " + Keys.name(key);
        shell.underWay(what);
        try {
            return read(key, future);
        } catch (Shell.Cancelled e) {
            throw cancelled(what, "kvctl get " + Keys.word(key), e);
        } finally {
            shell.underWay(null);
        }
    }

    private <T> T underWay(String what, String hint, Supplier<T> answer) {
        shell.underWay(what);
        try {
            return answer.get();
        } catch (Shell.Cancelled e) {
            throw cancelled(what, hint, e);
        } finally {
            shell.underWay(null);
        }
    }

    /** For a write whose wait the user has ended. */
    public static UserException cancelled(String what, String hint, Shell.Cancelled cause) {
        return new UserException(
                ExitCode.UNKNOWN_OUTCOME,
                what + " was cancelled: outcome unknown, it may still be applied.",
                hint,
                cause);
    }

    /** A cluster that is not running should be called so, and not be described as nodes that refuse. */
    private RuntimeException explained(KvException error, Function<ShardMap, ShardMap.Group> asked) {
        KvException.Code code = error.code();
        stale = code == KvException.Code.WRONG_CLUSTER
                || code == KvException.Code.FORBIDDEN
                || code == KvException.Code.UNREACHABLE;
        if (code == KvException.Code.UNREACHABLE && target.isDown()) {
            UserException none = ClusterDir.noneRuns(Home.of(shell.console().env()), target.name(), error);
            String remarks = remarks();
            return remarks.isEmpty()
                    ? none
                    : new UserException(none.code(), none.getMessage() + "\n" + remarks, none.hint(), error);
        }
        boolean mayBeCut = code == KvException.Code.NO_LEADER
                || code == KvException.Code.NO_QUORUM
                || code == KvException.Code.TIMED_OUT
                || code == KvException.Code.UNKNOWN;
        String walls = mayBeCut && !isExplaining ? walls(asked, code == KvException.Code.TIMED_OUT) : "";
        KvException told = walls.isEmpty() ? error : error.because(walls);
        String remarks = code == KvException.Code.BAD_REQUEST ? "" : remarks();
        return remarks.isEmpty() ? told : told.because(remarks);
    }

    /** What the cluster's programs have done wrong lately, a line each. */
    private String remarks() {
        return !ProgramHostDir.isIn(target.dir())
                ? ""
                : ProgramHostDir.of(target.dir()).remarks(System.currentTimeMillis() - REMARKS_MS).stream()
                        .map(ProgramDiagnostic::told)
                        .collect(Collectors.joining("\n"));
    }

    /**
     * The faults that keep a group from its majority; empty if that is not why a request failed.
     *
     * @param isLate those that only slow things down count, too
     */
    private String walls(Function<ShardMap, ShardMap.Group> asked, boolean isLate) {
        isExplaining = true;
        try {
            ClusterView view = view(map);
            ShardMap.Group own = asked == null ? null : asked.apply(view.map());
            List<FaultStatus> walls = view.groups().stream()
                    .filter(group -> own == null || group.equals(own))
                    .flatMap(group -> view.walls(group, isLate).stream())
                    .toList();
            return walls.isEmpty() ? "" : Partitions.inForce(walls);
        } catch (KvException | UserException | Shell.Cancelled e) {
            return ""; // A hint is not worth an error.
        } finally {
            isExplaining = false;
        }
    }

    /** The error for a key that does not exist; on a terminal with keys that look like it. */
    public UserException notFound(byte[] key, Result result) {
        String oddity = Keys.oddity(key);
        String near = oddity != null ? oddity : shell.console().errIsTty() ? near(key) : null;
        return new UserException(
                ExitCode.NOT_FOUND, "Key " + Keys.name(key) + " not found (shard " + result.shardId() + ").", near);
    }

    /** Says why no key may begin so, if that can be seen. @param keys that were found */
    public void tellNone(long keys, String prefix) {
        if (keys > 0) {
            return;
        }
        String none = "No key begins with " + Keys.name(Bytes.of(prefix));
        String unseen = InvisibleCharacters.in(prefix);
        String plain = Keys.beforePattern(prefix);
        if (unseen != null) {
            shell.note(none + ": " + unseen);
        } else if (plain != null) {
            String word = plain.isEmpty() ? "" : " " + Keys.word(Bytes.of(plain));
            shell.note(none + ". This takes a prefix, not a pattern: kvctl keys" + word);
        }
    }

    private String near(byte[] key) {
        try {
            List<Response.Row> rows =
                    await(scan(prefixOf(key), new byte[0], NEAR_KEYS, null).rest());
            return rows.isEmpty()
                    ? null
                    : "similar keys: "
                            + String.join(
                                    ", ",
                                    rows.stream()
                                            .map(row -> Keys.word(row.key()))
                                            .toList());
        } catch (KvException | UserException e) {
            return null; // A hint is not worth an error.
        }
    }

    /** Up to the last separator, or the first half of the key. */
    private static byte[] prefixOf(byte[] key) {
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
