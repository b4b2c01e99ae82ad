package kvctl.node.migration;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlSender;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.ShardState;
import kvctl.node.kv.command.ShardChunk;
import kvctl.node.migration.ProposalTracker.Step;
import kvctl.protocol.ShardMap;
import kvctl.raft.CompletionCallback;
import kvctl.raft.MultiRaft;

/**
 * The target side of shard migration, active when this node leads the receiving group. It pulls a shard's chunks one at
 * a time and installs each through the group's log.
 */
final class MigrationTarget {
    private static final long ANSWER_MS = 300;
    private static final long SOON_MS = 5;

    /**
     * After this many consecutive responses without progress, the next pull request goes to another node of the source
     * group.
     */
    private static final int FRUITLESS = 10;

    private final int nodeId;
    private final MultiRaft turn;
    private final DiskWatermarks room;
    private final ProposalTracker steps;
    private final Map<Step, Pulling> pullings = new TreeMap<>();
    private final Map<Integer, Long> allowedAtMs = new TreeMap<>();
    private ShardMap.Steering steering = ShardMap.Steering.FREE;

    /**
     * The in-memory state of a shard that is being received. A new leader needs none of it to continue the migration.
     */
    private static final class Pulling {
        int source;
        int silent; // The source node that most recently failed to respond.
        boolean asked;
        int fruitless;
        boolean installing;
        long nextMs;
        String waitsFor = "";
    }

    MigrationTarget(int nodeId, MultiRaft turn, DiskWatermarks room, ProposalTracker steps) {
        this.nodeId = nodeId;
        this.turn = turn;
        this.room = room;
        this.steps = steps;
    }

    /**
     * Returns a description of what the shard's migration is waiting for, or null if the shard is not being received.
     */
    String waitsFor(Step step) {
        Pulling pulling = pullings.get(step);
        return pulling == null ? null : pulling.waitsFor;
    }

    /**
     * Discards the state of finished migrations and of groups that this node no longer leads. Also resets the throttle
     * delays if the pause or throttle settings have changed.
     */
    void forget(ShardMap current) {
        pullings.keySet().removeIf(step -> step.number() != current.number() || !leads(step.groupId()));
        if (!steering.equals(current.steering())) {
            steering = current.steering();
            allowedAtMs.clear();
        }
    }

    void arrived(Step step) {
        pullings.remove(step);
    }

    private boolean leads(int groupId) {
        return turn.leaderId(groupId) == nodeId;
    }

    /**
     * Advances the migration of one incoming shard by requesting its next chunk, if that is possible now.
     *
     * @param activeBySource the number of shards being received from each source group in this pass; updated by this
     *     method
     * @return the pull request if it must be handled locally, because this node also hosts a replica of the source
     *     group; otherwise null
     */
    ControlMessage.Pull receive(
            int groupId, ShardState state, ShardMap current, Map<Integer, Integer> taken, ControlSender notes) {
        Step step = new Step(groupId, state.shardId(), current.number());
        boolean isNew = state.status() == ShardState.Status.GONE;
        if (!isNew && state.status() != ShardState.Status.RECEIVING) {
            pullings.computeIfAbsent(step, s -> new Pulling()).waitsFor = "the deletion of its old data";
            steps.wakeBy(steps.nowMs() + ProposalTracker.AGAIN_MS);
            return null;
        }
        int from = current.shardGroups()[state.shardId()];
        if (isNew
                && (steering.paused()
                        || taken.getOrDefault(from, 0) >= steps.pace().shardsAtATime())) {
            return null;
        }
        taken.merge(from, 1, Integer::sum);
        Pulling pulling = pullings.computeIfAbsent(step, s -> new Pulling());
        if (pulling.installing) {
            return null;
        }
        if (pulling.nextMs > steps.nowMs()) {
            steps.wakeBy(pulling.nextMs);
            return null;
        }
        if (from == ShardMap.NO_GROUP) {
            install(step, pulling, KvMachine.emptyChunk(state.shardId(), current.number()), from);
            return null;
        }
        String full = room.fullNode(current, groupId, KvMachine.isAmongChanges(state.cursor()), id -> true);
        if (full != null) {
            pulling.waitsFor = "the disk of " + full + ", which is nearly full";
            pulling.nextMs = steps.nowMs() + ANSWER_MS;
            steps.wakeBy(pulling.nextMs);
            return null;
        }
        long allowedMs = allowedAtMs.getOrDefault(groupId, 0L);
        if (allowedMs > steps.nowMs() && !KvMachine.isAmongChanges(state.cursor())) {
            pulling.waitsFor = "the throttle";
            steps.wakeBy(allowedMs);
            return null;
        }
        ShardMap.Group source = current.group(from);
        ControlMessage.Pull pull =
                new ControlMessage.Pull(state.shardId(), current.number(), from, groupId, nodeId, state.cursor());
        ask(pulling, source);
        if (pulling.source != nodeId) {
            notes.send(pulling.source, pull);
            return null;
        }
        return pull;
    }

    private void ask(Pulling pulling, ShardMap.Group source) {
        int known = turn.leaderId(source.groupId());
        if (pulling.source == 0) {
            pulling.source = known != 0 ? known : source.nodeIds().get(0);
        } else if (pulling.asked) {
            pulling.waitsFor = "an answer from " + source.name();
            pulling.silent = pulling.source;
            pulling.source = next(source.nodeIds(), pulling.source);
        } else if (pulling.fruitless > 0 && pulling.fruitless % FRUITLESS == 0) {
            pulling.source = next(source.nodeIds(), pulling.source);
        }
        pulling.asked = true;
        pulling.nextMs = steps.nowMs() + ANSWER_MS;
        steps.wakeBy(pulling.nextMs);
    }

    private static int next(List<Integer> nodeIds, int after) {
        return nodeIds.get((nodeIds.indexOf(after) + 1) % nodeIds.size());
    }

    /**
     * Handles the response to a pull request. The chunk is installed if it starts at the shard's cursor, and discarded
     * otherwise.
     */
    void take(ControlMessage.Piece piece, KvMachine machine, ShardMap current) {
        Step step = new Step(piece.toGroupId(), piece.shardId(), piece.number());
        Pulling pulling = pullings.get(step);
        if (pulling == null || pulling.installing || machine == null || !leads(step.groupId())) {
            return;
        }
        pulling.asked = false;
        ShardChunk chunk = piece.chunk();
        if (MigrationSource.isFruitless(chunk)) {
            fruitless(pulling, piece);
            return;
        }
        if (steering.paused() && !piece.frozen()) {
            // While migrations are paused, only frozen shards continue, because no group would serve them otherwise.
            pulling.nextMs = steps.nowMs() + ANSWER_MS;
            steps.wakeBy(pulling.nextMs);
            return;
        }
        if (Arrays.equals(machine.shard(step.shardId()).cursor(), chunk.before())) {
            pulling.fruitless = 0;
            owe(step.groupId(), chunk);
            install(step, pulling, chunk, current.shardGroups()[step.shardId()]);
        }
    }

    private void fruitless(Pulling pulling, ControlMessage.Piece piece) {
        pulling.fruitless++;
        boolean isElsewhere = piece.leaderId() != 0 && piece.leaderId() != pulling.source;
        if (isElsewhere && piece.leaderId() != pulling.silent && pulling.fruitless % FRUITLESS != 0) {
            pulling.source = piece.leaderId();
        }
        pulling.waitsFor = piece.chunk() == null ? "the source to begin" : "the source to freeze it";
        pulling.nextMs = steps.nowMs() + (steering.paused() ? ANSWER_MS : SOON_MS);
        steps.wakeBy(pulling.nextMs);
    }

    /**
     * Delays the group's next pull request according to the throttle. Only the initial rows are throttled; throttled
     * changes could accumulate faster than they are copied.
     */
    private void owe(int groupId, ShardChunk chunk) {
        boolean rows = chunk.changesLeft() == Integer.MAX_VALUE;
        if (rows && steering.bytesPerS() > 0) {
            long waitMs = chunk.rows().length * 1000L / steering.bytesPerS();
            allowedAtMs.merge(groupId, steps.nowMs() + waitMs, (before, first) -> Math.max(before + waitMs, first));
        }
    }

    private void install(Step step, Pulling pulling, ShardChunk chunk, int fromGroupId) {
        pulling.installing = true;
        pulling.waitsFor = "";
        turn.propose(step.groupId(), KvMachine.install(chunk, fromGroupId), new CompletionCallback() {
            @Override
            public void onSuccess(long index, Object reply) {
                pulling.installing = false;
                pulling.nextMs = steps.nowMs();
                steps.wakeBy(steps.nowMs());
            }

            @Override
            public void onFailure(Failure why) {
                pulling.installing = false;
                pulling.nextMs = steps.nowMs() + ProposalTracker.AGAIN_MS;
                steps.wakeBy(pulling.nextMs);
            }
        });
    }
}
