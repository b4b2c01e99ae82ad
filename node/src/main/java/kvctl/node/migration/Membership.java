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
 * Brings the members of the groups that this node leads to where the roster wants them, one step at a time ({@link
 * Members#stepTowards}). What is to be done follows from the roster and from the group's own log alone, so any other leader
 * can go on at any time. The controller is told when it is done ({@link ControlMessage.Placed}): only then replicas that are no
 * members any more are deleted.
 *
 * <p>One thread uses it: the node's loop. No clocks, no dice.
 */
public final class Membership {
    private static final long LOOK_MS = 50;

    private static final CompletionCallback NOBODY = new CompletionCallback() {
        @Override
        public void done(long index, Object reply) {}

        @Override
        public void failed(Failure why) {
            // Whoever leads then looks at the members anew.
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
     * @param here replicas of this node
     * @param map the newest known, without leaders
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

    /** When to call {@link #tick} next. */
    public long nextDeadlineMs() {
        return nextMs;
    }

    /** Does what is to be done; to be called after every turn, cheap if there is nothing. */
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
        Members next = now.stepTowards(replicas.members());
        if (next.equals(now)) {
            tell(new ControlMessage.Placed(groupId, replicas.since(), nodeId));
            return;
        }
        Set<MembershipRisk> risks = turn.risks(groupId, members -> next, nowMs);
        if (!risks.contains(MembershipRisk.BEHIND) && !risks.contains(MembershipRisk.SILENT)) {
            turn.change(groupId, members -> next, NOBODY, nowMs);
        }
    }

    /** Tells all nodes: while the controller goes to other nodes, it is still where the map has it no more. */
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

    // --- at the controller's leader ---

    /** Takes what another node says of members, or what this node's own door says of one that it has refused. */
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

    /** Who tells it may not reach the leader. */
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
     * Another replica in the place of a lost one is always safe: it counts when the group's members name it, and by then it
     * holds all that the group has committed (HAZARDS D11). But a second process under the name of a node that runs has to
     * stay out.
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

    /** Once for each group or node and what is said of it. */
    private void propose(int id, long what, byte[] command) {
        Step step = new Step(ShardMap.CONTROLLER, id, what);
        if (steps.isDue(step)) {
            steps.propose(step, command, () -> {});
        }
    }
}
