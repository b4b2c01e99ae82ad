package kvctl.node.fault;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/**
 * Queues the messages in flight on one direction of a link that has faults. Order is preserved, except for messages
 * that a reorder fault holds back so that others overtake them. The size in bytes is bounded both per queue and across
 * all queues of a node, and messages that do not fit are dropped (HAZARDS A1). This class is not thread-safe.
 *
 * @param <T> the type of the queued messages, requests or responses
 */
public final class DelayedMessageQueue<T> {
    /** Maximum number of bytes queued on one link. */
    public static final long MAX_BYTES = 4 << 20;

    /** Maximum number of bytes queued on all links of a node together. */
    static final long ALL_MAX_BYTES = 4 * MAX_BYTES;

    private static final int OVERHEAD_BYTES = 64;

    private record Item<T>(T what, int bytes, long dueMs, long number) {}

    private final AtomicLong allBytes;
    private final ArrayDeque<Item<T>> inOrder = new ArrayDeque<>();
    private final PriorityQueue<Item<T>> late = new PriorityQueue<>(
            Comparator.comparingLong((Item<T> item) -> item.dueMs).thenComparing(Item::number));
    private long bytes;
    private long lastDueMs = Long.MIN_VALUE;
    private long taken;

    /**
     * Creates an empty queue.
     *
     * @param faults the node's faults; all queues created with the same instance share one memory budget
     */
    public DelayedMessageQueue(Faults faults) {
        this.allBytes = faults.heldBytes();
    }

    public boolean isEmpty() {
        return inOrder.isEmpty() && late.isEmpty();
    }

    /** Returns the number of queued messages. */
    public int size() {
        return inOrder.size() + late.size();
    }

    /**
     * Queues a message, drops it or duplicates it, as determined by the link's fault rules and their random sources.
     */
    public void take(LinkRules rules, T what, int size, long nowMs) {
        if (rules.cut()) {
            rules.hitCut();
            return;
        }
        if (rules.loses()) {
            return;
        }
        for (int copies = 1 + rules.duplicates(); copies > 0; copies--) {
            long dueMs = nowMs + rules.delayMs();
            long heldBackMs = rules.heldBackMs();
            add(rules, new Item<>(what, size + OVERHEAD_BYTES, dueMs + heldBackMs, taken++), heldBackMs > 0);
        }
    }

    private void add(LinkRules rules, Item<T> item, boolean heldBack) {
        if (bytes + item.bytes > MAX_BYTES || allBytes.get() + item.bytes > ALL_MAX_BYTES) {
            rules.hitFull();
            return;
        }
        if (rules.clogged()) {
            rules.hitClog();
        }
        bytes += item.bytes;
        allBytes.addAndGet(item.bytes);
        if (heldBack) {
            late.add(item);
            return;
        }
        lastDueMs = Math.max(lastDueMs, item.dueMs);
        inOrder.add(new Item<>(item.what, item.bytes, lastDueMs, item.number));
    }

    /**
     * Delivers all messages that are due, in order of their due time.
     *
     * @param rules the link's fault rules, or null if it no longer has any, in which case all messages are delivered
     */
    public void release(LinkRules rules, long nowMs, Consumer<T> to) {
        if (rules != null && rules.cut()) {
            clear(); // Messages that are in flight when a link is cut never arrive.
            return;
        }
        if (rules != null && rules.clogged()) {
            return;
        }
        for (Item<T> next = poll(rules == null ? Long.MAX_VALUE : nowMs);
                next != null;
                next = poll(rules == null ? Long.MAX_VALUE : nowMs)) {
            to.accept(next.what);
        }
        if (inOrder.isEmpty()) {
            lastDueMs = Long.MIN_VALUE;
        }
    }

    private Item<T> poll(long nowMs) {
        Item<T> first = inOrder.peek();
        Item<T> other = late.peek();
        boolean takeLate = other != null && (first == null || other.dueMs < first.dueMs);
        Item<T> next = takeLate ? other : first;
        if (next == null || next.dueMs > nowMs) {
            return null;
        }
        bytes -= next.bytes;
        allBytes.addAndGet(-next.bytes);
        return takeLate ? late.poll() : inOrder.poll();
    }

    /** Drops all queued messages. */
    public void clear() {
        allBytes.addAndGet(-bytes);
        bytes = 0;
        inOrder.clear();
        late.clear();
    }

    /**
     * Returns the time at which the next message is due, or {@code Long.MAX_VALUE} if the queue is empty or only
     * healing a fault can release its messages.
     */
    public long nextDueMs(LinkRules rules) {
        if (rules == null || rules.clogged()) {
            return Long.MAX_VALUE;
        }
        long first = inOrder.isEmpty() ? Long.MAX_VALUE : inOrder.peek().dueMs;
        return late.isEmpty() ? first : Math.min(first, late.peek().dueMs);
    }
}
