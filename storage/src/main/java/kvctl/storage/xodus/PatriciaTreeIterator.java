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
        long address = findNextAddress();
        if (address == PatriciaNode.NO_ADDRESS) {
            return false;
        }
        int prefixLength = appendNextLabel();
        if (!path.isEmpty()) {
            path.element().nextChild++;
        }
        unvisitedRoot = PatriciaNode.NO_ADDRESS;
        enter(address, prefixLength);
        return true;
    }

    /** Returns whether there is a next node that can be read without the disk. The current node is lost. */
    boolean isNextNodeCached() {
        long address = findNextAddress();
        return address != PatriciaNode.NO_ADDRESS && reader.isRecordCached(address);
    }

    /** Returns the part of the next node's key that its ancestors determine. Must follow {@link #isNextNodeCached}. */
    byte[] nextKeyPrefix() {
        return Arrays.copyOf(key, appendNextLabel());
    }

    /** Shortens the path to the parent of the next node, and returns the address of that node if there is one. */
    private long findNextAddress() {
        if (unvisitedRoot >= minAddress) {
            return unvisitedRoot;
        }
        for (Level level = path.peek(); level != null; level = path.peek()) {
            for (; level.nextChild < level.node.childCount(); level.nextChild++) {
                long address = level.node.childAddressAt(level.nextChild);
                if (address >= minAddress) {
                    return address;
                }
            }
            path.pop();
        }
        return PatriciaNode.NO_ADDRESS;
    }

    /** Extends the key of the next node's parent by that node's label, and returns the new length. */
    private int appendNextLabel() {
        Level parent = path.peek();
        if (parent == null) {
            return 0;
        }
        key[parent.keyLength] = parent.node.labelAt(parent.nextChild);
        return parent.keyLength + 1;
    }

    /**
     * Moves a new iterator to the first node whose key is at or after {@code from}, and returns false if there is none.
     */
    boolean seek(byte[] from) {
        while (advance()) {
            if (!skipKeysBefore(from)) {
                return true;
            }
        }
        return false;
    }

    /** Returns whether the current node is before {@code from}, and skips those of its subtrees that are so too. */
    boolean skipKeysBefore(byte[] from) {
        Level level = path.element();
        int length = Math.min(level.keyLength, from.length);
        int order = Arrays.compareUnsigned(key, 0, length, from, 0, length);
        if (order > 0 || order == 0 && length == from.length) {
            return false;
        }
        int index = order < 0 ? level.node.childCount() : level.node.indexOf(from[length]);
        level.nextChild = index < 0 ? ~index : index;
        return true;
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
