package kvctl.storage.xodus;

import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;

/**
 * Visits the nodes of one stored version of a Patricia tree in key order, holding only the path to the current node.
 */
final class PatriciaTreeIterator {
    private final XodusLogReader reader;
    private final long minAddress;
    private final Deque<Level> path = new ArrayDeque<>();
    private long unvisitedRoot;
    private byte[] key = new byte[64];

    private static final class Level {
        final PatriciaNode node;
        final int keyLength;
        int nextChild;

        Level(PatriciaNode node, int keyLength) {
            this.node = node;
            this.keyLength = keyLength;
        }
    }

    /**
     * Creates an iterator that is positioned before the root.
     *
     * @param minAddress nodes before this address are skipped, and so are their descendants, which are always older
     */
    PatriciaTreeIterator(XodusLogReader reader, long rootAddress, long minAddress) {
        this.reader = reader;
        this.minAddress = minAddress;
        this.unvisitedRoot = rootAddress;
    }

    /** Moves to the next node, and returns false if there is none. */
    boolean advance() {
        if (unvisitedRoot >= minAddress) {
            enter(unvisitedRoot, 0);
            unvisitedRoot = PatriciaNode.NO_ADDRESS;
            return true;
        }
        for (Level level = path.peek(); level != null; level = path.peek()) {
            while (level.nextChild < level.node.childCount()) {
                int index = level.nextChild++;
                if (level.node.childAddressAt(index) >= minAddress) {
                    key[level.keyLength] = level.node.labelAt(index);
                    enter(level.node.childAddressAt(index), level.keyLength + 1);
                    return true;
                }
            }
            path.pop();
        }
        return false;
    }

    /**
     * Moves a new iterator to the first node whose key is at or after {@code from}, and returns false if there is none.
     */
    boolean seek(byte[] from) {
        while (advance()) {
            Level level = path.element();
            int length = Math.min(level.keyLength, from.length);
            int order = Arrays.compareUnsigned(key, 0, length, from, 0, length);
            if (order > 0 || order == 0 && length == from.length) {
                return true;
            }
            int index = order < 0 ? level.node.childCount() : level.node.indexOf(from[length]);
            level.nextChild = index < 0 ? ~index : index;
        }
        return false;
    }

    PatriciaNode node() {
        return path.element().node;
    }

    /** Returns the full key of the current node. */
    byte[] key() {
        return Arrays.copyOf(key, path.element().keyLength);
    }

    private void enter(long address, int prefixLength) {
        PatriciaNode node = PatriciaNode.read(reader, address);
        int keyLength = prefixLength + node.fragment.length;
        if (keyLength >= key.length) {
            key = Arrays.copyOf(key, 2 * keyLength);
        }
        System.arraycopy(node.fragment, 0, key, prefixLength, node.fragment.length);
        path.push(new Level(node, keyLength));
    }
}
