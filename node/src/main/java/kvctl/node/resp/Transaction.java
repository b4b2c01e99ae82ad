package kvctl.node.resp;

import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.BiFunction;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.Key;
import kvctl.node.resp.command.OptimisticTxn;
import kvctl.node.resp.command.OptimisticTxnRunner;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import kvctl.node.resp.command.RespWriter;
import kvctl.protocol.Limits;
import kvctl.protocol.Txn;

/**
 * The state of a Redis transaction: the keys that a connection watches and the commands that it queues after
 * {@code MULTI}. They are collected in the order in which they are parsed, and {@code EXEC} runs them in one
 * {@link OptimisticTxn}. A {@linkplain #isFinished finished} transaction is handed over to its last command, and the
 * connection starts a new one.
 */
final class Transaction {
    /** Limit on queued commands, because every attempt runs all of them on the event loop (HAZARDS A1). */
    private static final int COMMANDS_MAX = 10_000;

    /**
     * The commands without keys that may be queued in a transaction. {@link RespDispatcher} computes their replies
     * after the writes have committed.
     */
    private static final Set<RedisCommand> TALK = EnumSet.of(
            RedisCommand.PING,
            RedisCommand.ECHO,
            RedisCommand.TIME,
            RedisCommand.CLIENT,
            RedisCommand.UNWATCH,
            RedisCommand.PUBLISH);

    private static final Reply QUEUED = Reply.simple("QUEUED");
    private static final Reply CHANGED = RespWriter::nilArray;
    private static final String AFTER_ERRORS = "EXECABORT Transaction discarded because of previous errors.";

    private final Gateway node;
    private final Runnable late;
    private final List<Queued> commands = new ArrayList<>();

    /** The version of each watched key, or null until the version has been read. */
    private final Map<Key, Long> watched = new LinkedHashMap<>();

    private final List<byte[]> keys = new ArrayList<>();
    private boolean begun;
    private boolean over;

    /** The error that {@code EXEC} will return, or null if the transaction can run. */
    private String abort;

    private int bytes;
    private int room;
    private Future<?> deadline;

    private record Queued(RedisCommand verb, byte[][] words) {}

    /**
     * Creates an empty transaction.
     *
     * @param onTimeout closes the connection if the transaction holds reserved memory for too long
     */
    Transaction(Gateway node, Runnable late) {
        this.node = node;
        this.late = late;
    }

    /**
     * Applies the connection's next command to the transaction state. Returns the immediate reply, such as
     * {@code QUEUED}, or null if the caller must run the command.
     */
    Reply take(RedisCommand verb, byte[][] words) {
        return switch (verb) {
            case MULTI -> {
                Reply reply = begun ? Reply.error("ERR MULTI calls can not be nested") : Reply.OK;
                begun = true;
                yield reply;
            }
            case EXEC -> begun ? end(abort == null ? null : Reply.error(abort)) : without(verb);
            case DISCARD -> begun ? end(Reply.OK) : without(verb);
            case RESET, QUIT -> end(null);
            case WATCH -> begun ? Reply.error("ERR WATCH inside MULTI is not allowed") : watch(words);
            case UNWATCH -> begun ? queue(verb, words) : end(Reply.OK);
            default -> begun ? queue(verb, words) : null;
        };
    }

    /**
     * Records that a command was rejected before it could be queued. After {@code MULTI}, or for a {@code WATCH}, this
     * makes {@code EXEC} fail.
     */
    void refused(RedisCommand verb) {
        if (abort == null && (begun || verb == RedisCommand.WATCH)) {
            abort = AFTER_ERRORS;
        }
    }

    private static Reply without(RedisCommand verb) {
        return Reply.error("ERR " + verb + " without MULTI");
    }

    private Reply end(Reply reply) {
        over = true;
        if (deadline != null) {
            deadline.cancel(false);
        }
        return reply;
    }

    boolean isOver() {
        return over;
    }

    /** Finishes the transaction, and returns the number of reserved bytes that the caller must release. */
    int close() {
        end(null);
        return room;
    }

    private Reply watch(byte[][] words) {
        List<byte[]> more = RedisCommand.WATCH.keys(words).stream()
                .filter(key -> !watched.containsKey(new Key(key)))
                .toList();
        if (watched.size() + more.size() > Limits.MAX_TXN_STEPS) {
            return fail("ERR", "a connection can watch " + Limits.MAX_TXN_STEPS + " keys at most");
        }
        Reply refusal = hold(RespReader.bytes(more.toArray(byte[][]::new)));
        if (refusal == null) {
            more.forEach(key -> watched.put(new Key(key), null));
            // A cross-shard error is deferred to EXEC, because clients would not send UNWATCH after an error here.
            add(more);
        }
        return refusal;
    }

    private Reply queue(RedisCommand verb, byte[][] words) {
        if (!OptimisticTxn.runs(verb) && !TALK.contains(verb)) {
            return fail("ERR", verb + " can't be part of a transaction here: send it before MULTI or after EXEC");
        }
        if (abort != null) {
            return QUEUED; // The transaction will not run, so the command is not stored.
        }
        if (commands.size() == COMMANDS_MAX) {
            return fail("ERR", "a transaction can have " + COMMANDS_MAX + " commands at most");
        }
        Reply refusal = hold(RespReader.bytes(words));
        if (refusal == null) {
            commands.add(new Queued(verb, words));
            refusal = add(verb == RedisCommand.PUBLISH ? List.of(words[1]) : verb.keys(words));
        }
        return refusal == null ? QUEUED : refusal;
    }

    /**
     * Adds keys to the transaction. Returns null if they are in the same shard as the earlier keys, otherwise a
     * {@code CROSSSLOT} error.
     */
    private Reply add(List<byte[]> more) {
        for (byte[] key : more) {
            keys.add(key);
            String apart = Txn.apart(List.of(keys.get(0), key), node.map().shardGroups().length);
            if (apart != null) {
                return fail("CROSSSLOT", apart);
            }
        }
        return null;
    }

    /**
     * Reserves memory for queued data, with the same budget and timeout as a large command (HAZARDS A1). Returns null
     * on success, otherwise the error reply.
     */
    private Reply hold(int more) {
        if (bytes + more > RespReader.COMMAND_MAX_BYTES) {
            return fail("ERR", "the commands of a transaction can have 8 MiB at most");
        }
        int needed = Math.max(0, bytes + more - RespReader.SMALL_BYTES) - room;
        if (needed > 0 && !node.tryRoom(needed)) {
            abort = AFTER_ERRORS;
            return Reply.error(Reply.NO_ROOM);
        }
        bytes += more;
        room += needed;
        if (room > 0 && deadline == null) {
            deadline = node.hurry(late);
        }
        return null;
    }

    /**
     * Aborts the transaction and returns an error. {@code EXEC} repeats the reason, because many clients show only the
     * reply to {@code EXEC}.
     */
    private Reply fail(String code, String reason) {
        abort = abort == null ? "EXECABORT Transaction discarded because of: " + reason : abort;
        return Reply.error(code + " " + reason);
    }

    /** Returns the watched keys and the keys of the queued commands. */
    List<byte[]> keys() {
        return keys;
    }

    int bytes() {
        return bytes;
    }

    /**
     * Records the version of a watched key. Only the first version is kept, because a later {@code WATCH} must not hide
     * a change.
     */
    void saw(byte[] key, long version) {
        watched.putIfAbsent(new Key(key), version);
    }

    /**
     * Runs the queued commands atomically and returns the reply to {@code EXEC}.
     *
     * @param keylessHandler computes the reply to a command without keys
     */
    CompletableFuture<Reply> exec(OptimisticTxnRunner drafting, BiFunction<RedisCommand, byte[][], Reply> talk) {
        Reply[] replies = new Reply[commands.size()];
        return drafting.run(draft -> draft(draft, replies)).thenApply(outcome -> {
            if (outcome != Reply.OK) {
                return outcome;
            }
            for (int i = 0; i < replies.length; i++) {
                Queued command = commands.get(i);
                replies[i] = OptimisticTxn.runs(command.verb) ? replies[i] : talk.apply(command.verb, command.words);
            }
            return new Reply.All(List.of(replies));
        });
    }

    /**
     * Runs one attempt of the queued commands and fills in {@code replies}. Returns OK, or a nil array if a watched key
     * has changed.
     */
    private Reply draft(OptimisticTxn draft, Reply[] replies) {
        if (watched.containsValue(null) || !draft.hasVersions(watched)) {
            return CHANGED;
        }
        long repliedBytes = 0;
        for (int i = 0; i < replies.length && !draft.isRefused(); i++) {
            Queued command = commands.get(i);
            if (command.verb == RedisCommand.PUBLISH) {
                draft.publish(command.words[1], command.words[2]);
            }
            try {
                replies[i] = OptimisticTxn.runs(command.verb) ? draft.answer(command.verb, command.words) : Reply.NIL;
            } catch (OptimisticTxn.Stop lacksKey) {
                // Continue the attempt, so that the missing keys of all commands are fetched together.
                replies[i] = Reply.NIL;
            }
            repliedBytes += replies[i].bytes();
        }
        if (repliedBytes > OptimisticTxnRunner.VALUES_MAX_BYTES) {
            throw draft.refuse("ERR the replies of a transaction can have 8 MiB at most: nothing was written");
        }
        return Reply.OK;
    }
}
