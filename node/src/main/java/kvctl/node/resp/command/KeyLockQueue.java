package kvctl.node.resp.command;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import kvctl.node.net.Gateway;

/**
 * Serializes read-modify-write commands per key, so that they wait in a FIFO queue instead of repeatedly conflicting
 * with each other. A command whose deadline passes while it waits is rejected, because its client has given up by then
 * (HAZARDS A4). Used only on the event loop.
 */
public final class KeyLockQueue {
    private static final String TOO_LATE = "TRYAGAIN too many clients are changing this key at once";

    private final Map<Key, ArrayDeque<Turn>> waiting = new HashMap<>();

    private final Gateway node;

    private record Turn(long sinceMs, Supplier<CompletableFuture<Reply>> change, CompletableFuture<Reply> reply) {}

    public KeyLockQueue(Gateway node) {
        this.node = node;
    }

    /**
     * Runs {@code change} once all earlier commands on the same key have completed.
     *
     * @param startMs when the command's time limit started
     */
    CompletableFuture<Reply> take(byte[] key, long sinceMs, Supplier<CompletableFuture<Reply>> change) {
        Turn turn = new Turn(sinceMs, change, new CompletableFuture<>());
        Key name = new Key(key);
        ArrayDeque<Turn> others = waiting.putIfAbsent(name, new ArrayDeque<>());
        if (others == null) {
            begin(name, turn);
        } else {
            others.add(turn);
        }
        return turn.reply;
    }

    private void begin(Key name, Turn turn) {
        turn.change.get().whenComplete((reply, failure) -> {
            next(name);
            if (failure == null) {
                turn.reply.complete(reply);
            } else {
                turn.reply.completeExceptionally(failure);
            }
        });
    }

    private void next(Key name) {
        ArrayDeque<Turn> others = waiting.get(name);
        Turn turn = others.poll();
        while (turn != null && node.isLate(turn.sinceMs)) {
            turn.reply.complete(Reply.error(TOO_LATE));
            turn = others.poll();
        }
        if (turn == null) {
            waiting.remove(name);
        } else {
            begin(name, turn);
        }
    }
}
