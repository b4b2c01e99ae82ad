package kvctl.node.sim;

import java.util.List;

/**
 * A fault at the end of a run, to which automatic placement must respond.
 *
 * @param nodeIds the affected nodes, or the sender and the receiver of a link
 */
record LastingFault(Kind kind, Onset onset, List<Integer> nodeIds) {
    /** What a fault does. */
    enum Kind {
        CRASH,
        LOST_DOMAIN,
        PAUSE,
        ISOLATION,
        CUT_LINK,
        ONE_WAY_CUT,
        LOSSY_LINK,
        DELAYED_LINK,
        UNORDERED_LINK,
        SLOW_DISK,
        ALL_DISKS_SLOW,
        FULL_DISK,
        /** The nodes have little spare space, which may or may not suffice for a replica. */
        SMALL_DISKS,
        /** The node's clock keeps jumping ahead. */
        FAST_CLOCK;

        boolean silencesNodes() {
            return compareTo(ISOLATION) <= 0;
        }

        boolean isOnLink() {
            return !silencesNodes() && compareTo(UNORDERED_LINK) <= 0;
        }
    }

    /** When a fault is active. */
    enum Onset {
        AT_ONCE,
        /** The fault hits the nodes of the first automatic action, as soon as that has started. */
        DURING_ACTION,
        RECURRING
    }

    @Override
    public String toString() {
        return kind + " " + nodeIds + " " + onset;
    }
}
