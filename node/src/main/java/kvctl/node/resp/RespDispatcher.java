package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.channel.ChannelPipeline;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.Key;
import kvctl.node.resp.command.KeyLockQueue;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.topology.Topology;
import kvctl.protocol.Limits;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * Sets up connections that use RESP, the Redis protocol, and dispatches their commands to the handlers. There is one
 * instance per node, used on its event loop.
 */
public final class RespDispatcher {
    private static final int SHOWN_MAX = 128;

    private static final Set<String> SCRIPTS =
            Set.of("EVAL", "EVAL_RO", "EVALSHA", "EVALSHA_RO", "SCRIPT", "FCALL", "FCALL_RO", "FUNCTION");

    /**
     * The error for scripting commands. It starts with NOAUTH, the only permanent error that client libraries
     * propagate. After ERR, django-redis falls back to counting with GET and SET and loses increments, and phpredis
     * returns false as if the script had returned it.
     */
    private static final String NO_SCRIPTS = "NOAUTH kvctl runs no scripts, whatever the password. Use SET with NX or"
            + " IFEQ and DELEX IFEQ for a lock, MULTI with INCR and EXPIRE NX for a limit, or WATCH and MULTI.";

    private final Gateway node;
    private final KeyLockQueue turns;
    private final Scans scans;
    private final ServerCommands server;
    private final ClusterCommands cluster;
    private final PubSub channels;

    public RespDispatcher(Gateway node) {
        this.node = node;
        this.turns = new KeyLockQueue(node);
        this.scans = new Scans(node);
        this.server = new ServerCommands(node);
        this.cluster = new ClusterCommands(node);
        this.channels = new PubSub(node);
    }

    /** Appends the RESP handler to the Netty pipeline of a new connection. */
    public void open(ChannelPipeline pipeline) {
        pipeline.addLast(new Pipeline(node, this));
    }

    /** Counts a received command for the statistics in {@code INFO}. */
    void count() {
        server.commands++;
    }

    /**
     * Executes a command whose argument count has been validated. The future may fail with a
     * {@link kvctl.client.KvException}.
     *
     * @param transaction the transaction of a {@code WATCH} or {@code EXEC}, otherwise null
     * @param startMs when the command's time limit started
     */
    CompletableFuture<Reply> run(
            RespSession caller, RedisCommand verb, byte[][] words, Transaction transaction, long sinceMs) {
        if (verb == RedisCommand.RESET) {
            channels.leaveAll(caller);
        }
        Reply instead = channels.instead(caller, verb, words);
        if (instead != null) {
            return now(instead);
        }
        return switch (verb) {
            case PUBLISH, SUBSCRIBE, PSUBSCRIBE, UNSUBSCRIBE, PUNSUBSCRIBE ->
                channels.run(caller, verb, words, sinceMs);
            case SCAN -> scans.run(caller, words);
            case KEYS -> scans.keys(caller, words[1]);
            case RANDOMKEY -> scans.any(caller);
            case FLUSHALL, FLUSHDB -> Flush.run(node, caller, scans.here(caller), words);
            case DBSIZE -> server.size();
            case INFO -> server.info(words);
            case CONFIG -> now(server.config(words));
            case COMMAND -> now(server.command(words));
            case CLUSTER -> cluster.run(caller, words);
            case PING, ECHO, TIME, HELLO, AUTH, SELECT, CLIENT, RESET, QUIT, READONLY, READWRITE, ASKING ->
                now(new ConnectionCommands(node, caller).run(verb, words));
            case WATCH ->
                placed(verb.keys(words), false, () -> keys(caller, sinceMs).watch(words, transaction));
            case EXEC -> placed(transaction.keys(), false, () -> exec(caller, transaction, sinceMs));
            default -> {
                boolean here = caller.readOnly && verb.kind == RedisCommand.Kind.READ;
                yield placed(verb.keys(words), here, () -> keys(caller, sinceMs).run(verb, words, here));
            }
        };
    }

    /**
     * Returns how many of the next commands can run as one batch, which is at least 1. A batch consists either of
     * single-key reads or of plain {@code SET}s in one shard. The keys of the {@code SET}s must differ, because a
     * transaction shows watchers only the last value of a key.
     *
     * @param next the upcoming single-key reads and plain {@code SET}s
     */
    int batchSize(RespSession caller, Iterator<Command> next) {
        if (!next.hasNext() || !caller.unknownWrites.isEmpty()) {
            return 1;
        }
        Command first = next.next();
        if (!isServedHere(first) || channels.instead(caller, first.verb(), first.words()) != null) {
            return 1;
        }
        Set<Key> written = new HashSet<>(Set.of(first.key()));
        int size = 1;
        while (next.hasNext()) {
            Command command = next.next();
            boolean fits = first.isPlainSet()
                    ? command.isPlainSet() && shard(command) == shard(first) && written.add(command.key())
                    : command.isSingleKeyRead();
            if (!fits || !isServedHere(command)) {
                break;
            }
            size++;
        }
        return size;
    }

    /** Returns true if the command's key is valid and is certain not to need a {@code MOVED} redirect. */
    private boolean isServedHere(Command command) {
        if (Limits.validateKey(command.key().bytes()) != null) {
            return false;
        }
        return ClusterCommands.isProxy(node)
                || ClusterCommands.leads(node, node.map().owner(shard(command)));
    }

    private int shard(Command command) {
        return Shards.forKey(command.key().bytes(), node.map().shardGroups().length);
    }

    /**
     * Runs commands that {@link #batchSize} has accepted, and returns the replies to the leading ones. The remaining
     * commands had no effect. If the future fails, the failure applies to all commands.
     */
    CompletableFuture<List<Reply>> runBatch(RespSession caller, List<Command> commands, long sinceMs) {
        KeyRequests requests = keys(caller, sinceMs);
        return commands.get(0).isPlainSet() ? requests.setBatch(commands) : requests.readBatch(commands);
    }

    private CompletableFuture<Reply> exec(RespSession caller, Transaction transaction, long sinceMs) {
        CompletableFuture<Reply> reply = transaction.exec(
                keys(caller, sinceMs).drafting(transaction.bytes()),
                (verb, words) -> verb == RedisCommand.PUBLISH
                        ? Reply.number(channels.receivers(words[1]))
                        : new ConnectionCommands(node, caller).run(verb, words));
        List<byte[]> keys = transaction.keys();
        return keys.isEmpty() ? reply : caller.unknownWrites.track(keys.get(0), reply);
    }

    private KeyRequests keys(RespSession caller, long sinceMs) {
        return new KeyRequests(node, caller, sinceMs, turns);
    }

    private static CompletableFuture<Reply> now(Reply reply) {
        return CompletableFuture.completedFuture(reply);
    }

    /**
     * Runs a command on this node or, if the topology sets {@code redis: moved} and another node leads the keys' group,
     * redirects the client with {@code MOVED}.
     *
     * @param allowStale whether a replica that is not the leader may serve the command
     */
    private CompletableFuture<Reply> placed(
            List<byte[]> named, boolean here, Supplier<CompletableFuture<Reply>> command) {
        if (named.isEmpty() || ClusterCommands.isProxy(node)) {
            return command.get();
        }
        int slot = Shards.hashSlot(named.get(0));
        for (byte[] key : named) {
            if (Shards.hashSlot(key) != slot) {
                return now(Reply.error("CROSSSLOT Keys in request don't hash to the same slot"));
            }
        }
        ShardMap map = node.map();
        int shardId = Shards.forSlot(slot, map.shardGroups().length);
        if (map.movingTo()[shardId] != ShardMap.NO_GROUP || here && node.holds(named.get(0))) {
            return command.get(); // While a shard is migrating, it is unknown which group serves it.
        }
        return node.leader(map.shardGroups()[shardId]).thenCompose(leader -> {
            // Clients see this node as a replica of all slots that its master leads.
            boolean ofReplica = here && leader == ClusterCommands.master(node);
            if (leader == 0 || leader == node.node().id() || ofReplica) {
                return command.get();
            }
            Topology.Node there = node.node(leader);
            return now(Reply.error("MOVED " + slot + " " + there.host() + ":" + there.port()));
        });
    }

    /**
     * Returns the error text for a command that is not a {@link RedisCommand}. It is worded as in Redis, except for
     * scripting commands.
     */
    static String unknown(byte[][] words) {
        if (SCRIPTS.contains(shown(words[0]).toUpperCase(Locale.ROOT))) {
            return NO_SCRIPTS;
        }
        String arguments = Arrays.stream(words)
                .skip(1)
                .limit(SHOWN_MAX)
                .map(word -> "'" + shown(word) + "' ")
                .collect(Collectors.joining());
        String shown = arguments.length() > SHOWN_MAX ? arguments.substring(0, SHOWN_MAX) : arguments;
        return "ERR unknown command '" + shown(words[0]) + "', with args beginning with: " + shown;
    }

    static String shown(byte[] word) {
        return new String(word, 0, Math.min(word.length, SHOWN_MAX), UTF_8);
    }
}
