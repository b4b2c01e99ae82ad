package kvctl.protocol;

// See HAZARDS C6, C10.
/**
 * The consistency requirement of a read: how fresh the result must be, and which replica may serve it.
 *
 * <p>Instances are immutable.
 *
 * @param level the guarantee that the result must meet
 * @param here whether the node that receives the request serves it itself, even as a follower; a linearizable read then
 *     costs the follower a round trip to the leader
 * @param maxAgeMs for stale reads only, the staleness bound: the result includes every write that was acknowledged at
 *     least this long before the read, or else the read is rejected; 0 means no bound
 * @param minVersion for stale reads only, the minimum shard version that the replica must have reached, so that a
 *     client never reads older data than it has already seen; 0 means any version
 */
public record Freshness(Level level, boolean here, long maxAgeMs, long minVersion) {
    /** The consistency level that a read guarantees. */
    public enum Level {
        /** The result includes every write that was acknowledged before the read started. */
        LINEARIZABLE,
        /**
         * A lease read, which is linearizable as long as no node's clock runs much faster than another's. It saves the
         * leader a round of messages to confirm its leadership.
         */
        LEASE,
        /** The result reflects whatever the queried replica has applied, which may be out of date. */
        STALE
    }

    /** A linearizable read, served by the leader. */
    public static final Freshness LINEARIZABLE = new Freshness(Level.LINEARIZABLE, false, 0, 0);

    /** A read that the leader serves locally under its lease. */
    public static final Freshness LEASE = new Freshness(Level.LEASE, false, 0, 0);

    /** A read that any replica may serve, with no bound on staleness. */
    public static final Freshness STALE = new Freshness(Level.STALE, true, 0, 0);
}
