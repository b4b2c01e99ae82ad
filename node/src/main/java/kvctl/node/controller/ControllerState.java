package kvctl.node.controller;

import java.util.BitSet;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import kvctl.protocol.BytesReader;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Configuration;
import kvctl.protocol.MigrationSettingsCodec;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.ShardMap;
import kvctl.storage.GroupTables;
import org.jspecify.annotations.Nullable;

/**
 * The controller's mutable state: the latest configuration, the progress of its migrations, and all other state that
 * can change without a new configuration.
 */
final class ControllerState {
    private static final byte[] KEY = ControllerRowCodec.encodeKey(0);

    /** The configuration that precedes {@link #latest}, or null if the latest one is the first. */
    private @Nullable Configuration previous;

    private Configuration latest;

    /** The shards that have not migrated yet and still belong to their owner in {@link #previous}. */
    private final BitSet pendingShards = new BitSet();

    private int nextGroupId;
    private ShardMap.Steering migrationSettings;
    private DesiredMembership desiredMembership = DesiredMembership.INITIAL;

    /** The log index of the last entry that changed this state. */
    private long revision;

    private ControllerState() {}

    /** Returns the state before any log entry has been applied. */
    static ControllerState createInitial(Configuration configuration) {
        ControllerState state = new ControllerState();
        state.latest = configuration;
        state.migrationSettings = ShardMap.Steering.FREE;
        state.nextGroupId = 1;
        configuration.groups().forEach(group -> state.nextGroupId = Math.max(state.nextGroupId, group.groupId() + 1));
        return state;
    }

    static ControllerState read(GroupTables.Table table, ConfigurationStore configurations) {
        String description = "the state";
        BytesReader row = ControllerRowCodec.verifyChecksumAndCreateReader(KEY, table.get(KEY), description);
        try {
            ControllerState state = new ControllerState();
            long number = row.varint();
            state.latest = configurations.get(number).configuration();
            state.previous = number == 1 ? null : configurations.get(number - 1).configuration();
            state.nextGroupId = row.varint(Integer.MAX_VALUE);
            state.revision = row.varint();
            state.migrationSettings = MigrationSettingsCodec.read(row);
            for (int remaining = row.count(1); remaining > 0; remaining--) {
                state.pendingShards.set(row.varint(state.latest.shardGroups().length - 1));
            }
            state.desiredMembership = DesiredMembership.read(row);
            row.end();
            return state;
        } catch (ProtocolException e) {
            throw new IllegalStateException(description + " has an unexpected format: " + e.getMessage(), e);
        }
    }

    void write(GroupTables.Table table) {
        BytesWriter row = ControllerRowCodec.newRowWriter();
        row.varint(latest.number());
        row.varint(nextGroupId);
        row.varint(revision);
        MigrationSettingsCodec.write(row, migrationSettings);
        row.varint(pendingShards.cardinality());
        pendingShards.stream().forEach(row::varint);
        desiredMembership.write(row);
        table.put(KEY, ControllerRowCodec.toBytesWithChecksum(KEY, row));
    }

    Configuration latestConfiguration() {
        return latest;
    }

    int nextGroupId() {
        return nextGroupId;
    }

    long revision() {
        return revision;
    }

    DesiredMembership desiredMembership() {
        return desiredMembership;
    }

    int remainingMoveCount() {
        return pendingShards.cardinality();
    }

    /** Returns the total number of shard moves in the latest configuration, including finished ones. */
    int totalMoveCount() {
        return previous == null ? 0 : previous.movesTo(latest).size();
    }

    boolean isMigrationPending(int shardId, long number) {
        return number == latest.number() && shardId >= 0 && pendingShards.get(shardId);
    }

    /**
     * Makes {@code next} the latest configuration and marks its shard moves as pending. The preceding configuration
     * must be complete.
     */
    void beginNextConfiguration(Configuration next, long index) {
        previous = latest;
        latest = next;
        previous.movesTo(latest).forEach(move -> pendingShards.set(move.shardId()));
        next.groups().forEach(group -> nextGroupId = Math.max(nextGroupId, group.groupId() + 1));
        revision = index;
        pruneDepartedGroups();
    }

    /** Records that a pending shard has finished migrating. */
    void markShardMoved(int shardId, long index) {
        pendingShards.clear(shardId);
        revision = index;
        pruneDepartedGroups();
    }

    /** Removes the groups that have left from the desired membership, once no migration is pending. */
    private void pruneDepartedGroups() {
        if (pendingShards.isEmpty()) {
            Set<Integer> groupIds = new TreeSet<>(Set.of(ShardMap.CONTROLLER));
            latest.groups().forEach(group -> groupIds.add(group.groupId()));
            desiredMembership = desiredMembership.retainGroups(groupIds);
        }
    }

    /** Sets the desired membership. The revision advances only if the value changes. */
    void setDesiredMembership(DesiredMembership next, long index) {
        if (!next.equals(desiredMembership)) {
            desiredMembership = next;
            revision = index;
        }
    }

    /** Updates the migration settings. The revision advances only if one of them changes. */
    void updateMigrationSettings(ControllerCommand.UpdateMigrationSettings control, long index) {
        ShardMap.Steering updated = new ShardMap.Steering(
                control.paused() == null ? migrationSettings.paused() : control.paused(),
                control.bytesPerS() < 0 ? migrationSettings.bytesPerS() : control.bytesPerS(),
                control.paused() == null && control.pauseAt() == null ? migrationSettings.pauseAt() : control.pauseAt(),
                control.phaseDelayMs() < 0 ? migrationSettings.phaseDelayMs() : control.phaseDelayMs());
        if (!updated.equals(migrationSettings)) {
            migrationSettings = updated;
            revision = index;
        }
    }

    /**
     * Builds the shard map for the current state.
     *
     * @param initialMap supplies the cluster id, the initial nodes and the initial controller group
     */
    ShardMap toShardMap(ShardMap initialMap) {
        int[] shardGroups = latest.shardGroups().clone();
        int[] movingTo = new int[shardGroups.length];
        pendingShards.stream().forEach(shard -> {
            movingTo[shard] = shardGroups[shard];
            shardGroups[shard] = previous.shardGroups()[shard];
        });
        SortedMap<Integer, ShardMap.Group> groups = new TreeMap<>();
        ShardMap.Group controller = initialMap.group(ShardMap.CONTROLLER);
        List<Integer> controllerNodeIds =
                desiredMembership.assignmentOf(controller).nodeIds();
        groups.put(
                ShardMap.CONTROLLER,
                new ShardMap.Group(ShardMap.CONTROLLER, controller.name(), controllerNodeIds, 0, latest.ring()));
        latest.groups().forEach(group -> groups.put(group.groupId(), toShardMapGroup(group)));
        if (!pendingShards.isEmpty()) { // A leaving group keeps running until all shards have migrated (HAZARDS G11).
            previous.groups().forEach(group -> groups.put(group.groupId(), toShardMapGroup(group)));
        }
        return new ShardMap(
                revision,
                latest.number(),
                initialMap.clusterId(),
                shardGroups,
                movingTo,
                List.copyOf(groups.values()),
                desiredMembership.currentNodes(initialMap.nodes()),
                migrationSettings);
    }

    private static ShardMap.Group toShardMapGroup(Configuration.Group group) {
        return new ShardMap.Group(group.groupId(), group.name(), group.nodeIds(), 0);
    }
}
