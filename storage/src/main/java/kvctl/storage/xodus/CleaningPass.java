package kvctl.storage.xodus;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Map;
import jetbrains.exodus.log.Log;

/**
 * Moves the live nodes that a {@link CleaningPlan} selects to the end of the Xodus log, in steps between which
 * memtables can be flushed.
 *
 * <p>The pass walks the trees as they were when it began, in key order, and moves each selected node that the current
 * tree still contains. Later versions of a tree refer to no old node that this version does not. Because of the order,
 * a node is normally written once per pass, however many of its descendants move.
 */
final class CleaningPass {
    /** The work after which a step ends, as the number of bytes moved. It bounds how long a flush waits for a step. */
    static final int STEP_BYTES = SizeScale.scale(1 << 20);

    /** The work of reading one node, as a number of moved bytes. */
    static final int NODE_VISIT_BYTES = 32;

    private final CleaningPlan plan;
    private final Deque<TableWalk> walks = new ArrayDeque<>();

    /** True if the first walk is at a node that the previous step did not process. */
    private boolean hasPendingNode;

    private boolean isOutOfSpace;

    private record TableWalk(String table, PatriciaTreeIterator nodes) {}

    /** Starts a pass over the trees with the given root addresses, by table name. */
    CleaningPass(Log log, CleaningPlan plan, Map<String, Long> roots) {
        this.plan = plan;
        XodusLogReader reader = new XodusLogReader(log);
        roots.forEach((table, root) ->
                walks.add(new TableWalk(table, new PatriciaTreeIterator(reader, root, plan.minAddress()))));
    }

    boolean isComplete() {
        return walks.isEmpty();
    }

    /** Returns true if the pass cannot be completed, because a node and its ancestors did not fit on the disk. */
    boolean isOutOfSpace() {
        return isOutOfSpace;
    }

    /**
     * Moves the next nodes of one table, and returns the work done.
     *
     * @param availableBytes the disk space that this step may use
     */
    long moveNodes(XodusTransaction txn, long availableBytes) {
        TableWalk walk = walks.element();
        long workBytes = 0;
        if (txn.hasTable(walk.table())) {
            PatriciaTreeWriter tree = txn.openTree(walk.table());
            PatriciaTreeIterator nodes = walk.nodes();
            long movedBytes = 0;
            while (hasPendingNode || nodes.advance()) {
                hasPendingNode = workBytes >= STEP_BYTES
                        && workBytes
                                >= PatriciaTreeWriter.MIN_SEGMENT_TO_PATH_RATIO * tree.modifiedPathBytes(nodes.key());
                if (hasPendingNode) {
                    return workBytes;
                }
                workBytes += NODE_VISIT_BYTES;
                PatriciaNode node = nodes.node();
                if (plan.mustMove(node.address) && tree.containsNode(nodes.key(), node.address)) {
                    byte[] key = nodes.key();
                    long pathBytes = tree.storedPathBytes(key);
                    movedBytes += pathBytes;
                    isOutOfSpace = 2 * movedBytes > availableBytes; // Padding can double the space that a node needs.
                    if (isOutOfSpace) {
                        return workBytes;
                    }
                    tree.relocate(key);
                    workBytes += pathBytes;
                }
            }
        }
        walks.remove();
        hasPendingNode = false;
        return workBytes;
    }
}
