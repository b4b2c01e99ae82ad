package kvctl.node.migration;

import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Supplier;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlSender;
import kvctl.node.kv.KvMachine;
import kvctl.node.kv.ShardClocks;
import kvctl.node.kv.ShardState;
import kvctl.node.kv.command.ShardChunk;
import kvctl.node.migration.ProposalTracker.Step;
import kvctl.protocol.ShardMap;
import kvctl.raft.MultiRaft;

/**
 * The source side of shard migration. Any replica responds to pull requests from its applied state. If this node leads
 * the source group, it also starts the copy, freezes the shard when few changes remain, and deletes the shard once the
 * target group serves it.
 */
final class MigrationSource {
    private final int nodeId;
    private final MultiRaft turn;
    private final SortedMap<Integer, KvMachine> machines;
    private final Supplier<ShardMap> map;
    private final ControlSender notes;
    private final ProposalTracker steps;
    private final Map<Step, Progress> progress = new TreeMap<>();

    /** Tracks, on the source group's leader, how quickly a shard's backlog of uncopied changes shrinks. */
    private static final class Progress {
        int pieces;
        int leftBefore = Integer.MAX_VALUE;
        int rounds;

        /**
         * Counts a chunk, and returns true if the backlog has not halved during the last window of chunks and is small
         * enough to freeze the shard anyway. The size limit keeps doubling while the backlog does not shrink, so every
         * migration eventually finishes.
         */
        boolean isHopeless(int changesLeft, MigrationLimits pace) {
            if (++pieces < pace.hopelessPieces()) {
                return false;
            }
            rounds += changesLeft >= leftBefore ? 1 : 0;
            long bound = (long) pace.hopelessChanges() << Math.min(rounds, 20);
            boolean hopeless = changesLeft >= leftBefore / 2 && changesLeft <= bound;
            pieces = 0;
            leftBefore = changesLeft;
            return hopeless;
        }
    }

    MigrationSource(
            int nodeId,
            MultiRaft turn,
            SortedMap<Integer, KvMachine> machines,
            Supplier<ShardMap> map,
            ControlSender notes,
            ProposalTracker steps) {
        this.nodeId = nodeId;
        this.turn = turn;
        this.machines = machines;
        this.map = map;
        this.notes = notes;
        this.steps = steps;
    }

    private boolean leads(int groupId) {
        return turn.leaderId(groupId) == nodeId;
    }

    /**
     * Responds to a pull request with the next chunk of a shard.
     *
     * @param from the node that sent the request: either the requester, or a member of the source group that forwarded
     *     it to its leader
     * @return the response if the requester is this node, or null if the response was sent over the network
     */
    ControlMessage.Piece take(int from, ControlMessage.Pull pull) {
        KvMachine machine = machines.get(pull.fromGroupId());
        ShardChunk chunk = null;
        boolean frozen = false;
        int leaderId = turn.leaderId(pull.fromGroupId());
        if (machine != null) {
            ShardState state = machine.shard(pull.shardId());
            frozen = state.status() == ShardState.Status.FROZEN && state.number() == pull.number();
            chunk = machine.chunk(
                    pull.shardId(), pull.number(), pull.cursor(), steps.pace().pieceBytes());
            if (leaderId == nodeId) {
                drive(pull, state, chunk);
            } else if (leaderId != 0 && leaderId != from && from == pull.askerId() && !frozen) {
                tellLeader(leaderId, pull, chunk);
            }
        }
        ControlMessage.Piece piece =
                new ControlMessage.Piece(pull.shardId(), pull.number(), pull.toGroupId(), leaderId, frozen, chunk);
        if (pull.askerId() == nodeId) {
            return piece;
        }
        notes.send(pull.askerId(), piece);
        return null;
    }

    /**
     * Forwards a pull request to the source group's leader if the leader may have to act on it. Only the leader can
     * start the copy and freeze the shard, and the requester may be unable to reach it.
     */
    private void tellLeader(int leaderId, ControlMessage.Pull pull, ShardChunk chunk) {
        if (isFruitless(chunk) || KvMachine.isAmongChanges(pull.cursor())) {
            notes.send(leaderId, pull);
        }
    }

    /** Returns whether a chunk is missing, or neither advances the cursor nor completes the shard. */
    static boolean isFruitless(ShardChunk chunk) {
        return chunk == null || !chunk.last() && java.util.Arrays.equals(chunk.before(), chunk.after());
    }

    /**
     * Proposes the COPY or FREEZE command if one is due. Neither is proposed while migrations are paused, because that
     * could leave a shard that no group serves.
     */
    private void drive(ControlMessage.Pull pull, ShardState state, ShardChunk chunk) {
        Step step = new Step(pull.fromGroupId(), pull.shardId(), pull.number());
        if (map.get().steering().paused()) {
            return;
        }
        if (state.status() == ShardState.Status.SERVING && state.number() < pull.number()) {
            if (steps.isDue(step)) {
                steps.propose(
                        step, KvMachine.copy(pull.shardId(), pull.number(), pull.toGroupId()), () -> answerAgain(pull));
            }
        } else if (state.status() == ShardState.Status.COPYING && isTimeToFreeze(step, pull, chunk)) {
            if (steps.isDue(step)) {
                stamp(step);
                steps.propose(step, KvMachine.freeze(pull.shardId(), pull.number()), () -> answerAgain(pull));
            }
        }
    }

    /**
     * Proposes a clock tick before the shard is frozen. A shard migrates with its last timestamp, so without the tick
     * its TTLs would be extended by the time since that timestamp.
     */
    private void stamp(Step step) {
        ShardClocks clocks = machines.get(step.groupId()).clocks();
        if (clocks.isTimed(step.shardId()) && turn.isLeaderReady(step.groupId())) {
            steps.propose(step, clocks.tick(step.shardId(), 1), () -> {});
        }
    }

    /**
     * Returns whether the shard should be frozen now. All initial rows must have arrived first: a cursor in the
     * catch-up phase proves that the target group has committed them, so it is also able to commit the rest.
     */
    private boolean isTimeToFreeze(Step step, ControlMessage.Pull pull, ShardChunk chunk) {
        if (chunk == null || !KvMachine.isAmongChanges(pull.cursor())) {
            return false;
        }
        boolean hopeless =
                progress.computeIfAbsent(step, s -> new Progress()).isHopeless(chunk.changesLeft(), steps.pace());
        return chunk.changesLeft() <= steps.pace().freezeAtChanges() || hopeless;
    }

    /**
     * Responds to a pull request again after a migration step was applied, so that the requester does not have to wait
     * for its next retry.
     */
    private void answerAgain(ControlMessage.Pull pull) {
        if (pull.askerId() != nodeId) {
            take(pull.askerId(), pull);
        }
    }

    /**
     * Proposes to delete each frozen shard that another group serves, according to a shard map that is at least as new
     * as the configuration for which the shard was frozen (HAZARDS G9).
     */
    void drop(int groupId, KvMachine machine, ShardMap current) {
        for (ShardState state : machine.shards()) {
            boolean gone = state.status() == ShardState.Status.FROZEN
                    && current.number() >= state.number()
                    && current.shardGroups()[state.shardId()] != groupId;
            Step step = new Step(groupId, state.shardId(), state.number());
            if (gone && steps.isDue(step)) {
                steps.propose(step, KvMachine.drop(state.shardId(), state.number()), () -> {});
            }
        }
    }

    /** Discards the progress records of finished migrations and of groups that this node no longer leads. */
    void forget(ShardMap current) {
        progress.keySet().removeIf(step -> step.number() != current.number() || !leads(step.groupId()));
    }
}
