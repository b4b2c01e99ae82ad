package kvctl.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import kvctl.raft.CompletionCallback;
import kvctl.raft.Entry;
import kvctl.raft.Members;
import kvctl.raft.Members.Member;
import kvctl.raft.MembershipRisk;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftStatus;
import org.jspecify.annotations.Nullable;

/**
 * Continuously requests random membership changes from every node that considers itself leader, and wipes disks,
 * including those of current members. It always leaves a majority with intact disks. At the end of the run it makes
 * every node a voter again.
 */
final class MembershipFuzzer {
    private static final int GROUP = SimCluster.GROUP;
    private static final int CHANGE_INTERVAL_MS = 150;
    private static final int LEADER_LOSS_INTERVAL_MS = 700;
    private static final int MEAN_ISOLATION_MS = 1_500;
    private static final int MAX_KILL_DELAY_US = 10_000;
    private static final int DOWNTIME_US = 200_000;
    private static final int WIPE_INTERVAL_MS = 1_500;
    private static final int REPAIR_INTERVAL_MS = 20;

    private final SimCluster cluster;
    private final RandomGenerator random;

    /** The leader that was last isolated during a membership change, or 0 if there is none. */
    private int lastIsolatedLeader;

    private long isolationTerm;

    MembershipFuzzer(SimCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().newRandom("members");
    }

    /**
     * Starts the changes and faults. Random changes tend to leave too few voters to replace an isolated leader. A
     * quarter of the seeds therefore keep the group large instead, and return the leadership to a leader that was
     * isolated during a change, before another change replaces the one that it has lost (HAZARDS M8).
     */
    void start(ChaosInjector injector) {
        boolean returnsLeadership = cluster.simulation().newRandom("returns").nextInt(4) == 0;
        injector.injectPeriodically(
                random,
                CHANGE_INTERVAL_MS,
                returnsLeadership ? this::createTransferOrChangeAction : this::createMembershipChangeAction);
        injector.injectPeriodically(random, LEADER_LOSS_INTERVAL_MS, this::createInterruptedChangeFault);
        injector.injectPeriodically(random, WIPE_INTERVAL_MS, this::createDiskWipeFault);
    }

    // --- disk wipes ---

    private Fault createDiskWipeFault() {
        int nodeId = randomNodeId();
        String text = "disk of S" + nodeId + " is wiped";
        return new Fault(
                Fault.Kind.ROLLBACK,
                text,
                List.of(ChaosInjector.createStopAndRestartStep(nodeId, on -> tryWipeDisk(nodeId))));
    }

    private boolean tryWipeDisk(int nodeId) {
        SimDisk disk = cluster.node(nodeId).disk();
        if (!cluster.node(nodeId).isUp()
                || disk.replicaId() + 1 == MembershipChecker.MAX_REPLICAS_PER_NODE
                || !cluster.canSurviveDataLossOn(nodeId)) {
            return false;
        }
        cluster.crash(nodeId, SimDisk.CrashOutcome.WIPED);
        return true;
    }

    // --- membership changes ---

    private int randomNodeId() {
        return 1 + random.nextInt(cluster.nodeIds().size());
    }

    /**
     * Creates an action that asks every leader to change the membership of one or two random nodes. Sometimes the
     * request is sent twice in a row.
     */
    private Fault createMembershipChangeAction() {
        int first = randomNodeId();
        int second = random.nextBoolean() ? randomNodeId() : first;
        int times = 1 + random.nextInt(2);
        String text = "members: add or remove " + (first == second ? "S" + first : "S" + first + ", S" + second);
        return Fault.createWithoutRepair(Fault.Kind.ASKED, text, on -> {
            for (SimNode node : cluster.nodes()) {
                for (int i = 0; i < times && node.isUp(); i++) {
                    requestChangeIfLeader(
                            node,
                            members -> first == second
                                    ? promoteOrRemoveNode(members, first)
                                    : promoteOrRemoveNode(promoteOrRemoveNode(members, first), second));
                }
            }
            return Fault.NO_REPAIR;
        });
    }

    /**
     * Creates a fault that interrupts a membership change. The leader is either isolated right after it starts the
     * change, or killed at about the time the joint configuration commits.
     */
    private @Nullable Fault createInterruptedChangeFault() {
        int leader = cluster.leader();
        if (leader == 0) {
            return null;
        }
        Fault.TimedAction change = createMembershipChangeAction().steps().get(0);
        if (random.nextBoolean()) {
            Fault.FaultAction cut = on -> {
                cluster.isolate(leader);
                lastIsolatedLeader = leader;
                isolationTerm = cluster.node(leader).status(GROUP).currentTerm();
                return () -> on.network().healAll();
            };
            Fault.TimedAction isolateStep =
                    new Fault.TimedAction(cut, Fault.randomDurationGenerator(MEAN_ISOLATION_MS));
            return new Fault(
                    Fault.Kind.ISOLATE,
                    "isolate S" + leader + " during a membership change",
                    List.of(change, isolateStep));
        }
        Fault.FaultAction kill = on -> {
            cluster.simulation().schedule(random.nextInt(MAX_KILL_DELAY_US), () -> crashAndRestart(leader));
            return Fault.NO_REPAIR;
        };
        Fault.TimedAction killStep = new Fault.TimedAction(kill, rng -> 0);
        return new Fault(Fault.Kind.KILL, "kill S" + leader + " during a membership change", List.of(change, killStep));
    }

    /** Creates an action that reinstates the last isolated leader or, once that node leads again, adds voters. */
    private Fault createTransferOrChangeAction() {
        int leader = cluster.leader();
        int to = lastIsolatedLeader;
        if (to == leader && leader != 0 && cluster.node(to).status(GROUP).currentTerm() > isolationTerm) {
            lastIsolatedLeader = 0;
        }
        if (leader == 0 || lastIsolatedLeader == 0) {
            return Fault.createWithoutRepair(Fault.Kind.ASKED, "members: make all nodes voters", on -> {
                requestStepTowardAllVoters();
                return Fault.NO_REPAIR;
            });
        }
        return Fault.createWithoutRepair(Fault.Kind.ASKED, "transfer leadership from S" + leader + " to S" + to, on -> {
            cluster.transferLeadership(leader, to);
            return Fault.NO_REPAIR;
        });
    }

    private void crashAndRestart(int nodeId) {
        if (cluster.node(nodeId).isUp()) {
            cluster.crash(nodeId);
            cluster.simulation().schedule(DOWNTIME_US, () -> {
                if (!cluster.node(nodeId).isUp()) {
                    cluster.start(nodeId);
                }
            });
        }
    }

    /**
     * Advances a node to its next membership state: a non-member becomes a learner, a learner becomes a voter, and a
     * voter is removed.
     */
    private Members promoteOrRemoveNode(Members members, int nodeId) {
        if (!members.nodeIds().contains(nodeId)) {
            return members.withLearner(nodeId, cluster.node(nodeId).disk().replicaId());
        }
        boolean isLearner = members.learners().stream().anyMatch(member -> member.nodeId() == nodeId);
        return isLearner ? members.withLearnerPromoted(nodeId) : members.withoutMember(nodeId);
    }

    private void requestChangeIfLeader(SimNode node, UnaryOperator<Members> change) {
        node.submitClientRequest(multiRaft -> {
            if (node.status(GROUP).role() == RaftStatus.Role.LEADER) {
                proposeChange(multiRaft, change, node);
            }
        });
    }

    private void proposeChange(MultiRaft multiRaft, UnaryOperator<Members> change, SimNode node) {
        try {
            multiRaft.changeMembers(
                    GROUP,
                    members -> {
                        Members next = change.apply(members);
                        if (2
                                        * next.voters().stream()
                                                .filter(cluster::isReplicaIntact)
                                                .count()
                                <= next.voters().size()) {
                            throw new IllegalArgumentException("too few of " + next + " still have their data");
                        }
                        return next;
                    },
                    new MembershipChangeCallback(node),
                    node.nowMs());
        } catch (IllegalArgumentException e) {
            cluster.simulation()
                    .trace()
                    .addComment(cluster.simulation().nowUs(), () -> "membership change skipped: " + e.getMessage());
        }
    }

    /** Checks that the index reported for a completed membership change holds a membership entry. */
    private record MembershipChangeCallback(SimNode node) implements CompletionCallback {
        @Override
        public void onSuccess(long index, @Nullable Object reply) {
            InvariantChecker.require(
                    node.disk().currentState(GROUP).entry(index).kind() == Entry.EntryKind.MEMBERS,
                    RaftProperty.ANSWER_IS_TRUE,
                    "a membership change was reported as committed at index %d, which is not a membership" + " entry",
                    index);
        }

        @Override
        public void onFailure(Failure reason) {}
    }

    // --- making all nodes voters at the end of the run ---

    /** Makes every node a voter with its current replica id, and fails if that takes longer than {@code limitMs}. */
    void makeAllNodesVoters(long limitMs) {
        cluster.simulation()
                .scheduleAtRandomIntervals(
                        random, REPAIR_INTERVAL_MS, this::areAllNodesVoters, this::requestStepTowardAllVoters);
        InvariantChecker.require(
                cluster.runUntil(this::areAllNodesVoters, limitMs),
                RaftProperty.CONVERGENCE,
                "not all nodes became voters within %d ms: %s",
                limitMs,
                cluster);
    }

    private void requestStepTowardAllVoters() {
        for (SimNode node : cluster.nodes()) {
            requestChangeIfLeader(node, members -> nextMembershipTowardAllVoters(members, node));
        }
    }

    private boolean areAllNodesVoters() {
        int leader = cluster.leader();
        if (leader == 0) {
            return false;
        }
        RaftStatus status = cluster.node(leader).status(GROUP);
        return status.membersIndex() <= status.commitIndex() && status.members().equals(createAllVotersMembership());
    }

    private Members createAllVotersMembership() {
        List<Member> voters = new ArrayList<>();
        cluster.nodes()
                .forEach(
                        node -> voters.add(new Member(node.nodeId(), node.disk().replicaId())));
        return new Members(voters, List.of(), List.of());
    }

    /**
     * Returns the next membership on the way to making all nodes voters. Throws {@link IllegalArgumentException} unless
     * the new voters have caught up and a majority of them is responsive.
     */
    private Members nextMembershipTowardAllVoters(Members members, SimNode leader) {
        Members next = members.nextStepToward(createAllVotersMembership().voters());
        Set<MembershipRisk> risks = leader.assessMembershipRisks(GROUP, next);
        if (next.equals(members)
                || risks.contains(MembershipRisk.NEW_VOTER_LAGGING)
                || risks.contains(MembershipRisk.QUORUM_UNRESPONSIVE)) {
            throw new IllegalArgumentException("no node has caught up yet");
        }
        return next;
    }
}
