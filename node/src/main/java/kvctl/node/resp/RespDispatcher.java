package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.channel.ChannelPipeline;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kvctl.node.gateway.Gateway;
import kvctl.node.resp.command.KeyLockQueue;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.topology.Topology;
import kvctl.protocol.Ack;
import kvctl.protocol.Limits;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import org.jspecify.annotations.Nullable;

/**
 * Sets up connections that use RESP, the Redis protocol, and dispatches their commands to the handlers. There is one
 * instance per node, used on its event loop.
 */
public final class RespDispatcher {
    private static final int MAX_ECHOED_LENGTH = 128;

    private static final Set<String> SCRIPT_COMMANDS =
            Set.of("EVAL", "EVAL_RO", "EVALSHA", "EVALSHA_RO", "SCRIPT", "FCALL", "FCALL_RO", "FUNCTION");

    /**
     * The error for scripting commands. It starts with NOAUTH, the only permanent error that client libraries
     * propagate. After ERR, django-redis falls back to counting with GET and SET and loses increments, and phpredis
     * returns false as if the script had returned it.
     */
    private static final String SCRIPTS_UNSUPPORTED_ERROR =
            "NOAUTH kvctl does not support scripts, with any password. Use SET with NX or IFEQ and DELEX IFEQ for"
                    + " a lock, MULTI with INCR and EXPIRE NX for a rate limit, or WATCH and MULTI.";

    private final Gateway gateway;
    private final KeyLockQueue keyLocks;
    private final ScanCommands scans;
    private final ServerCommands server;
    private final ClusterCommands cluster;
    private final PubSub pubSub;

    public RespDispatcher(Gateway gateway) {
        this.gateway = gateway;
        this.keyLocks = new KeyLockQueue(gateway.clients());
        this.scans = new ScanCommands(gateway);
        this.server = new ServerCommands(gateway);
        this.cluster = new ClusterCommands(gateway.cluster(), gateway.leaders());
        this.pubSub = new PubSub(gateway);
    }

    /** Appends the RESP handler to the Netty pipeline of a new connection. */
    public void addHandlerToPipeline(ChannelPipeline pipeline) {
        pipeline.addLast(new CommandPipeline(gateway, this));
    }

    /** Counts a received command for the statistics in {@code INFO}. */
    void countCommand() {
        server.commandCount++;
    }

    /**
     * Executes a command whose argument count has been validated. The future may fail with a
     * {@link kvctl.client.KvException}.
     *
     * @param transaction the transaction of a {@code WATCH} or {@code EXEC}, otherwise null
     * @param startMs when the command's time limit started
     */
    CompletableFuture<Reply> run(
            RespSession session,
            RedisCommand type,
            byte[][] args,
            @Nullable RedisTransaction transaction,
            long startMs) {
        if (type == RedisCommand.RESET) {
            pubSub.unsubscribeAll(session);
        }
        Reply intercepted = pubSub.interceptCommandIfSubscribed(session, type, args);
        if (intercepted != null) {
            return completedFutureOf(intercepted);
        }
        return switch (type) {
            case PUBLISH, SUBSCRIBE, PSUBSCRIBE, UNSUBSCRIBE, PUNSUBSCRIBE ->
                pubSub.runCommand(session, type, args, startMs);
            case SCAN -> scans.handleScan(session, args);
            case KEYS -> scans.handleKeys(session, args[1]);
            case RANDOMKEY -> scans.handleRandomKey(session);
            case FLUSHALL, FLUSHDB -> FlushCommand.run(gateway, session, scans.shardsVisibleToSession(session), args);
            case DBSIZE -> DbSizeCommand.run(gateway, session);
            case INFO -> server.handleInfo(args);
            case CONFIG -> completedFutureOf(server.handleConfig(args));
            case COMMAND -> completedFutureOf(server.handleCommandIntrospection(args));
            case CLUSTER -> cluster.run(session, args);
            case PING, ECHO, TIME, HELLO, AUTH, SELECT, CLIENT, RESET, QUIT, READONLY, READWRITE, ASKING ->
                completedFutureOf(new ConnectionCommands(gateway.cluster(), session).run(type, args));
            case WATCH ->
                runOrRedirect(
                        type.extractKeys(args),
                        false,
                        () -> newKeyExecutor(session, startMs).readWatchedVersions(args, transaction));
            case EXEC -> runOrRedirect(transaction.keys(), false, () -> execTransaction(session, transaction, startMs));
            default -> {
                boolean isRead = type.kind == RedisCommand.Kind.READ;
                boolean allowStale = session.readOnly && isRead;
                List<byte[]> keys = type.extractKeys(args);
                Supplier<CompletableFuture<Reply>> command =
                        () -> newKeyExecutor(session, startMs).run(type, args, allowStale);
                yield isRead && isListedKey(session, keys) ? command.get() : runOrRedirect(keys, allowStale, command);
            }
        };
    }

    /**
     * Returns how many of the next commands can run as one batch, which is at least 1. A batch consists either of
     * single-key reads or of plain {@code SET}s in one group.
     *
     * @param next the upcoming single-key reads and plain {@code SET}s
     */
    int nextBatchSize(RespSession session, Iterator<Command> next) {
        if (!next.hasNext() || !session.unknownWrites.isEmpty()) {
            return 1;
        }
        Command first = next.next();
        if (!isServedLocally(first)
                || pubSub.interceptCommandIfSubscribed(session, first.type(), first.args()) != null) {
            return 1;
        }
        int size = 1;
        while (next.hasNext()) {
            Command command = next.next();
            boolean fits = first.isPlainSet()
                    ? command.isPlainSet() && canShareLogEntry(shardOf(first), shardOf(command))
                    : command.isSingleKeyRead();
            if (!fits || !isServedLocally(command)) {
                break;
            }
            size++;
        }
        return size;
    }

    /**
     * Returns true for the same shard, and for two shards that are in one group and are not migrating. A batch waits for
     * a quorum, so it is not extended to other shards where a single write would not wait.
     */
    private boolean canShareLogEntry(int firstShardId, int shardId) {
        ShardMap map = gateway.cluster().shardMap();
        return shardId == firstShardId
                || gateway.cluster().topology().service().ack() != Ack.LEADER
                        && map.shardGroups()[shardId] == map.shardGroups()[firstShardId]
                        && map.movingTo()[shardId] == ShardMap.NO_GROUP
                        && map.movingTo()[firstShardId] == ShardMap.NO_GROUP;
    }

    /** Returns true if the command's key is valid and is certain not to need a {@code MOVED} redirect. */
    private boolean isServedLocally(Command command) {
        if (Limits.validateKey(command.key().bytes()) != null) {
            return false;
        }
        return ClusterCommands.isProxyMode(gateway.cluster())
                || ClusterCommands.isLeaderOf(
                        gateway.cluster(), gateway.cluster().shardMap().owner(shardOf(command)));
    }

    /** Returns true for a single key whose shard has been listed to the client, see {@link RespSession#listedShards}. */
    private boolean isListedKey(RespSession session, List<byte[]> keys) {
        return !session.listedShards.isEmpty() && keys.size() == 1 && session.listedShards.get(shardOf(keys.get(0)));
    }

    private int shardOf(Command command) {
        return shardOf(command.key().bytes());
    }

    private int shardOf(byte[] key) {
        return Shards.forKey(key, gateway.cluster().shardMap().shardGroups().length);
    }

    /**
     * Runs a batch of commands, sized by {@link #nextBatchSize}, and returns the replies to a prefix of it. The remaining
     * commands had no effect. If the future fails, the failure applies to all commands.
     */
    CompletableFuture<List<Reply>> runBatch(RespSession session, List<Command> commands, long startMs) {
        KeyCommandExecutor requests = newKeyExecutor(session, startMs);
        return commands.get(0).isPlainSet() ? requests.runSetBatch(commands) : requests.runReadBatch(commands);
    }

    private CompletableFuture<Reply> execTransaction(RespSession session, RedisTransaction transaction, long startMs) {
        CompletableFuture<Reply> reply = transaction.exec(
                newKeyExecutor(session, startMs).newTxnRunner(transaction.sizeBytes()),
                (type, args) -> type == RedisCommand.PUBLISH
                        ? Reply.ofInteger(pubSub.countReceivers(args[1]))
                        : new ConnectionCommands(gateway.cluster(), session).run(type, args));
        List<byte[]> keys = transaction.keys();
        return keys.isEmpty() ? reply : session.unknownWrites.trackIfOutcomeUnknown(keys.get(0), reply);
    }

    private KeyCommandExecutor newKeyExecutor(RespSession session, long startMs) {
        return new KeyCommandExecutor(gateway, session, startMs, keyLocks);
    }

    private static CompletableFuture<Reply> completedFutureOf(Reply reply) {
        return CompletableFuture.completedFuture(reply);
    }

    /**
     * Runs a command on this node or, if the topology sets {@code redis: moved} and another node leads the keys' group,
     * redirects the client with {@code MOVED}.
     *
     * @param allowStale whether a replica that is not the leader may serve the command
     */
    private CompletableFuture<Reply> runOrRedirect(
            List<byte[]> keys, boolean allowStale, Supplier<CompletableFuture<Reply>> command) {
        if (keys.isEmpty() || ClusterCommands.isProxyMode(gateway.cluster())) {
            return command.get();
        }
        int slot = Shards.hashSlot(keys.get(0));
        for (byte[] key : keys) {
            if (Shards.hashSlot(key) != slot) {
                return completedFutureOf(Reply.error("CROSSSLOT Keys in request don't hash to the same slot"));
            }
        }
        ShardMap map = gateway.cluster().shardMap();
        int shardId = Shards.forSlot(slot, map.shardGroups().length);
        if (map.movingTo()[shardId] != ShardMap.NO_GROUP
                || allowStale && gateway.cluster().hasStableLocalReplica(keys.get(0))) {
            // Run the command instead of redirecting, because it is unknown which group serves a shard that is
            // migrating.
            return command.get();
        }
        return gateway.leaders().findLeader(map.shardGroups()[shardId]).thenCompose(leader -> {
            // Clients see this node as a replica of all slots that its master leads.
            boolean servesAsReplica = allowStale && leader == ClusterCommands.masterIdOfThisNode(gateway.cluster());
            if (leader == 0 || leader == gateway.cluster().localNode().id() || servesAsReplica) {
                return command.get();
            }
            Topology.Node leaderNode = gateway.cluster().nodeById(leader);
            return completedFutureOf(Reply.error("MOVED " + slot + " " + leaderNode.host() + ":" + leaderNode.port()));
        });
    }

    /**
     * Returns the error text for a command that is not a {@link RedisCommand}. It is worded as in Redis, except for
     * scripting commands.
     */
    static String unknownCommandError(byte[][] args) {
        if (SCRIPT_COMMANDS.contains(truncateForError(args[0]).toUpperCase(Locale.ROOT))) {
            return SCRIPTS_UNSUPPORTED_ERROR;
        }
        String arguments = Arrays.stream(args)
                .skip(1)
                .limit(MAX_ECHOED_LENGTH)
                .map(arg -> "'" + truncateForError(arg) + "' ")
                .collect(Collectors.joining());
        String echoed = arguments.length() > MAX_ECHOED_LENGTH ? arguments.substring(0, MAX_ECHOED_LENGTH) : arguments;
        return "ERR unknown command '" + truncateForError(args[0]) + "', with args beginning with: " + echoed;
    }

    static String truncateForError(byte[] arg) {
        return new String(arg, 0, Math.min(arg.length, MAX_ECHOED_LENGTH), UTF_8);
    }
}
