package kvctl.node.migration;

import java.util.Set;
import java.util.function.Supplier;
import kvctl.node.control.ControlMessage;
import kvctl.node.control.ControlSender;
import kvctl.node.controller.Controller;
import kvctl.node.controller.DesiredMembership;
import kvctl.node.controller.Replicas;
import kvctl.node.migration.ProposalTracker.Step;
import kvctl.protocol.Hello;
import kvctl.protocol.ShardMap;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Members;
import kvctl.raft.MembershipRisk;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftStatus;

/**
 * Changes the Raft membership of the groups that this node leads, one step at a time ({@link Members#nextStepToward}),
 * until it matches the desired membership. The next step depends only on the desired membership and the group's own
 * log, so a new leader can take over at any time. The controller is notified when a change is complete
 * ({@link ControlMessage.Placed}), and only then are the removed replicas deleted.
 *
 * <p>This class is confined to the node's event loop. It does not read the system clock or use random numbers.
 */
public final class Membership {
    private static final long LOOK_MS = 50;

    private static final CompletionCallback NOBODY = new CompletionCallback() {
        @Override
        public void onSuccess(long index, Object reply) {}

        @Override
        public void onFailure(Failure why) {
            // Nothing to do: the group's leader, whichever node that is by then, checks the membership again.
        }
    };

    private final int nodeId;
    private final MultiRaft turn;
    private final Migrator.Hosted here;
    private final Supplier<ShardMap> map;
    private final Supplier<DesiredMembership> roster;
    private final ControlSender notes;
    private final ProposalTracker steps;
    private long nextMs;

    /**
     * Creates the membership reconciler of a node.
     *
     * @param localGroups the replicas on this node
     * @param map supplies the newest known shard map, without leader information
     */
    public Membership(
            MultiRaft turn,
            int nodeId,
            Migrator.Hosted here,
            Supplier<ShardMap> map,
            Supplier<DesiredMembership> roster,
            ControlSender notes) {
        this.nodeId = nodeId;
        this.turn = turn;
        this.here = here;
        this.map = map;
        this.roster = roster;
        this.notes = notes;
        this.steps = new ProposalTracker(turn, MigrationLimits.DEFAULT);
    }

    /** Returns the time at which {@link #tick} must be called next. */
    public long nextDeadlineMs() {
        return nextMs;
    }

    /**
     * Takes the next step of each pending membership change. Must be called after every event-loop iteration, and is
     * cheap if nothing is pending.
     */
    public void tick(long nowMs) {
        if (roster.get().replicas().isEmpty()) {
            nextMs = Long.MAX_VALUE;
            return;
        }
        if (nowMs < nextMs && nextMs != Long.MAX_VALUE) {
            return;
        }
        nextMs = Long.MAX_VALUE;
        steps.at(nowMs);
        steps.begin();
        roster.get().replicas().forEach((groupId, replicas) -> {
            if (!replicas.isDone() && turn.leaderId(groupId) == nodeId) {
                nextMs = nowMs + LOOK_MS;
                step(groupId, replicas, nowMs);
            }
        });
    }

    private void step(int groupId, Replicas replicas, long nowMs) {
        RaftStatus status = turn.status(groupId);
        Members now = status.members();
        if (now.isJoint() || status.membersIndex() > status.commitIndex()) {
            return;
        }
        Members next = now.nextStepToward(replicas.members());
        if (next.equals(now)) {
            tell(new ControlMessage.Placed(groupId, replicas.since(), nodeId));
            return;
        }
        Set<MembershipRisk> risks = turn.assessRisks(groupId, members -> next, nowMs);
        if (!risks.contains(MembershipRisk.NEW_VOTER_LAGGING) && !risks.contains(MembershipRisk.QUORUM_UNRESPONSIVE)) {
            turn.changeMembers(groupId, members -> next, NOBODY, nowMs);
        }
    }

    /**
     * Sends a message for the controller to all nodes. While the controller is being moved, it may still run on nodes
     * that the shard map no longer lists for it.
     */
    private void tell(ControlMessage news) {
        for (ShardMap.Node to : map.get().nodes()) {
            if (to.nodeId() != nodeId) {
                notes.send(to.nodeId(), news);
            } else if (news instanceof ControlMessage.Placed placed) {
                take(placed);
            } else {
                take((ControlMessage.Lost) news);
            }
        }
    }

    // --- Message handling on the controller's leader ---

    /**
     * Handles a membership message from another node, or a local report that this node has rejected a peer that lost
     * its disk.
     */
    public void receive(int from, ControlMessage note, long nowMs) {
        steps.at(nowMs);
        if (from == nodeId) {
            tell(note);
        } else if (note instanceof ControlMessage.Placed placed) {
            handOn(from, placed.tellerId(), placed);
            take(placed);
        } else if (note instanceof ControlMessage.Lost lost) {
            handOn(from, lost.tellerId(), lost);
            take(lost);
        }
    }

    /**
     * Forwards a message from its original sender to the controller's leader, which the sender may be unable to reach.
     */
    private void handOn(int from, int tellerId, ControlMessage note) {
        int leaderId = turn.leaderId(ShardMap.CONTROLLER);
        if (from == tellerId && leaderId != 0 && leaderId != nodeId && leaderId != from) {
            notes.send(leaderId, note);
        }
    }

    private void take(ControlMessage.Placed placed) {
        Replicas replicas =
                leadsController() ? here.controller().roster().replicas().get(placed.groupId()) : null;
        if (replicas != null && !replicas.isDone() && replicas.since() == placed.since()) {
            propose(placed.groupId(), placed.since(), Controller.placed(placed.groupId(), placed.since()));
        }
    }

    /**
     * Proposes to readmit a node that lost its disk. Replacing a lost replica is always safe: the new replica counts
     * only once the group's membership includes it, and by then it has everything that the group has committed (HAZARDS
     * D11). However, a second process that uses the identity of a running node must not be admitted.
     */
    private void take(ControlMessage.Lost lost) {
        if (!leadsController()
                || notes.reachesOther(lost.nodeId(), lost.incarnation())
                || notes.older(Hello.CHANGES_MEMBERS, true) != null) {
            return;
        }
        Long known = here.controller().roster().incarnations().get(lost.nodeId());
        boolean isNode = map.get().nodes().stream().anyMatch(node -> node.nodeId() == lost.nodeId());
        if (isNode && (known == null || known != lost.incarnation())) {
            propose(lost.nodeId(), lost.incarnation(), Controller.readmit(lost.nodeId(), lost.incarnation()));
        }
    }

    private boolean leadsController() {
        return here.controller() != null && turn.leaderId(ShardMap.CONTROLLER) == nodeId;
    }

    /**
     * Proposes a controller command, unless a proposal for the same group or node and the same change is still pending.
     */
    private void propose(int id, long what, byte[] command) {
        Step step = new Step(ShardMap.CONTROLLER, id, what);
        if (steps.isDue(step)) {
            steps.propose(step, command, () -> {});
        }
    }
}
