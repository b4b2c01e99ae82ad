package kvctl.node;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.Supplier;
import kvctl.node.control.ShardMapCache;
import kvctl.node.controller.Controller;
import kvctl.node.core.DataVersion;
import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.SalvagedShard;
import kvctl.node.kv.ShardSnapshot;
import kvctl.node.kv.ShardState;
import kvctl.node.kv.WatchEventBuffer;
import kvctl.node.kv.command.LogCommand;
import kvctl.node.kv.command.MigrationCommand;
import kvctl.node.memory.CoreLimits;
import kvctl.node.topology.Topology;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.RaftStore;
import kvctl.raft.StateMachine;
import kvctl.storage.MergedLog;
import kvctl.storage.SalvagedDirectory;
import kvctl.storage.Storage;
import kvctl.storage.common.StorageConfig;
import kvctl.storage.common.StorageException;
import kvctl.storage.common.StorageIdentity;
import org.jspecify.annotations.Nullable;

/**
 * Reads the replicas in a data directory without running the node, for the recovery from a lost majority. The directory
 * may be damaged, and is not changed.
 *
 * <p>Each replica applies the {@link MergedLog} of its group to its end, because it is not known which of the last entries
 * were committed. The others belong to writes whose outcome is unknown, which may take effect. A replica stops at the first
 * entry that no disk has or that needs an unreadable row, so its readable rows always belong to a state that its group has
 * had.
 */
public final class OfflineNode {
    /** The state of a shard that has moved away, and of which some rows have already been deleted. */
    public static final String DELETING = "deleting";

    private static final long WATCH_HISTORY_BYTES = 1 << 16;

    private final SortedSet<String> damage = new TreeSet<>();
    private final Path dir;
    private final SalvagedDirectory directory;
    private final Topology topology;
    private final ShardMap initialMap;
    private final int nodeId;
    private final List<Replica> replicas = new ArrayList<>();
    private final Set<Integer> unverifiedGroupIds = new HashSet<>();

    /** The last index of each replica that is read from {@link #directoryBeforeDeletions}, by group id. */
    private final Map<Integer, Long> indexesBeforeDeletions = new HashMap<>();

    private @Nullable SalvagedDirectory directoryBeforeDeletions;
    private @Nullable ShardMapCache mapCache;
    private ShardMap map;
    private @Nullable Configuration configuration;

    /**
     * The state of a stored replica after the last entry that could be applied.
     *
     * @param members the group's membership according to the replica's log
     * @param logEnd the end of the replica's own log, which may be before or after {@code lastEntry}
     * @param isRecovering whether the replica may have acknowledged entries after {@code logEnd}
     * @param shards the shards of which it has rows; empty for the controller
     */
    public record Replica(
            int groupId,
            Members.Member member,
            Members members,
            RaftStore.LogStart lastEntry,
            RaftStore.LogStart logEnd,
            boolean isRecovering,
            List<ShardStatus> shards) {}

    /**
     * Opens a node's data directory, which must not {@linkplain #needsUpgrade need an upgrade}. It has no replicas
     * until {@link #applyLogs} is called.
     *
     * @throws StorageException if the data belongs to another node or needs a newer release
     */
    public OfflineNode(Topology topology, Topology.Node node, Path dir) {
        this.topology = topology;
        this.nodeId = node.id();
        this.initialMap = topology.shardMap();
        this.map = initialMap;
        this.dir = dir;
        directory = openDirectory();
        if (directory.identity() != null) {
            directory.identity().checkMatches(identityOf(topology, node), dir.toString());
        }
        tolerateDamage(dir + " has corrupt metadata", () -> {
            DataVersion.checkReadable(directory.storage().nodeMetadata(), node.name());
        });
        tolerateDamage(dir + " has corrupt metadata", () -> {
            mapCache = new ShardMapCache(nodeId, topology, directory.storage().nodeMetadata(), (to, message) -> {}, 0);
            map = mapCache.shardMap();
        });
    }

    private SalvagedDirectory openDirectory() {
        return new SalvagedDirectory(
                dir, DiskRecord.read(dir).incarnation(), Set.of("shards", ":members"), damage::add);
    }

    /** Merges the logs of the nodes of one cluster, applies them to all replicas, and returns them by group id. */
    public static Map<Integer, MergedLog> applyLogs(Collection<OfflineNode> nodes, Runnable cancellationCheck) {
        Map<Integer, MergedLog> logs = new HashMap<>();
        for (OfflineNode node : nodes) {
            cancellationCheck.run();
            node.directory.addEntriesTo(logs);
        }
        for (OfflineNode node : nodes) {
            cancellationCheck.run();
            node.directory.groupIds().forEach(groupId -> node.loadReplica(groupId, logs.get(groupId)));
        }
        return logs;
    }

    /** Returns whether a directory has a format that must be {@linkplain #upgrade upgraded} first. */
    public static boolean needsUpgrade(Path dir) {
        return SalvagedDirectory.needsUpgrade(dir);
    }

    /** Converts the <b>copy</b> of a data directory to the current format. */
    public static void upgrade(Topology topology, Topology.Node node, Path copy) {
        Storage.open(copy, identityOf(topology, node), StorageConfig.DEFAULT).close();
    }

    private static StorageIdentity identityOf(Topology topology, Topology.Node node) {
        return new StorageIdentity(topology.cluster(), node.name(), node.id());
    }

    private void tolerateDamage(String description, Runnable step) {
        try {
            step.run();
        } catch (StorageException | IllegalStateException e) {
            if (e instanceof StorageException failure && failure.needsNewerRelease()) {
                throw e;
            }
            damage.add(description);
        }
    }

    private void loadReplica(int groupId, MergedLog log) {
        SalvagedDirectory.LogExtent own = directory.logExtent(groupId);
        // A replica that has never had an entry holds no data.
        List<Entry> entries = own.end().index() == 0 ? List.of() : prepareEntries(directory, groupId, log);
        Members members = findStoredMembers(groupId);
        for (Entry entry : entries) {
            if (entry.kind() == Entry.EntryKind.MEMBERS) {
                members = Members.fromBytes(entry.command());
            }
        }
        List<ShardStatus> shards = List.of();
        if (groupId == ShardMap.CONTROLLER) {
            applyLog(directory, this::openController, entries);
            tolerateDamage("the controller's tables are incomplete", this::readController);
        } else {
            applyLog(directory, () -> openMachine(directory, groupId), entries);
            shards = listShards(directory, groupId);
        }
        if (!own.reach().equals(own.end())) {
            damage.add("a log has a gap");
        }
        RaftStore.LogStart applied = directory.findApplied(groupId);
        List<Entry> appliedEntries = entries.stream()
                .takeWhile(entry -> entry.index() <= applied.index())
                .toList();
        if (!appliedEntries.stream().allMatch(log::isVerified)) {
            unverifiedGroupIds.add(groupId);
        }
        Members.Member member = new Members.Member(nodeId, directory.replicaId(groupId));
        Replica replica = new Replica(
                groupId, member, members, applied, own.end(), directory.mayHaveLostEntries(groupId), shards);
        replicas.add(replica);
        if (groupId != ShardMap.CONTROLLER
                && own.reach().index() > 0
                && appliedEntries.stream().anyMatch(entry -> isAfter(entry, own.reach()) && deletesShard(entry))) {
            loadReplicaBeforeDeletions(replica, log, own.reach());
        }
    }

    private static List<Entry> prepareEntries(SalvagedDirectory target, int groupId, MergedLog log) {
        target.discardDamagedTablesIfLogged(groupId, log);
        return log.entriesAfter(target.findApplied(groupId));
    }

    private static boolean isAfter(Entry entry, RaftStore.LogStart position) {
        return entry.index() > position.index() || entry.term() > position.term();
    }

    private static boolean deletesShard(Entry entry) {
        return entry.kind() == Entry.EntryKind.COMMAND
                && MigrationCommand.matchesOpcode(entry.command())
                && LogCommand.decodeAbridged(entry.command()) instanceof MigrationCommand step
                && (step.op() == MigrationCommand.Op.DROP || step.op() == MigrationCommand.Op.DISCARD);
    }

    /** Adds the state that a replica reaches alone, which may have the last copy of a shard that has moved away since. */
    private void loadReplicaBeforeDeletions(Replica latest, MergedLog log, RaftStore.LogStart reach) {
        if (directoryBeforeDeletions == null) {
            directoryBeforeDeletions = openDirectory();
        }
        SalvagedDirectory target = directoryBeforeDeletions;
        int groupId = latest.groupId();
        List<Entry> entries = prepareEntries(target, groupId, log).stream()
                .takeWhile(entry -> !isAfter(entry, reach))
                .toList();
        applyLog(target, () -> openMachine(target, groupId), entries);
        RaftStore.LogStart applied = target.findApplied(groupId);
        indexesBeforeDeletions.put(groupId, applied.index());
        replicas.add(new Replica(
                groupId,
                latest.member(),
                latest.members(),
                applied,
                latest.logEnd(),
                true,
                listShards(target, groupId)));
    }

    /** Returns the membership of the applied state. A group stores none until its membership changes. */
    private Members findStoredMembers(int groupId) {
        Members stored = directory.storage().loadMembers(groupId);
        if (stored != null) {
            return stored;
        }
        ShardMap.Group initial = initialMap.group(groupId);
        if (initial != null) {
            return Members.ofInitialVoters(initial.nodeIds());
        }
        ShardMap.Group joined = mapCache == null ? null : mapCache.shardMap().group(groupId);
        return joined == null
                ? Members.UNKNOWN
                : Members.ofInitialVoters(
                        mapCache.desiredMembership().assignmentOf(joined).initialNodeIds());
    }

    /** Applies each entry in a transaction of its own, so that a failure keeps the effects of all earlier ones. */
    private void applyLog(SalvagedDirectory target, Supplier<StateMachine> opener, List<Entry> entries) {
        tolerateDamage("the end of a log can't be applied", () -> {
            Storage storage = target.storage();
            StateMachine machine = opener.get();
            entries.forEach(entry -> storage.applyAtomically(() -> machine.apply(List.of(entry))));
        });
    }

    private Controller openController() {
        List<Configuration.Group> groups = topology.groups().stream()
                .map(group -> new Configuration.Group(group.id(), group.name(), group.nodeIds(), 1))
                .toList();
        return new Controller(directory.storage().groupTables(ShardMap.CONTROLLER), initialMap, groups);
    }

    private void readController() {
        Controller controller = openController();
        ShardMap decided = controller.shardMap();
        configuration = controller.latestConfiguration();
        map = decided.revision() > map.revision() ? decided : map;
    }

    private KvStateMachine openMachine(SalvagedDirectory source, int groupId) {
        return new KvStateMachine(
                groupId,
                source.storage().groupTables(groupId),
                initialMap.shardsOf(groupId),
                WatchEventBuffer.withMaxCapacity(WATCH_HISTORY_BYTES),
                () -> 0,
                CoreLimits.MAX_SESSIONS_PER_SHARD);
    }

    private List<ShardStatus> listShards(SalvagedDirectory source, int groupId) {
        KvStateMachine machine = openMachine(source, groupId);
        return machine.shardStates().stream()
                .map(shard -> shard.status() == ShardState.Status.RECEIVING
                                || machine.reader().rankCopy(shard.shardId()) >= 0
                        ? shard.toStatus(groupId, "")
                        : new ShardStatus(
                                shard.shardId(), groupId, DELETING, shard.configNumber(), 0, 0, 0, 0, 0, 0, 0, ""))
                .toList();
    }

    /** Returns the latest shard map that the node knew. */
    public ShardMap shardMap() {
        return map;
    }

    /** Returns the latest configuration of the node's controller replica, or null if it has no readable one. */
    public @Nullable Configuration configuration() {
        return configuration;
    }

    /** Returns the replicas. A group has a second, older one if the entries of other disks have deleted a shard. */
    public List<Replica> replicas() {
        return replicas;
    }

    /** Returns the incarnation of the directory, or 0 if it is unreadable. */
    public long incarnation() {
        return directory.incarnation();
    }

    /** Returns a clause for each damage that has been found so far. Reading shards may find more. */
    public SortedSet<String> damage() {
        return damage;
    }

    /** Returns whether checksums confirm that the state of a replica is one that its group has had. */
    public boolean isVerified(int groupId) {
        return directory.isVerified() && !unverifiedGroupIds.contains(groupId);
    }

    /** Opens the keys of a shard that a replica lists. The group and the last index identify the replica. */
    public SalvagedShard openKeys(int groupId, long lastIndex, int shardId) {
        return new SalvagedShard(locate(groupId, lastIndex), groupId, shardId);
    }

    /** Opens a replica's copy of a shard, or returns null if it has no complete one. Reads fail at an unreadable row. */
    public @Nullable ShardSnapshot openShard(int groupId, long lastIndex, int shardId) {
        return openMachine(locate(groupId, lastIndex), groupId).reader().openCompleteCopy(shardId);
    }

    private SalvagedDirectory locate(int groupId, long lastIndex) {
        return indexesBeforeDeletions.getOrDefault(groupId, -1L) == lastIndex ? directoryBeforeDeletions : directory;
    }
}
