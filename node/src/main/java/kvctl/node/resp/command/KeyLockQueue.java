package kvctl.node.resp.command;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import kvctl.node.gateway.EmbeddedClients;

/**
 * Serializes read-modify-write commands per key, so that they wait in a FIFO queue instead of repeatedly conflicting
 * with each other. A command whose deadline passes while it waits is rejected, because its client has given up by then
 * (HAZARDS A4). Used only on the event loop.
 */
public final class KeyLockQueue {
    private static final String CONTENTION_ERROR = "TRYAGAIN too many clients are changing this key at once";

    private final Map<Key, ArrayDeque<Waiter>> waiting = new HashMap<>();

    private final EmbeddedClients clients;

    private record Waiter(long startMs, Supplier<CompletableFuture<Reply>> change, CompletableFuture<Reply> reply) {}

    public KeyLockQueue(EmbeddedClients clients) {
        this.clients = clients;
    }

    /**
     * Runs {@code change} once all earlier commands on the same key have completed.
     *
     * @param startMs when the command's time limit started
     */
    CompletableFuture<Reply> runExclusively(byte[] key, long startMs, Supplier<CompletableFuture<Reply>> change) {
        Waiter waiter = new Waiter(startMs, change, new CompletableFuture<>());
        Key lockKey = new Key(key);
        ArrayDeque<Waiter> queue = waiting.putIfAbsent(lockKey, new ArrayDeque<>());
        if (queue == null) {
            runWaiter(lockKey, waiter);
        } else {
            queue.add(waiter);
        }
        return waiter.reply;
    }

    private void runWaiter(Key lockKey, Waiter waiter) {
        waiter.change.get().whenComplete((reply, failure) -> {
            startNextWaiter(lockKey);
            if (failure == null) {
                waiter.reply.complete(reply);
            } else {
                waiter.reply.completeExceptionally(failure);
            }
        });
    }

    private void startNextWaiter(Key lockKey) {
        ArrayDeque<Waiter> queue = waiting.get(lockKey);
        Waiter waiter = queue.poll();
        while (waiter != null && clients.isPastDeadline(waiter.startMs)) {
            waiter.reply.complete(Reply.error(CONTENTION_ERROR));
            waiter = queue.poll();
        }
        if (waiter == null) {
            waiting.remove(lockKey);
        } else {
            runWaiter(lockKey, waiter);
        }
    }
}
