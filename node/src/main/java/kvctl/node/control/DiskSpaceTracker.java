package kvctl.node.control;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import kvctl.node.topology.NodeFiles;
import kvctl.protocol.ShardMap;
import kvctl.raft.Entry;
import kvctl.raft.Message;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the free disk space of all nodes against two watermarks, and restricts writes when space is low (HAZARDS D12).
 * A completely full disk stops its node, so the last bytes are reserved for essential writes: votes, terms and
 * operations that free space. Nodes report their level to each other, because a group accepts writes only if a majority
 * can store them. Only the node's event loop thread uses this class.
 *
 * <ul>
 * <li>{@link Level#LITTLE} applies below {@link #lowWatermarkBytes}. The node rejects puts, appends and incoming
 *     shards, but accepts deletes. A leader transfers leadership to a follower with more space.
 * <li>{@link Level#NONE} applies below an eighth of that. The node rejects all writes and accepts only a small amount
 *     of data from other leaders, so that a new leader can commit an entry of its term and serve reads.
 * </ul>
 *
 * <p>Snapshots are accepted only at {@link Level#ENOUGH}.
 *
 * <p>With in-memory storage, free memory is tracked instead, and the rules are looser: a delete frees memory
 * immediately, and there is space for a second copy of all data. {@link Level#NONE} is never reached, and snapshots are
 * always accepted, because a restarted node could otherwise never recover its data.
 */
public final class DiskSpaceTracker {

    /**
     * The low disk space watermark is divided by this to get the threshold below which the disk counts as full
     * ({@link Level#NONE}). That reserve is enough for a few event-loop iterations of all nodes on one machine.
     */
    private static final int CRITICAL_WATERMARK_DIVISOR = 8;

    /**
     * The low disk space watermark is divided by this to get the number of bytes, including storage overhead, that a
     * nearly full node ({@link Level#NONE}) still accepts from other leaders.
     */
    static final int CRITICAL_BUDGET_DIVISOR = 32;

    private static final long APPEND_OVERHEAD_BYTES = 4 << 10;

    /**
     * The time for which free space must stay above a watermark before the node's free-space level improves. This
     * hysteresis prevents flapping.
     */
    static final long RECOVERY_DELAY_MS = 500;

    /**
     * The time for which a partly received snapshot is retained while disk space is low. Space may be freed soon, and
     * the received chunks would then not be wasted.
     */
    static final long PARTIAL_SNAPSHOT_TIMEOUT_MS = 10_000;

    /** The minimum interval between attempts to send log entries to a node that has no free space. */
    private static final long APPEND_RETRY_INTERVAL_MS = 200;

    static final long REPORT_INTERVAL_MS = 1000;
    public static final long REPORT_TTL_MS = 5 * REPORT_INTERVAL_MS;

    /** The free-space level of a node, from best to worst. */
    public enum Level {
        ENOUGH,
        LITTLE,
        NONE
    }

    private record PeerReport(Level level, long expiresAtMs) {}

    private final int nodeId;
    private final long lowWatermarkBytes;
    private final boolean inMemory;
    private final ControlMessageSender sender;
    private final Map<Integer, PeerReport> peerReports = new TreeMap<>();
    private long freeBytes = Long.MAX_VALUE;
    private Level localLevel = Level.ENOUGH;
    private Level reportedLevel = Level.ENOUGH;
    private long nextReportMs;
    private long nowMs;
    private long improvedSinceMs;
    private long lastEnoughSpaceMs;
    private long acceptedBytes;
    private final Map<Integer, Long> lastAppendAttemptMs = new TreeMap<>();

    /** Creates a free-space tracker for a node that stores its data on disk, with the default low watermark. */
    public DiskSpaceTracker(int nodeId, ControlMessageSender sender) {
        this(nodeId, NodeFiles.DISK_LOW_WATERMARK_BYTES, false, sender);
    }

    /**
     * Creates a tracker with a custom low watermark.
     *
     * @param lowWatermarkBytes the number of free bytes below which the node rejects writes that grow its data
     */
    public DiskSpaceTracker(int nodeId, long lowWatermarkBytes, boolean inMemory, ControlMessageSender sender) {
        this.nodeId = nodeId;
        this.lowWatermarkBytes = lowWatermarkBytes;
        this.inMemory = inMemory;
        this.sender = sender;
    }

    /**
     * Updates this node's free-space level from the number of free bytes. Called in every event-loop iteration. Reports
     * the level to the other nodes when it changes, and periodically while space is low.
     */
    public void updateLocalSpaceLevel(long free, ShardMap map, long now) {
        nowMs = now;
        freeBytes = free;
        Level level = levelForFreeBytes(free);
        if (localLevel == Level.ENOUGH) {
            lastEnoughSpaceMs = now;
        }
        if (level.compareTo(localLevel) >= 0) {
            improvedSinceMs = now;
        }
        if (level.compareTo(localLevel) > 0 || now - improvedSinceMs >= RECOVERY_DELAY_MS) {
            localLevel = level;
            improvedSinceMs = now;
            acceptedBytes = 0;
        }
        if (localLevel == reportedLevel && (localLevel == Level.ENOUGH || now < nextReportMs)) {
            return;
        }
        reportedLevel = localLevel;
        nextReportMs = now + REPORT_INTERVAL_MS;
        for (ShardMap.Node node : map.nodes()) {
            if (node.nodeId() != nodeId) {
                sender.send(node.nodeId(), new ControlMessage.FreeSpaceReport(localLevel));
            }
        }
    }

    private Level levelForFreeBytes(long free) {
        if (free >= lowWatermarkBytes) {
            return Level.ENOUGH;
        }
        return inMemory || free >= lowWatermarkBytes / CRITICAL_WATERMARK_DIVISOR ? Level.LITTLE : Level.NONE;
    }

    /**
     * Records the free-space level that another node reported. A node without a recent report is assumed to have enough
     * space.
     */
    public void recordPeerSpaceLevel(int from, ControlMessage.FreeSpaceReport report) {
        peerReports.put(from, new PeerReport(report.level(), nowMs + REPORT_TTL_MS));
    }

    public Level freeSpaceLevelOf(int otherId) {
        if (otherId == nodeId) {
            return localLevel;
        }
        PeerReport report = peerReports.get(otherId);
        return report == null || report.expiresAtMs() < nowMs ? Level.ENOUGH : report.level();
    }

    /** Returns the number of free bytes on the local disk. */
    public long freeBytes() {
        return freeBytes;
    }

    /** Returns the number of free bytes below which the node rejects writes that grow its data. */
    public long lowWatermarkBytes() {
        return lowWatermarkBytes;
    }

    /**
     * Returns the name of a node whose lack of space blocks a write to a group that this node leads, or null if the
     * write may proceed.
     *
     * @param isSmall true if the write adds little data or eventually frees space
     * @param isAlive tests whether a member is responsive; it is called only if some member is low on space
     */
    public @Nullable String findFullNodeBlockingWrite(
            ShardMap map, int groupId, boolean isSmall, IntPredicate isAlive) {

        ShardMap.Group group = map.group(groupId);
        // A replica outlives its group in the map until the group confirms the removal.
        return findFullNodeBlockingWrite(map, group == null ? List.of(nodeId) : group.nodeIds(), isSmall, isAlive);
    }

    /** Returns the name of a node whose lack of space blocks a write to a group with the given voters, or null. */
    public @Nullable String findFullNodeBlockingWrite(
            ShardMap map, List<Integer> members, boolean isSmall, IntPredicate isAlive) {
        Level worstAllowed = isSmall ? Level.LITTLE : Level.ENOUGH;
        int fullNodeId = freeSpaceLevelOf(nodeId).compareTo(worstAllowed) > 0 ? nodeId : 0;
        for (int i = 0; i < members.size() && fullNodeId == 0; i++) {
            fullNodeId = freeSpaceLevelOf(members.get(i)).compareTo(worstAllowed) > 0 ? members.get(i) : 0;
        }
        if (fullNodeId == 0) {
            return null;
        }
        long writableCount = members.stream()
                .filter(id -> freeSpaceLevelOf(id).compareTo(worstAllowed) <= 0 && isAlive.test(id))
                .count();
        return fullNodeId != nodeId && writableCount > members.size() / 2 ? null : map.nodeName(fullNodeId);
    }

    /**
     * Returns whether the local disk has space for an incoming Raft message. If not, the caller must treat the message
     * as lost. A limited amount is accepted even at {@link Level#NONE}, so that a new leader can commit its first entry
     * and the few entries before it.
     */
    public boolean hasSpaceForMessage(Message message) {
        if (message instanceof Message.AppendEntries append
                && localLevel == Level.NONE
                && !hasOnlyNoOpEntries(append)) {
            acceptedBytes += APPEND_OVERHEAD_BYTES
                    + append.entries().stream().mapToLong(Entry::sizeBytes).sum();
            return acceptedBytes <= lowWatermarkBytes / CRITICAL_BUDGET_DIVISOR;
        }
        return localLevel == Level.ENOUGH || inMemory || !(message instanceof Message.InstallSnapshot);
    }

    /**
     * Returns whether disk space has been low for so long that partly received snapshots should be deleted to free
     * space.
     */
    public boolean shouldDropPartialSnapshots() {
        return localLevel != Level.ENOUGH && !inMemory && nowMs - lastEnoughSpaceMs >= PARTIAL_SNAPSHOT_TIMEOUT_MS;
    }

    /**
     * Returns whether to send a Raft message, given the recipient's reported free space. Log entries are still sent
     * occasionally to a full node, because it accepts a limited amount.
     */
    public boolean shouldSendRaftMessage(int to, Message message) {
        Level level = freeSpaceLevelOf(to);
        if (level == Level.NONE && message instanceof Message.AppendEntries append && !hasOnlyNoOpEntries(append)) {
            boolean isRetryDue =
                    nowMs >= lastAppendAttemptMs.getOrDefault(to, Long.MIN_VALUE / 2) + APPEND_RETRY_INTERVAL_MS;
            if (isRetryDue) {
                lastAppendAttemptMs.put(to, nowMs);
            }
            return isRetryDue;
        }
        return level == Level.ENOUGH || inMemory || !(message instanceof Message.InstallSnapshot);
    }

    /**
     * Returns whether the message is a heartbeat or contains only no-op entries, such as the first entry of a new
     * leader.
     */
    private static boolean hasOnlyNoOpEntries(Message.AppendEntries append) {
        return append.entries().stream().allMatch(entry -> entry.kind() == Entry.EntryKind.NOOP);
    }
}
