package kvctl.storage.xodus;

import static kvctl.storage.xodus.PatriciaNode.NO_ADDRESS;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import jetbrains.exodus.log.Log;
import kvctl.storage.engine.StorageEngine;
import kvctl.storage.engine.Tombstone;
import org.jspecify.annotations.Nullable;

/**
 * Modifies a copy-on-write Patricia tree in the Xodus log. It replaces Xodus's mutable tree, which keeps every modified
 * node, and the page that it came from, in memory until the commit (HAZARDS D21).
 *
 * <p>The writer holds only the path to the current key, and appends a modified node to the log once the path has left
 * it. If the keys arrive in ascending order, each node is therefore written once per segment (see
 * {@link PatriciaNode}). Any other order is correct, but writes more. Readers see nothing until a transaction commits
 * the address that {@link #finish} returns, and recovery truncates the nodes of an incomplete commit.
 */
final class PatriciaTreeWriter implements StorageEngine.TableWriter {
    /** The size at which a segment ends. Segments are small because the cleaner must move each one as a whole. */
    private static final int MIN_SEGMENT_BYTES = SizeScale.scale(256 << 10);

    /**
     * Ending a segment writes the path to the current key an additional time, including the value of every key that is
     * a prefix of it. A segment therefore continues until it is this many times larger than that path.
     */
    static final int MIN_SEGMENT_TO_PATH_RATIO = 8;

    private final Log log;
    private final XodusLogReader reader;
    private final XodusLogAppender appender;
    private final FileUtilization utilization;
    private final int structureId;

    /** A placeholder whose only child is the root, so that the root needs no special cases. */
    private final Branch anchor = new Branch(new PatriciaNode(new byte[0]), (byte) 0);

    /** The anchor, followed by the nodes whose full keys are prefixes of {@link #currentKey}. */
    private final List<Branch> path = new ArrayList<>();

    private byte @Nullable [] currentKey;

    /** The child of the path's last node whose fragment matches {@link #currentKey} only in part, or null. */
    private @Nullable Branch divergingChild;

    private long rootAddress;
    private long rowCount;
    private boolean isModified;
    private long segmentStart = NO_ADDRESS;

    /** The bytes that the current segment has received or saved. */
    private long segmentBytes;

    /** A node in memory, with its position in the tree. */
    private static final class Branch {
        final PatriciaNode node;
        byte label;

        /** The length of the node's full key. Valid while the node is on the path. */
        int keyLength = -1;

        /**
         * The modified children that are neither on the path nor saved. The latest one waits here because a deletion
         * may still merge it with this node.
         */
        final List<Branch> unsavedChildren = new ArrayList<>(0);

        Branch(PatriciaNode node, byte label) {
            this.node = node;
            this.label = label;
        }

        boolean isStored() {
            return node.address != NO_ADDRESS;
        }
    }

    /** Opens the tree with the given root, or a new tree if that is {@link PatriciaNode#NO_ADDRESS}. */
    PatriciaTreeWriter(
            Log log, XodusLogAppender appender, FileUtilization utilization, int structureId, long rootAddress) {
        this.log = log;
        this.reader = new XodusLogReader(log);
        this.appender = appender;
        this.utilization = utilization;
        this.structureId = structureId;
        this.rootAddress = rootAddress;
        path.add(anchor);
        if (rootAddress == NO_ADDRESS) {
            isModified = true;
        } else {
            anchor.node.setChild(anchor.label, rootAddress);
            rowCount = PatriciaNode.read(reader, rootAddress).rowCount;
        }
    }

    @Override
    public int valueLength(byte[] key) {
        return seek(key) ? last().node.valueLength() : -1;
    }

    @Override
    public void write(byte[] key, byte[] value) {
        endSegmentIfFull(key);
        boolean exists = valueLength(key) >= 0;
        if (value != Tombstone.VALUE) {
            markPathModified();
            extendPathTo(key);
            last().node.setValue(value);
            rowCount += exists ? 0 : 1;
            segmentBytes += value.length;
        } else if (exists) {
            markPathModified();
            last().node.setValue(null);
            rowCount--;
        }
    }

    /** Returns whether the tree still contains the stored node that has the given full key and address. */
    boolean containsNode(byte[] key, long address) {
        return seek(key) && last().node.address == address;
    }

    /** Moves the node with the given full key to the end of the log. */
    void relocate(byte[] key) {
        endSegmentIfFull(key);
        seek(key);
        markPathModified();
        segmentBytes += last().node.estimateBytes();
    }

    /** Returns the size of the unmodified nodes that a change to the key would rewrite. */
    long storedPathBytes(byte[] key) {
        return sumPathBytes(key, true);
    }

    /** Returns the size of the nodes that are written twice if the tree is saved before a change to the key. */
    long modifiedPathBytes(byte[] key) {
        return sumPathBytes(key, false);
    }

    private long sumPathBytes(byte[] key, boolean stored) {
        seek(key);
        long bytes = 0;
        for (Branch branch : path) {
            bytes += branch.isStored() == stored ? branch.node.estimateBytes() : 0;
        }
        return bytes;
    }

    /** Saves all changes, and returns the address of the root. */
    long finish() {
        endSegment();
        appender.publish();
        return rootAddress;
    }

    // ---- the path

    private Branch last() {
        return path.getLast();
    }

    /** Returns the label under which a key continues below a node on its path. */
    private byte nextLabel(Branch parent, byte[] key) {
        return parent == anchor ? anchor.label : key[parent.keyLength];
    }

    /** Moves the path to the key, and returns whether the tree has a node with exactly that key. */
    private boolean seek(byte[] key) {
        int commonLength = currentKey == null ? 0 : Arrays.mismatch(currentKey, key);
        if (commonLength >= 0) {
            while (last().keyLength > commonLength) {
                leaveLastNode();
            }
            currentKey = key;
            descend(key);
        }
        return last().keyLength == key.length;
    }

    private void descend(byte[] key) {
        divergingChild = null;
        for (Branch parent = last(); parent.keyLength < key.length; parent = last()) {
            Branch child = findChild(parent, nextLabel(parent, key));
            if (child == null) {
                return;
            }
            byte[] fragment = child.node.fragment;
            int from = parent.keyLength + 1;
            if (!Arrays.equals(fragment, 0, fragment.length, key, from, Math.min(key.length, from + fragment.length))) {
                divergingChild = child;
                return;
            }
            parent.unsavedChildren.remove(child);
            enter(child);
        }
    }

    private void enter(Branch child) {
        child.keyLength = last().keyLength + 1 + child.node.fragment.length;
        path.add(child);
    }

    private @Nullable Branch findChild(Branch parent, byte label) {
        for (Branch unsaved : parent.unsavedChildren) {
            if (unsaved.label == label) {
                return unsaved;
            }
        }
        int index = parent.node.indexOf(label);
        if (index < 0) {
            return null;
        }
        long address = parent.node.childAddressAt(index);
        if (address >= log.getHighAddress()) {
            appender.publish();
        }
        return new Branch(PatriciaNode.read(reader, address), label);
    }

    /** Adds the nodes that are missing for the path to end at the current key. */
    private void extendPathTo(byte[] key) {
        if (divergingChild != null) {
            split(divergingChild, key);
            divergingChild = null;
        }
        Branch parent = last();
        if (parent.keyLength < key.length) {
            byte label = nextLabel(parent, key);
            parent.node.setChild(label, NO_ADDRESS);
            enter(new Branch(new PatriciaNode(Arrays.copyOfRange(key, parent.keyLength + 1, key.length)), label));
        }
    }

    /** Inserts a node above the child, with the part of the child's fragment that matches the key, and enters it. */
    private void split(Branch child, byte[] key) {
        last().unsavedChildren.remove(child);
        markModified(child);
        byte[] fragment = child.node.fragment;
        int matched = Arrays.mismatch(fragment, 0, fragment.length, key, last().keyLength + 1, key.length);
        Branch prefix = new Branch(new PatriciaNode(Arrays.copyOf(fragment, matched)), child.label);
        child.label = fragment[matched];
        child.node.fragment = Arrays.copyOfRange(fragment, matched + 1, fragment.length);
        prefix.node.setChild(child.label, NO_ADDRESS);
        prefix.unsavedChildren.add(child);
        enter(prefix);
    }

    /** Shortens the path by one node. A modified node without a value remains only if it has two or more children. */
    private void leaveLastNode() {
        Branch branch = path.removeLast();
        if (branch.isStored()) {
            return;
        }
        Branch parent = last();
        if (branch.node.valueLength() >= 0 || branch.node.childCount() > 1) {
            branch.unsavedChildren.forEach(child -> saveChild(branch, child));
            branch.unsavedChildren.clear();
            addUnsavedChild(parent, branch);
        } else if (branch.node.childCount() == 1) {
            addUnsavedChild(parent, mergeWithOnlyChild(branch));
        } else {
            parent.node.removeChild(branch.label);
        }
    }

    private Branch mergeWithOnlyChild(Branch parent) {
        Branch child = findChild(parent, parent.node.labelAt(0));
        markModified(child);
        byte[] prefix = parent.node.fragment;
        byte[] suffix = child.node.fragment;
        byte[] fragment = Arrays.copyOf(prefix, prefix.length + 1 + suffix.length);
        fragment[prefix.length] = child.label;
        System.arraycopy(suffix, 0, fragment, prefix.length + 1, suffix.length);
        child.node.fragment = fragment;
        child.label = parent.label;
        return child;
    }

    /** Adds an unsaved child, and saves those before it, which ascending keys cannot change again. */
    private void addUnsavedChild(Branch parent, Branch child) {
        List<Branch> unsaved = parent.unsavedChildren;
        for (int i = unsaved.size() - 1; i >= 0; i--) {
            if (Byte.compareUnsigned(unsaved.get(i).label, child.label) < 0) {
                saveChild(parent, unsaved.remove(i));
            }
        }
        unsaved.add(child);
    }

    private void markPathModified() {
        isModified = true;
        for (int i = path.size() - 1; path.get(i).isStored(); i--) {
            markModified(path.get(i));
        }
    }

    private void markModified(Branch branch) {
        if (branch.isStored()) {
            utilization.remove(branch.node);
            branch.node.address = NO_ADDRESS;
        }
    }

    // ---- saving

    private void endSegmentIfFull(byte[] nextKey) {
        if (segmentBytes >= MIN_SEGMENT_BYTES
                && segmentBytes >= MIN_SEGMENT_TO_PATH_RATIO * modifiedPathBytes(nextKey)) {
            endSegment();
        }
    }

    private void endSegment() {
        while (last() != anchor) {
            leaveLastNode();
        }
        currentKey = null;
        if (isModified) {
            PatriciaNode root = anchor.node.childCount() == 0
                    ? new PatriciaNode(new byte[0])
                    : anchor.unsavedChildren.remove(0).node;
            root.rowCount = rowCount;
            save(root, true);
            rootAddress = root.address;
            anchor.node.setChild(anchor.label, rootAddress);
            isModified = false;
            segmentStart = NO_ADDRESS;
            segmentBytes = 0;
        }
    }

    private void saveChild(Branch parent, Branch child) {
        save(child.node, false);
        parent.node.setChild(child.label, child.node.address);
    }

    private void save(PatriciaNode node, boolean isRoot) {
        node.write(appender, reader, structureId, isRoot, segmentStart);
        utilization.add(node);
        segmentBytes += node.recordBytes;
        if (segmentStart == NO_ADDRESS) {
            segmentStart = node.address;
        }
    }
}
