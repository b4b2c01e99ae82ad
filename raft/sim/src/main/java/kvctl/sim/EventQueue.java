package kvctl.sim;

import java.util.Arrays;

/**
 * A priority queue of pending simulation events, ordered by time and then by insertion order. It is an array-based
 * binary heap because a run processes millions of events. The time and the sequence number are packed into one
 * {@code long}, which limits a run to 2.4 hours of virtual time or about a billion events, whichever comes first.
 */
final class EventQueue {
    private static final int SEQUENCE_BITS = 30;

    private long[] keys = new long[1024];
    private Runnable[] actions = new Runnable[1024];
    private int size;
    private long sequence;

    boolean isEmpty() {
        return size == 0;
    }

    /** Returns the time of the next event. The queue must not be empty. */
    long nextTimeUs() {
        return keys[0] >>> SEQUENCE_BITS;
    }

    void add(long timeUs, Runnable action) {
        if (timeUs >>> (Long.SIZE - 1 - SEQUENCE_BITS) != 0 || sequence >>> SEQUENCE_BITS != 0) {
            throw new IllegalStateException("simulation run is too long: event " + sequence + " at " + timeUs + " us");
        }
        if (size == keys.length) {
            keys = Arrays.copyOf(keys, 2 * size);
            actions = Arrays.copyOf(actions, 2 * size);
        }
        long key = timeUs << SEQUENCE_BITS | sequence++;
        int hole = size++;
        while (hole > 0) {
            int parent = (hole - 1) >>> 1;
            if (key >= keys[parent]) {
                break;
            }
            keys[hole] = keys[parent];
            actions[hole] = actions[parent];
            hole = parent;
        }
        keys[hole] = key;
        actions[hole] = action;
    }

    /** Removes and returns the next event. The queue must not be empty. */
    Runnable removeEarliest() {
        Runnable next = actions[0];
        int last = --size;
        long key = keys[last];
        Runnable action = actions[last];
        actions[last] = null;
        int hole = 0;
        for (int child = 1; child < last; child = 2 * hole + 1) {
            if (child + 1 < last && keys[child + 1] < keys[child]) {
                child++;
            }
            if (key <= keys[child]) {
                break;
            }
            keys[hole] = keys[child];
            actions[hole] = actions[child];
            hole = child;
        }
        if (last > 0) {
            keys[hole] = key;
            actions[hole] = action;
        }
        return next;
    }
}
