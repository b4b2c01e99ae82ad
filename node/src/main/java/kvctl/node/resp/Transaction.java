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
 * The keys that a connection watches and the commands that it queues after {@code MULTI}. They are collected in the order in which
 * they are read, and {@code EXEC} runs them on one {@link OptimisticTxn}. A transaction that is {@linkplain #isOver over} belongs to its
 * last command, and the connection starts a new one.
 */
final class Transaction {
    /** Each attempt runs all of them on the event loop (HAZARDS A1). */
    private static final int COMMANDS_MAX = 10_000;

    /** Commands without keys that may be queued. The door answers them after the writes. */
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

    /** The version of each watched key; null until it is read. */
    private final Map<Key, Long> watched = new LinkedHashMap<>();

    private final List<byte[]> keys = new ArrayList<>();
    private boolean begun;
    private boolean over;

    /** The error of {@code EXEC}; null: it can run. */
    private String abort;

    private int bytes;
    private int room;
    private Future<?> deadline;

    private record Queued(RedisCommand verb, byte[][] words) {}

    /** @param late ends a connection that holds room for too long */
    Transaction(Gateway node, Runnable late) {
        this.node = node;
        this.late = late;
    }

    /** Takes the next command, and returns its reply. Null: the command is to be run. */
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

    /** Takes note of a command that could not even be read. */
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

    /** Ends it, and returns the room that the caller has to give back. */
    int close() {
        end(null);
        return room;
    }

    private Reply watch(byte[][] words) {
        List<byte[]> more = RedisCommand.WATCH.keys(words).stream()
                .filter(key -> !watched.containsKey(new Key(key)))
                .toList();
        if (watched.size() + more.size() > Limits.TXN_STEPS_MAX) {
            return fail("ERR", "a connection can watch " + Limits.TXN_STEPS_MAX + " keys at most");
        }
        Reply refusal = hold(RespReader.bytes(more.toArray(byte[][]::new)));
        if (refusal == null) {
            more.forEach(key -> watched.put(new Key(key), null));
            add(more); // EXEC reports several shards: after an error here, clients would not send UNWATCH.
        }
        return refusal;
    }

    private Reply queue(RedisCommand verb, byte[][] words) {
        if (!OptimisticTxn.runs(verb) && !TALK.contains(verb)) {
            return fail("ERR", verb + " can't be part of a transaction here: send it before MULTI or after EXEC");
        }
        if (abort != null) {
            return QUEUED; // Nothing will run, so nothing is kept.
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

    /** Null: the keys are in the shard of those before them. */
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

    /** Takes room as a large command does, and has as long to use it (HAZARDS A1). Null: there is room. */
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

    /** {@code EXEC} repeats the reason, because many clients show only its reply. */
    private Reply fail(String code, String reason) {
        abort = abort == null ? "EXECABORT Transaction discarded because of: " + reason : abort;
        return Reply.error(code + " " + reason);
    }

    /** The watched keys and those of the commands. */
    List<byte[]> keys() {
        return keys;
    }

    int bytes() {
        return bytes;
    }

    /** Keeps the first version of a watched key: a later {@code WATCH} must not hide a change. */
    void saw(byte[] key, long version) {
        watched.putIfAbsent(new Key(key), version);
    }

    /** @param talk answers a command without keys */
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

    /** Fills in the replies and returns OK, unless a watched key has changed. */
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
                replies[i] = Reply.NIL; // The attempt goes on, so that the keys of all commands are fetched together.
            }
            repliedBytes += replies[i].bytes();
        }
        if (repliedBytes > OptimisticTxnRunner.VALUES_MAX_BYTES) {
            throw draft.refuse("ERR the replies of a transaction can have 8 MiB at most: nothing was written");
        }
        return Reply.OK;
    }
}
