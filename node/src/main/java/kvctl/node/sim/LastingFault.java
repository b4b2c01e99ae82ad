package kvctl.node.sim;

import java.util.List;
import kvctl.protocol.Fault;

/**
 * A fault at the end of a run, to which automatic placement must respond.
 *
 * @param nodeIds the affected nodes, or the sender and the receiver of a link
 */
record LastingFault(Kind kind, Onset onset, List<Integer> nodeIds) {
    /** What a fault does. */
    enum Kind {
        CRASH(Fault.FailingDisk.class),
        LOST_DOMAIN,
        PAUSE,
        ISOLATION,
        CUT_LINK(Fault.Cut.class),
        ONE_WAY_CUT(Fault.Clog.class),
        LOSSY_LINK(Fault.Drop.class),
        DELAYED_LINK(Fault.Delay.class, Fault.Throttle.class),
        UNORDERED_LINK(Fault.Duplicate.class, Fault.Reorder.class),
        SLOW_DISK(Fault.SlowDisk.class),
        ALL_DISKS_SLOW,
        FULL_DISK(Fault.FullDisk.class),
        /** The nodes have little spare space, which may or may not suffice for a replica. */
        SMALL_DISKS,
        /** The node's clock keeps jumping ahead. */
        FAST_CLOCK(Fault.ClockJump.class, Fault.ClockRate.class);

        /** The faults that users can inject, and that have the same effect if they last. */
        @SuppressWarnings("ImmutableEnumChecker") // The list is immutable.
        final List<Class<?>> injectedAs;

        Kind(Class<?>... injectedAs) {
            this.injectedAs = List.of(injectedAs);
        }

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
