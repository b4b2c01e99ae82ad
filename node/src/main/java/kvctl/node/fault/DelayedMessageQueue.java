package kvctl.node.fault;

import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedList;
import java.util.PriorityQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Queues the messages in flight on one direction of a link that has faults. Order is preserved, except for messages
 * that a reorder fault holds back so that others overtake them. The size in bytes is bounded both per queue and across
 * all queues of a node, and messages that do not fit are dropped (HAZARDS A1). This class is not thread-safe.
 *
 * @param <T> the type of the queued messages, requests or responses
 */
public final class DelayedMessageQueue<T> {
    /**
     * The number of queued bytes at which a link drops further messages. It is the window of a client's large writes,
     * and like that window it may be exceeded by one message, so a delay alone drops none of them.
     */
    public static final long MAX_LINK_BYTES = 6 << 20;

    /** Maximum number of bytes queued on all links of a node together. */
    static final long MAX_TOTAL_BYTES = 16 << 20;

    private static final int ITEM_OVERHEAD_BYTES = 64;

    private record Item<T>(T message, int bytes, long dueMs, long sequence) {}

    private final AtomicLong totalBytes;
    private final Deque<Item<T>> inOrder = new LinkedList<>();
    private final PriorityQueue<Item<T>> reordered = new PriorityQueue<>(
            Comparator.comparingLong((Item<T> item) -> item.dueMs).thenComparing(Item::sequence));
    private long bytes;
    private long lastDueMs = Long.MIN_VALUE;
    private long nextSequence;

    /**
     * Creates an empty queue.
     *
     * @param faults the node's faults; all queues created with the same instance share one memory budget
     */
    public DelayedMessageQueue(FaultRegistry faults) {
        this.totalBytes = faults.delayedBytesCounter();
    }

    public boolean isEmpty() {
        return inOrder.isEmpty() && reordered.isEmpty();
    }

    /** Returns the number of queued messages. */
    public int size() {
        return inOrder.size() + reordered.size();
    }

    /**
     * Queues a message, drops it or duplicates it, as determined by the link's fault rules and their random sources.
     */
    public void enqueue(LinkFaultRules rules, T message, int size, long nowMs) {
        if (rules.isCut()) {
            rules.recordBlockedByCut();
            return;
        }
        if (rules.shouldDrop()) {
            return;
        }
        for (int copies = 1 + rules.sampleDuplicateCount(); copies > 0; copies--) {
            long dueMs = nowMs + rules.sampleDelayMs();
            long reorderDelayMs = rules.sampleReorderDelayMs();
            addOrDropIfFull(
                    rules,
                    new Item<>(message, size + ITEM_OVERHEAD_BYTES, dueMs + reorderDelayMs, nextSequence++),
                    reorderDelayMs > 0);
        }
    }

    private void addOrDropIfFull(LinkFaultRules rules, Item<T> item, boolean isReordered) {
        if (bytes >= MAX_LINK_BYTES || totalBytes.get() + item.bytes > MAX_TOTAL_BYTES) {
            rules.recordOverflow();
            return;
        }
        if (rules.isClogged()) {
            rules.recordBlockedByClog();
        }
        bytes += item.bytes;
        totalBytes.addAndGet(item.bytes);
        if (isReordered) {
            reordered.add(item);
            return;
        }
        lastDueMs = Math.max(lastDueMs, item.dueMs);
        inOrder.add(new Item<>(item.message, item.bytes, lastDueMs, item.sequence));
    }

    /**
     * Delivers all messages that are due, in order of their due time.
     *
     * @param rules the link's fault rules, or null if it no longer has any, in which case all messages are delivered
     */
    public void deliverDue(@Nullable LinkFaultRules rules, long nowMs, Consumer<T> receiver) {
        if (rules != null && rules.isCut()) {
            clear(); // Messages that are in flight when a link is cut never arrive.
            return;
        }
        if (rules != null && rules.isClogged()) {
            return;
        }
        for (Item<T> next = pollDue(rules == null ? Long.MAX_VALUE : nowMs);
                next != null;
                next = pollDue(rules == null ? Long.MAX_VALUE : nowMs)) {
            receiver.accept(next.message);
        }
        if (inOrder.isEmpty()) {
            lastDueMs = Long.MIN_VALUE;
        }
    }

    private @Nullable Item<T> pollDue(long nowMs) {
        Item<T> first = inOrder.peek();
        Item<T> other = reordered.peek();
        boolean takeReordered = other != null && (first == null || other.dueMs < first.dueMs);
        Item<T> next = takeReordered ? other : first;
        if (next == null || next.dueMs > nowMs) {
            return null;
        }
        bytes -= next.bytes;
        totalBytes.addAndGet(-next.bytes);
        return takeReordered ? reordered.poll() : inOrder.poll();
    }

    /** Drops all queued messages. */
    public void clear() {
        totalBytes.addAndGet(-bytes);
        bytes = 0;
        inOrder.clear();
        reordered.clear();
    }

    /**
     * Returns the time at which the next message is due, or {@code Long.MAX_VALUE} if the queue is empty or only
     * healing a fault can release its messages.
     */
    public long nextDueMs(@Nullable LinkFaultRules rules) {
        if (rules == null || rules.isClogged()) {
            return Long.MAX_VALUE;
        }
        long first = inOrder.isEmpty() ? Long.MAX_VALUE : inOrder.peek().dueMs;
        return reordered.isEmpty() ? first : Math.min(first, reordered.peek().dueMs);
    }
}
