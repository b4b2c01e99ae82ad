package kvctl.node;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.node.control.ShardMapCache;
import kvctl.node.core.DataVersion;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.ShardSnapshot;
import kvctl.node.kv.ShardState;
import kvctl.node.kv.WatchEventBuffer;
import kvctl.node.memory.CoreLimits;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.RaftStore;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import org.jspecify.annotations.Nullable;

/**
 * Reads the replicas in a data directory without running the node, for the recovery from a lost majority.
 *
 * <p>It applies every entry in the logs, because a replica does not know which of its last entries were committed. The
 * others belong to writes whose outcome is unknown, which may take effect. <b>The directory must be a copy</b>, since a
 * node with such a state could never rejoin its groups.
 */
public final class OfflineNode implements AutoCloseable {
    private static final long WATCH_HISTORY_BYTES = 1 << 16;

    private final Storage storage;
    private final ShardMap initialMap;
    private final ShardMapCache mapCache;
    private final int nodeId;
    private final WatchEventBuffer events = WatchEventBuffer.withMaxCapacity(WATCH_HISTORY_BYTES);
    private final Map<Integer, KvStateMachine> machines = new HashMap<>();
    private final List<Replica> replicas = new ArrayList<>();

    /**
     * The state of a stored replica at the end of its log.
     *
     * @param members the group's membership according to that log
     * @param isRecovering whether the replica may have lost entries that it had acknowledged
     * @param shards the shards that are being received or can be read; empty for the controller
     */
    public record Replica(
            int groupId,
            Members.Member member,
            Members members,
            RaftStore.LogStart lastEntry,
            boolean isRecovering,
            List<ShardStatus> shards) {}

    private OfflineNode(Storage storage, Topology topology, int nodeId) {
        this.storage = storage;
        this.nodeId = nodeId;
        this.initialMap = topology.shardMap();
        this.mapCache = new ShardMapCache(nodeId, topology, storage.nodeMetadata(), (to, message) -> {}, 0);
        storage.groupIds().forEach(groupId -> replicas.add(loadReplica(groupId)));
    }

    /**
     * Opens the copy of a node's data directory, and applies its logs.
     *
     * @throws StorageException if the data is corrupt, belongs to another node or needs a newer release
     */
    public static OfflineNode open(Topology topology, Topology.Node node, Path copy) {
        StorageIdentity identity = new StorageIdentity(topology.cluster(), node.name(), node.id());
        Storage storage = Storage.open(copy, identity, StorageConfig.DEFAULT);
        try {
            DataVersion.checkReadable(storage.nodeMetadata(), node.name());
            return new OfflineNode(storage, topology, node.id());
        } catch (RuntimeException e) {
            storage.close();
            throw e;
        }
    }

    private Replica loadReplica(int groupId) {
        RaftStore.RestoredState state = storage.loadRaftState(groupId);
        Members members = findStoredMembers(groupId);
        RaftStore.LogStart last = state.logStart();
        for (Entry entry : state.entries()) {
            last = new RaftStore.LogStart(entry.index(), entry.term());
            if (entry.kind() == Entry.EntryKind.MEMBERS) {
                members = Members.fromBytes(entry.command());
            }
        }
        List<ShardStatus> shards = groupId == ShardMap.CONTROLLER ? List.of() : applyLog(groupId, state.entries());
        return new Replica(
                groupId, new Members.Member(nodeId, state.replicaId()), members, last, state.recovering(), shards);
    }

    /** Returns the membership of the applied state. A group stores none until its membership changes. */
    private Members findStoredMembers(int groupId) {
        Members stored = storage.loadMembers(groupId);
        if (stored != null) {
            return stored;
        }
        ShardMap.Group initial = initialMap.group(groupId);
        if (initial != null) {
            return Members.ofInitialVoters(initial.nodeIds());
        }
        ShardMap.Group joined = shardMap().group(groupId);
        return joined == null
                ? Members.UNKNOWN
                : Members.ofInitialVoters(
                        mapCache.desiredMembership().assignmentOf(joined).initialNodeIds());
    }

    private List<ShardStatus> applyLog(int groupId, List<Entry> entries) {
        KvStateMachine machine = new KvStateMachine(
                groupId,
                storage.groupTables(groupId),
                initialMap.shardsOf(groupId),
                events,
                () -> 0,
                CoreLimits.MAX_SESSIONS_PER_SHARD);
        machines.put(groupId, machine);
        long lastIndex = entries.isEmpty() ? 0 : entries.getLast().index();
        while (machine.lastApplied() < lastIndex) {
            int unapplied = (int) (lastIndex - machine.lastApplied());
            storage.applyAtomically(() -> machine.apply(entries.subList(entries.size() - unapplied, entries.size())));
        }
        return machine.shardStates().stream()
                .filter(shard -> shard.status() == ShardState.Status.RECEIVING
                        || machine.reader().rankCopy(shard.shardId()) >= 0)
                .map(shard -> shard.toStatus(groupId, ""))
                .toList();
    }

    /** Returns the latest shard map that the node knew. */
    public ShardMap shardMap() {
        return mapCache.shardMap();
    }

    public List<Replica> replicas() {
        return replicas;
    }

    /** Opens a group's copy of a shard, or returns null if it has none. */
    public @Nullable ShardSnapshot openShard(int groupId, int shardId) {
        return machines.get(groupId).reader().openCompleteCopy(shardId);
    }

    @Override
    public void close() {
        storage.close();
    }
}
