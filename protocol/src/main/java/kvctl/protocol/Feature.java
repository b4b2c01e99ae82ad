package kvctl.protocol;

/**
 * The features that not every supported release has, each with the first protocol version that has it. A new feature
 * takes a version that no release has, and {@link Hello#VERSION} must be at least that. A client sends the request of a
 * feature only to a node that has it, and a leader proposes its log entries only once all nodes have it.
 */
public enum Feature {
    /** Reading several keys of one shard atomically. */
    MULTI_KEY_READS(16),
    /** Several puts in one request: {@link Request.PutMany}. */
    MULTI_KEY_PUTS(16),
    /** The condition that a key has not existed since a version of its shard. */
    ABSENT_SINCE_CONDITIONS(16),
    /** Keys that expire at a Unix time, and log entries that carry the leader's wall clock. */
    ABSOLUTE_EXPIRY(16),
    /** Reading the client sessions of a shard for a backup, and the log entries that restore them. */
    SESSION_BACKUPS(16),
    /** The keys in the summary of a log entry: {@link EntryText#keys}. */
    ENTRY_KEYS(16),
    /** The refusals that release 11 would misread: {@link RefusalFact#QUEUE_FULL} and {@link HelloReply.Code#OTHER_USER}. */
    TYPED_REFUSALS(16),
    /** The fault {@link Fault.DropReplies}. */
    DROPPED_REPLIES(16),
    /** {@link Response.Duplicate}, and the marks of all log entries that changed nothing. */
    WRITE_OUTCOMES(16),
    /** Merged scans on followers, and {@link Response.MergedPage#spareNodeId}. */
    FOLLOWER_SCANS(16);

    private final int version;

    Feature(int version) {
        this.version = version;
    }

    /** Returns the first protocol version that has this feature. */
    public int version() {
        return version;
    }

    public boolean isSupportedBy(int protocolVersion) {
        return protocolVersion >= version;
    }

    /** Returns the refusal of a feature that a node does not have. */
    public static Response.Refused refuseUnsupported(String nodeName) {
        return Response.Refused.conflict(
                nodeName + " runs an older release of kvctl, which can't do this. Restart it with this release.",
                RefusalFact.UNSUPPORTED_FEATURE);
    }

    /** Returns the refusal of a feature that an unreachable node may not have. */
    public static Response.Refused refuseUnknownSupport(String nodeName) {
        return Response.Refused.conflict(
                nodeName + " is unreachable, and may run an older release of kvctl, which can't do this. Start it with"
                        + " this release, or remove it.",
                RefusalFact.UNSUPPORTED_FEATURE);
    }
}
