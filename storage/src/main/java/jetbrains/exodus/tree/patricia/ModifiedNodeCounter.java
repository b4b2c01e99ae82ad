package jetbrains.exodus.tree.patricia;

import java.util.ArrayDeque;
import java.util.Deque;
import jetbrains.exodus.tree.ITreeMutable;

/**
 * Inspects the modified nodes of a Patricia tree for {@link jetbrains.exodus.env.DiskSpillingEnvironment}. This class is part of kvctl.
 * It is in a package of Xodus because the node types are package-private.
 */
public final class ModifiedNodeCounter {
    /**
     * The length from which Xodus keeps a key or value as a slice of its page, which holds the whole page in memory.
     * Shorter ones are copied.
     */
    private static final int MIN_SLICE_BYTES = 16;

    private ModifiedNodeCounter() {}

    /**
     * Returns the number of modified inner tree nodes whose key or value is long enough to keep its whole Xodus page in
     * memory.
     */
    public static int countInnerNodesRetainingPages(ITreeMutable tree) {
        int count = 0;
        Deque<MutableNode> pending = new ArrayDeque<>();
        pending.push(((PatriciaTreeMutable) tree).getRoot());
        while (!pending.isEmpty()) {
            MutableNode node = pending.pop();
            int valueBytes = node.hasValue() ? node.getValue().getLength() : 0;
            if (node.hasChildren() && Math.max(node.getKey().getLength(), valueBytes) >= MIN_SLICE_BYTES) {
                count++;
            }
            for (int i = 0; i < node.getChildrenCount(); i++) {
                if (node.getRef(i) instanceof ChildReferenceMutable modified) {
                    pending.push(modified.child);
                }
            }
        }
        return count;
    }
}
