package kvctl.node.migration;

import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlSender;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.controller.Controller;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.ShardState;
import kvctl.node.migration.ProposalTracker.Step;
import kvctl.protocol.ShardMap;
import kvctl.raft.MultiRaft;

/**
 * Runs the shard migrations of the groups that this node leads (HAZARDS G12). The next step depends only on the newest
 * shard map and the replicated shard states. This class itself only remembers which nodes it has contacted and when, so
 * a new leader can take over at any time. A migration has these steps:
 *
 * <ol>
 * <li>The target group's leader requests the chunk after its cursor from a node of the source group
 *     ({@link ControlMessage.Pull}, {@link MigrationTarget}).
 * <li>The source group's leader starts recording changes (COPY), and freezes the shard when few of them remain
 *     ({@link MigrationSource}).
 * <li>Each chunk becomes a log entry of the target group (INSTALL). After the last one, that group serves the shard.
 * <li>The target group's leader notifies the controller ({@link ControlMessage.Arrived}), whose leader commits an entry
 *     that updates the shard map.
 * <li>The source group's leader sees the updated map and deletes its copy of the shard (DROP).
 * </ol>
 *
 * <p>This class is confined to the node's event loop. It does not read the system clock or use random numbers.
 */
public final class Migrator {
    /** Provides access to the replicas that this node hosts. The set of replicas changes with the shard map. */
    public interface Hosted {
        /** Returns the state machines of the local replicas of groups that store shards, by group id. */
        SortedMap<Integer, KvMachine> machines();

        /** Returns the controller's state machine, or null if this node has no replica of the controller. */
        Controller controller();

        /** Returns the tracker of free disk space on the cluster's nodes. */
        DiskWatermarks room();
    }

    private final int nodeId;
    private final MultiRaft turn;
    private final Hosted here;
    private final SortedMap<Integer, KvMachine> machines;
    private final Supplier<ShardMap> map;
    private final ControlSender notes;
    private final ProposalTracker steps;
    private final MigrationSource giver;
    private final MigrationTarget taker;
    private Set<Integer> led = Set.of();
    private long seenRevision = -1;
    private long seenSteps;
    private long rounds;

    /**
     * Creates the shard migrator of a node.
     *
     * @param map supplies the newest known shard map, without leader information
     */
    public Migrator(
            int nodeId,
            MigrationLimits pace,
            MultiRaft turn,
            Hosted here,
            Supplier<ShardMap> map,
            ControlSender notes) {
        this.nodeId = nodeId;
        this.turn = turn;
        this.here = here;
        this.machines = here.machines();
        this.map = map;
        this.notes = notes;
        steps = new ProposalTracker(turn, pace);
        giver = new MigrationSource(nodeId, turn, machines, map, notes, steps);
        taker = new MigrationTarget(nodeId, turn, here.room(), steps);
    }

    private boolean leads(int groupId) {
        return turn.leaderId(groupId) == nodeId;
    }

    /**
     * Returns what the migration of a shard into a group is waiting for, as seen by the group's leader on this node, or
     * an empty string if it is making progress.
     */
    public String waitsFor(int groupId, int shardId) {
        if (map.get().steering().paused()) {
            return "migrate resume";
        }
        String what = taker.waitsFor(new Step(groupId, shardId, map.get().number()));
        return what == null ? leads(groupId) ? "its turn" : "" : what;
    }

    /** Returns the time at which {@link #tick} must be called next. */
    public long nextDeadlineMs() {
        return steps.nextMs();
    }

    /** Returns how many times {@link #tick} has scanned all shards. */
    long rounds() {
        return rounds;
    }

    /**
     * Advances all pending shard migrations. Must be called after every event-loop iteration, and is cheap if nothing
     * is pending.
     */
    public void tick(long nowMs) {
        steps.at(nowMs);
        ShardMap current = map.get();
        Set<Integer> ledNow = new TreeSet<>();
        // Count the applied migration steps too, because a new leader may apply one long after it was elected and saw
        // the shard map.
        long movedOn = 0;
        for (Map.Entry<Integer, KvMachine> each : machines.entrySet()) {
            movedOn += each.getValue().moveSteps();
            if (leads(each.getKey())) {
                ledNow.add(each.getKey());
            }
        }
        boolean nothingNew = current.revision() == seenRevision && movedOn == seenSteps && ledNow.equals(led);
        if (nowMs < steps.nextMs() && nothingNew) {
            return;
        }
        rounds++;
        seenRevision = current.revision();
        seenSteps = movedOn;
        led = ledNow;
        steps.begin();
        giver.forget(current);
        taker.forget(current);
        for (int groupId : led) {
            receiveShards(groupId, machines.get(groupId), current);
            giver.drop(groupId, machines.get(groupId), current);
        }
    }

    private void receiveShards(int groupId, KvMachine machine, ShardMap current) {
        Map<Integer, Integer> taken = new TreeMap<>();
        // Handle the migrations in progress first, so that they do not have to wait for newly started ones.
        for (boolean begun : new boolean[] {true, false}) {
            for (int shard = 0; shard < current.movingTo().length; shard++) {
                if (current.movingTo()[shard] != groupId) {
                    continue;
                }
                ShardState state = machine.shard(shard);
                if (begun != (state.status() == ShardState.Status.RECEIVING)) {
                    continue;
                }
                if (state.number() == current.number() && state.status() != ShardState.Status.RECEIVING) {
                    arrived(groupId, shard, current);
                    continue;
                }
                ControlMessage.Pull own = taker.receive(groupId, state, current, taken, notes);
                if (own != null) {
                    receive(nodeId, own, steps.nowMs());
                }
            }
        }
    }

    private void arrived(int groupId, int shardId, ShardMap current) {
        Step step = new Step(groupId, shardId, current.number());
        taker.arrived(step);
        if (!steps.isDue(step)) {
            return;
        }
        ControlMessage.Arrived arrived = new ControlMessage.Arrived(shardId, current.number(), nodeId);
        // Notify all nodes: while the controller is being moved, it may still run on nodes that the shard map no longer
        // lists for it.
        for (ShardMap.Node to : current.nodes()) {
            if (to.nodeId() == nodeId) {
                take(arrived);
            } else {
                notes.send(to.nodeId(), arrived);
            }
        }
    }

    /**
     * Proposes to record a completed shard migration, if this node leads the controller and the migration is still
     * pending there.
     */
    private void take(ControlMessage.Arrived arrived) {
        Controller controller = here.controller();
        boolean pending = controller != null
                && leads(ShardMap.CONTROLLER)
                && controller.isPending(arrived.shardId(), arrived.number());
        Step step = new Step(ShardMap.CONTROLLER, arrived.shardId(), arrived.number());
        if (pending && steps.isDue(step)) {
            steps.propose(step, Controller.moved(arrived.shardId(), arrived.number()), () -> {});
        }
    }

    /** Handles a shard migration message. Other control messages are ignored. */
    public void receive(int from, ControlMessage note, long nowMs) {
        steps.at(nowMs);
        if (note instanceof ControlMessage.Pull pull) {
            ControlMessage.Piece own = giver.take(from, pull);
            if (own != null) {
                receive(nodeId, own, nowMs);
            }
        } else if (note instanceof ControlMessage.Piece piece) {
            taker.take(piece, machines.get(piece.toGroupId()), map.get());
        } else if (note instanceof ControlMessage.Arrived arrived) {
            int leaderId = turn.leaderId(ShardMap.CONTROLLER);
            if (from == arrived.tellerId() && leaderId != 0 && leaderId != nodeId && leaderId != from) {
                // Forward the message, because its sender may be unable to reach the controller's leader.
                notes.send(leaderId, arrived);
            }
            take(arrived);
        }
    }
}
