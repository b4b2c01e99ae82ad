package kvctl.storage.xodus;

import static kvctl.storage.xodus.XodusLogFiles.FILE_BYTES;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;
import jetbrains.exodus.log.Log;

/**
 * Tracks exactly how much of each Xodus file the current Patricia trees use. The B+trees are not counted: they hold a
 * few rows per group, and every cleaning pass rewrites them. Only the writing thread may use this class.
 *
 * <p>A node cannot span two files, so large nodes leave padding that cleaning cannot remove. A node's
 * <em>footprint</em> includes that padding: it is the node's share of a file that is filled with nodes of the same
 * size, which is less than twice its size.
 *
 * <p>Writers report each node that they add or replace. The trees that exist at startup and the trees of dropped tables
 * are counted in steps, and the totals are valid only while {@link #isComplete} returns true.
 */
final class FileUtilization {
    private final Log log;
    private final Map<Long, long[]> footprintByFile = new HashMap<>();
    private final Deque<UncountedTree> uncountedTrees = new ArrayDeque<>();
    private long liveBytes;

    /** A tree whose nodes have yet to be added (sign 1) or subtracted (sign -1). */
    private record UncountedTree(PatriciaTreeIterator nodes, int sign) {}

    FileUtilization(Log log) {
        this.log = log;
    }

    void add(PatriciaNode node) {
        count(node, 1);
    }

    void remove(PatriciaNode node) {
        count(node, -1);
    }

    void addTree(long rootAddress) {
        uncountedTrees.add(new UncountedTree(new PatriciaTreeIterator(new XodusLogReader(log), rootAddress, 0), 1));
    }

    void removeTree(long rootAddress) {
        uncountedTrees.add(new UncountedTree(new PatriciaTreeIterator(new XodusLogReader(log), rootAddress, 0), -1));
    }

    boolean isComplete() {
        return uncountedTrees.isEmpty();
    }

    /** Continues to count added and removed trees. No file may be deleted until that is complete. */
    void countTrees(int maxNodes) {
        for (int i = 0; i < maxNodes && !isComplete(); i++) {
            UncountedTree tree = uncountedTrees.element();
            if (tree.nodes().advance()) {
                count(tree.nodes().node(), tree.sign());
            } else {
                uncountedTrees.remove();
            }
        }
    }

    private void count(PatriciaNode node, int sign) {
        liveBytes += (long) sign * node.recordBytes;
        long[] footprint =
                footprintByFile.computeIfAbsent(XodusLogFiles.fileStartOf(node.address), file -> new long[1]);
        footprint[0] += (long) sign * (FILE_BYTES / (FILE_BYTES / node.recordBytes));
    }

    /** Returns the total size of the live nodes, without padding. */
    long liveBytes() {
        return liveBytes;
    }

    /** Returns the footprint of the live nodes in a file, but at most the size of the file. */
    long footprintBytes(long file) {
        long[] footprint = footprintByFile.get(file);
        return footprint == null ? 0 : Math.min(FILE_BYTES, footprint[0]);
    }

    /**
     * Forgets a file that is about to be deleted.
     *
     * @throws IllegalStateException if the file still has live nodes
     */
    void removeFile(long file) {
        if (footprintBytes(file) != 0) {
            throw new IllegalStateException("the cleaned file at address " + file + " still has live data");
        }
        footprintByFile.remove(file);
    }
}
