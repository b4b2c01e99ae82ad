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
import kvctl.protocol.ProtocolException;
import kvctl.protocol.ShardMap;
import kvctl.storage.GroupTables;

/**
 * The controller's mutable state: the latest configuration, the progress of its migrations, and all other state that
 * can change without a new configuration.
 */
final class ControllerState {
    private static final byte[] KEY = ControllerRows.key(0);

    /** The configuration that precedes {@link #latest}, or null if the latest one is the first. */
    private Configuration before;

    private Configuration newest;

    /** The shards that have not migrated yet and still belong to their owner in {@link #previous}. */
    private final BitSet pending = new BitSet();

    private int nextGroupId;
    private ShardMap.Steering steering;
    private DesiredMembership roster = DesiredMembership.FIRST;

    /** The log index of the last entry that changed this state. */
    private long revision;

    private ControllerState() {}

    /** Returns the state before any log entry has been applied. */
    static ControllerState first(Configuration first) {
        ControllerState state = new ControllerState();
        state.newest = first;
        state.steering = ShardMap.Steering.FREE;
        state.nextGroupId = 1;
        first.groups().forEach(group -> state.nextGroupId = Math.max(state.nextGroupId, group.groupId() + 1));
        return state;
    }

    static ControllerState read(GroupTables.Table table, Configurations configurations) {
        String what = "the state";
        BytesReader row = ControllerRows.open(KEY, table.get(KEY), what);
        try {
            ControllerState state = new ControllerState();
            long number = row.varint();
            state.newest = configurations.get(number).configuration();
            state.before = number == 1 ? null : configurations.get(number - 1).configuration();
            state.nextGroupId = row.varint(Integer.MAX_VALUE);
            state.revision = row.varint();
            state.steering = new ShardMap.Steering(row.bool(), row.varint());
            for (int left = row.count(1); left > 0; left--) {
                state.pending.set(row.varint(state.newest.shardGroups().length - 1));
            }
            state.roster = DesiredMembership.read(row);
            row.end();
            return state;
        } catch (ProtocolException e) {
            throw new IllegalStateException(what + " has another form: " + e.getMessage(), e);
        }
    }

    void write(GroupTables.Table table) {
        BytesWriter row = ControllerRows.begin();
        row.varint(newest.number());
        row.varint(nextGroupId);
        row.varint(revision);
        row.bool(steering.paused());
        row.varint(steering.bytesPerS());
        row.varint(pending.cardinality());
        pending.stream().forEach(row::varint);
        roster.write(row);
        table.put(KEY, ControllerRows.sealed(KEY, row));
    }

    Configuration before() {
        return before;
    }

    Configuration newest() {
        return newest;
    }

    int nextGroupId() {
        return nextGroupId;
    }

    long revision() {
        return revision;
    }

    DesiredMembership roster() {
        return roster;
    }

    int movesLeft() {
        return pending.cardinality();
    }

    /** Returns the total number of shard moves in the latest configuration, including finished ones. */
    int moves() {
        return before == null ? 0 : before.movesTo(newest).size();
    }

    boolean isPending(int shardId, long number) {
        return number == newest.number() && shardId >= 0 && pending.get(shardId);
    }

    /**
     * Makes {@code next} the latest configuration and marks its shard moves as pending. The preceding configuration
     * must be complete.
     */
    void begin(Configuration next, long index) {
        before = newest;
        newest = next;
        before.movesTo(newest).forEach(move -> pending.set(move.shardId()));
        next.groups().forEach(group -> nextGroupId = Math.max(nextGroupId, group.groupId() + 1));
        revision = index;
        forgetLeft();
    }

    /** Records that a pending shard has finished migrating. */
    void moved(int shardId, long index) {
        pending.clear(shardId);
        revision = index;
        forgetLeft();
    }

    /** Removes the groups that have left from the desired membership, once no migration is pending. */
    private void forgetLeft() {
        if (pending.isEmpty()) {
            Set<Integer> groupIds = new TreeSet<>(Set.of(ShardMap.CONTROLLER));
            newest.groups().forEach(group -> groupIds.add(group.groupId()));
            roster = roster.only(groupIds);
        }
    }

    /** Sets the desired membership. The revision advances only if the value changes. */
    void roster(DesiredMembership next, long index) {
        if (!next.equals(roster)) {
            roster = next;
            revision = index;
        }
    }

    /** Updates the pause flag and rate limit for migrations. The revision advances only if one of them changes. */
    void steer(ControllerCommand.Steer steer, long index) {
        ShardMap.Steering wanted = new ShardMap.Steering(
                steer.paused() == null ? steering.paused() : steer.paused(),
                steer.bytesPerS() < 0 ? steering.bytesPerS() : steer.bytesPerS());
        if (!wanted.equals(steering)) {
            steering = wanted;
            revision = index;
        }
    }

    /**
     * Builds the shard map for the current state.
     *
     * @param initialMap supplies the cluster id, the initial nodes and the initial controller group
     */
    ShardMap map(ShardMap first) {
        int[] shardGroups = newest.shardGroups().clone();
        int[] movingTo = new int[shardGroups.length];
        pending.stream().forEach(shard -> {
            movingTo[shard] = shardGroups[shard];
            shardGroups[shard] = before.shardGroups()[shard];
        });
        SortedMap<Integer, ShardMap.Group> groups = new TreeMap<>();
        ShardMap.Group controller = first.group(ShardMap.CONTROLLER);
        List<Integer> controllerNodeIds = roster.of(controller).nodeIds();
        groups.put(
                ShardMap.CONTROLLER, new ShardMap.Group(ShardMap.CONTROLLER, controller.name(), controllerNodeIds, 0));
        newest.groups().forEach(group -> groups.put(group.groupId(), group(group)));
        if (!pending.isEmpty()) { // A leaving group keeps running until all shards have migrated (HAZARDS G11).
            before.groups().forEach(group -> groups.put(group.groupId(), group(group)));
        }
        return new ShardMap(
                revision,
                newest.number(),
                first.clusterId(),
                shardGroups,
                movingTo,
                List.copyOf(groups.values()),
                roster.nodes(first.nodes()),
                steering);
    }

    private static ShardMap.Group group(Configuration.Group group) {
        return new ShardMap.Group(group.groupId(), group.name(), group.nodeIds(), 0);
    }
}
