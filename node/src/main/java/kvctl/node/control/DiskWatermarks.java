package kvctl.node.control;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import kvctl.protocol.ShardMap;
import kvctl.raft.Entry;
import kvctl.raft.Message;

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
public final class DiskWatermarks {
    /** The low watermark for disks. Below this many free bytes, a node accepts only writes that free space. */
    public static final long LITTLE_DISK_BYTES = 64 << 20;

    /**
     * The low watermark is divided by this to get the threshold for {@link Level#NONE}. That reserve is enough for a
     * few event-loop iterations of all nodes on one machine.
     */
    private static final int LAST_PART = 8;

    /**
     * The low watermark is divided by this to get the number of bytes, including storage overhead, that a node still
     * accepts from other leaders at {@link Level#NONE}.
     */
    static final int LAST_TAKEN_PART = 32;

    private static final long ENTRIES_BYTES = 4 << 10;

    /**
     * The time for which free space must stay above a watermark before the level improves. This hysteresis prevents
     * flapping.
     */
    static final long BETTER_MS = 500;

    /**
     * The time for which a partly received snapshot is retained while disk space is low. Space may be freed soon, and
     * the received chunks would then not be wasted.
     */
    static final long GIVE_UP_MS = 10_000;

    /** The minimum interval between attempts to send log entries to a node that has no free space. */
    private static final long TRY_MS = 200;

    static final long TELL_MS = 1000;
    static final long HEARD_MS = 5 * TELL_MS;

    /** The free-space level of a node, from best to worst. */
    public enum Level {
        ENOUGH,
        LITTLE,
        NONE
    }

    private record Heard(Level level, long untilMs) {}

    private final int nodeId;
    private final long littleBytes;
    private final boolean inMemory;
    private final ControlSender notes;
    private final Map<Integer, Heard> others = new TreeMap<>();
    private long freeBytes = Long.MAX_VALUE;
    private Level own = Level.ENOUGH;
    private Level told = Level.ENOUGH;
    private long tellAtMs;
    private long nowMs;
    private long betterSinceMs;
    private long enoughMs;
    private long takenBytes;
    private final Map<Integer, Long> triedAtMs = new TreeMap<>();

    /** Creates a tracker for a node that stores its data on disk, with the default low watermark. */
    public DiskWatermarks(int nodeId, ControlSender notes) {
        this(nodeId, LITTLE_DISK_BYTES, false, notes);
    }

    /**
     * Creates a tracker with a custom low watermark.
     *
     * @param lowWatermarkBytes the number of free bytes below which the node rejects writes that grow its data
     */
    public DiskWatermarks(int nodeId, long littleBytes, boolean inMemory, ControlSender notes) {
        this.nodeId = nodeId;
        this.littleBytes = littleBytes;
        this.inMemory = inMemory;
        this.notes = notes;
    }

    /**
     * Updates the local level from the current free space. Called in every event-loop iteration. Reports the level to
     * the other nodes when it changes, and periodically while space is low.
     */
    public void look(long free, ShardMap map, long now) {
        nowMs = now;
        freeBytes = free;
        Level level = level(free);
        if (own == Level.ENOUGH) {
            enoughMs = now;
        }
        if (level.compareTo(own) >= 0) {
            betterSinceMs = now;
        }
        if (level.compareTo(own) > 0 || now - betterSinceMs >= BETTER_MS) {
            own = level;
            betterSinceMs = now;
            takenBytes = 0;
        }
        if (own == told && (own == Level.ENOUGH || now < tellAtMs)) {
            return;
        }
        told = own;
        tellAtMs = now + TELL_MS;
        for (ShardMap.Node node : map.nodes()) {
            if (node.nodeId() != nodeId) {
                notes.send(node.nodeId(), new ControlMessage.RoomLeft(own));
            }
        }
    }

    private Level level(long free) {
        if (free >= littleBytes) {
            return Level.ENOUGH;
        }
        return inMemory || free >= littleBytes / LAST_PART ? Level.LITTLE : Level.NONE;
    }

    /**
     * Records the free-space level that another node reported. A node without a recent report is assumed to have enough
     * space.
     */
    public void hear(int from, ControlMessage.RoomLeft left) {
        others.put(from, new Heard(left.level(), nowMs + HEARD_MS));
    }

    public Level of(int otherId) {
        if (otherId == nodeId) {
            return own;
        }
        Heard heard = others.get(otherId);
        return heard == null || heard.untilMs() < nowMs ? Level.ENOUGH : heard.level();
    }

    /** Returns the number of free bytes on the local disk. */
    public long freeBytes() {
        return freeBytes;
    }

    /** Returns the number of free bytes below which the node rejects writes that grow its data. */
    public long littleBytes() {
        return littleBytes;
    }

    /**
     * Returns the name of a node whose lack of space blocks a write to a group that this node leads, or null if the
     * write may proceed.
     *
     * @param isSmall true if the write adds little data or eventually frees space
     * @param isAlive tests whether a member is responsive; it is called only if some member is low on space
     */
    public String fullNode(ShardMap map, int groupId, boolean small, IntPredicate alive) {
        Level most = small ? Level.LITTLE : Level.ENOUGH;
        ShardMap.Group group = map.group(groupId);
        List<Integer> members = group.nodeIds();
        int full = of(nodeId).compareTo(most) > 0 ? nodeId : 0;
        for (int i = 0; i < members.size() && full == 0; i++) {
            full = of(members.get(i)).compareTo(most) > 0 ? members.get(i) : 0;
        }
        if (full == 0) {
            return null;
        }
        long able = members.stream()
                .filter(id -> of(id).compareTo(most) <= 0 && alive.test(id))
                .count();
        return full != nodeId && able >= group.majority() ? null : map.nodeName(full);
    }

    /**
     * Returns whether the local disk has space for an incoming Raft message. If not, the caller must treat the message
     * as lost. A limited amount is accepted even at {@link Level#NONE}, so that a new leader can commit its first entry
     * and the few entries before it.
     */
    public boolean takes(Message message) {
        if (message instanceof Message.AppendEntries append && own == Level.NONE && !isTiny(append)) {
            takenBytes += ENTRIES_BYTES
                    + append.entries().stream().mapToLong(Entry::sizeBytes).sum();
            return takenBytes <= littleBytes / LAST_TAKEN_PART;
        }
        return own == Level.ENOUGH || inMemory || !(message instanceof Message.InstallSnapshot);
    }

    /**
     * Returns whether disk space has been low for so long that partly received snapshots should be deleted to free
     * space.
     */
    public boolean givesUpSnapshots() {
        return own != Level.ENOUGH && !inMemory && nowMs - enoughMs >= GIVE_UP_MS;
    }

    /**
     * Returns whether to send a Raft message, given the recipient's reported free space. Log entries are still sent
     * occasionally to a full node, because it accepts a limited amount.
     */
    public boolean sends(int to, Message message) {
        Level level = of(to);
        if (level == Level.NONE && message instanceof Message.AppendEntries append && !isTiny(append)) {
            boolean again = nowMs >= triedAtMs.getOrDefault(to, Long.MIN_VALUE / 2) + TRY_MS;
            if (again) {
                triedAtMs.put(to, nowMs);
            }
            return again;
        }
        return level == Level.ENOUGH || inMemory || !(message instanceof Message.InstallSnapshot);
    }

    /**
     * Returns whether the message is a heartbeat or contains only no-op entries, such as the first entry of a new
     * leader.
     */
    private static boolean isTiny(Message.AppendEntries append) {
        return append.entries().stream().allMatch(entry -> entry.kind() == Entry.Kind.NOOP);
    }
}
