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

/**
 * Continuously requests random membership changes from every node that considers itself leader, and wipes disks,
 * including those of current members. It always leaves a majority with intact disks. At the end of the run it makes
 * every node a voter again.
 */
final class MembershipFuzzer {
    private static final int GROUP = SimCluster.GROUP;
    private static final int CHANGE_MS = 150;
    private static final int LOSS_MS = 700;
    private static final int CUT_MS = 1_500;
    private static final int HALF_US = 10_000;
    private static final int DOWN_US = 200_000;
    private static final int WIPE_MS = 1_500;
    private static final int LOOK_MS = 20;

    private final SimCluster cluster;
    private final RandomGenerator random;

    MembershipFuzzer(SimCluster cluster) {
        this.cluster = cluster;
        this.random = cluster.simulation().random("members");
    }

    void begin(Chaos chaos) {
        chaos.every(random, CHANGE_MS, this::change);
        chaos.every(random, LOSS_MS, this::changeWithoutLeader);
        chaos.every(random, WIPE_MS, this::wipe);
    }

    // --- disk wipes ---

    private Fault wipe() {
        int nodeId = someNode();
        String text = "disk of S" + nodeId + " is wiped";
        return new Fault(Fault.Kind.ROLLBACK, text, List.of(Chaos.down(nodeId, on -> wipe(nodeId))));
    }

    private boolean wipe(int nodeId) {
        SimDisk disk = cluster.node(nodeId).disk();
        if (!cluster.node(nodeId).up()
                || disk.replica() + 1 == MemberChecks.REPLICAS
                || !cluster.survivesWithout(nodeId)) {
            return false;
        }
        cluster.crash(nodeId, SimDisk.Comeback.WIPED);
        return true;
    }

    // --- membership changes ---

    private int someNode() {
        return 1 + random.nextInt(cluster.nodeIds().size());
    }

    /**
     * Creates an action that asks every leader to change the membership of one or two random nodes. Sometimes the
     * request is sent twice in a row.
     */
    private Fault change() {
        int first = someNode();
        int second = random.nextBoolean() ? someNode() : first;
        int times = 1 + random.nextInt(2);
        String text = "members: " + (first == second ? "S" + first : "S" + first + ", S" + second) + " in or out";
        return Fault.endless(Fault.Kind.ASKED, text, on -> {
            for (SimNode node : cluster.nodes()) {
                for (int i = 0; i < times && node.up(); i++) {
                    ask(
                            node,
                            members ->
                                    first == second ? turned(members, first) : turned(turned(members, first), second));
                }
            }
            return Fault.NO_END;
        });
    }

    /**
     * Creates a fault that interrupts a membership change. The leader is either isolated right after it starts the
     * change, or killed at about the time the joint configuration commits.
     */
    private Fault changeWithoutLeader() {
        int leader = cluster.leader();
        if (leader == 0) {
            return null;
        }
        Fault.Part change = change().parts().get(0);
        if (random.nextBoolean()) {
            Fault.Deed cut = on -> {
                cluster.isolate(leader);
                return () -> on.network().healAll();
            };
            Fault.Part cutOff = new Fault.Part(cut, Fault.about(CUT_MS));
            return new Fault(Fault.Kind.ISOLATE, "isolate S" + leader + " in a change", List.of(change, cutOff));
        }
        Fault.Deed kill = on -> {
            cluster.simulation().after(random.nextInt(HALF_US), () -> restart(leader));
            return Fault.NO_END;
        };
        Fault.Part killed = new Fault.Part(kill, dice -> 0);
        return new Fault(Fault.Kind.KILL, "kill S" + leader + " in a change", List.of(change, killed));
    }

    private void restart(int nodeId) {
        if (cluster.node(nodeId).up()) {
            cluster.crash(nodeId);
            cluster.simulation().after(DOWN_US, () -> {
                if (!cluster.node(nodeId).up()) {
                    cluster.start(nodeId);
                }
            });
        }
    }

    /**
     * Advances a node to its next membership state: a non-member becomes a learner, a learner becomes a voter, and a
     * voter is removed.
     */
    private Members turned(Members members, int nodeId) {
        if (!members.nodeIds().contains(nodeId)) {
            return members.adding(nodeId, cluster.node(nodeId).disk().replica());
        }
        boolean learns = members.learners().stream().anyMatch(member -> member.nodeId() == nodeId);
        return learns ? members.promoting(nodeId) : members.removing(nodeId);
    }

    private void ask(SimNode node, UnaryOperator<Members> change) {
        node.execute(turn -> {
            if (node.status(GROUP).role() == RaftStatus.Role.LEADER) {
                change(turn, change, node);
            }
        });
    }

    private void change(MultiRaft turn, UnaryOperator<Members> change, SimNode node) {
        try {
            turn.change(
                    GROUP,
                    members -> {
                        Members next = change.apply(members);
                        if (2
                                        * next.voters().stream()
                                                .filter(cluster::remembers)
                                                .count()
                                <= next.voters().size()) {
                            throw new IllegalArgumentException("too few of " + next + " remember anything");
                        }
                        return next;
                    },
                    new Decided(node),
                    node.nowMs());
        } catch (IllegalArgumentException e) {
            cluster.simulation().trace().comment(cluster.simulation().nowUs(), () -> "no change: " + e.getMessage());
        }
    }

    /** Checks that the index reported for a completed membership change holds a membership entry. */
    private record Decided(SimNode node) implements CompletionCallback {
        @Override
        public void done(long index, Object reply) {
            InvariantChecker.require(
                    node.disk().current(GROUP).entry(index).kind() == Entry.Kind.MEMBERS,
                    Property.ANSWER_IS_TRUE,
                    "a change of members is said to be decided at %d",
                    index);
        }

        @Override
        public void failed(Failure why) {}
    }

    // --- final repair ---

    /** Makes every node a voter with its current replica id, and fails if that takes longer than {@code limitMs}. */
    void repair(long limitMs) {
        cluster.simulation().repeat(random, LOOK_MS, this::isWhole, () -> {
            for (SimNode node : cluster.nodes()) {
                ask(node, members -> repaired(members, node));
            }
        });
        InvariantChecker.require(
                cluster.until(this::isWhole, limitMs),
                Property.CONVERGENCE,
                "not all nodes are members within %d ms: %s",
                limitMs,
                cluster);
    }

    private boolean isWhole() {
        int leader = cluster.leader();
        if (leader == 0) {
            return false;
        }
        RaftStatus status = cluster.node(leader).status(GROUP);
        return status.membersIndex() <= status.commitIndex() && status.members().equals(all());
    }

    private Members all() {
        List<Member> voters = new ArrayList<>();
        cluster.nodes()
                .forEach(
                        node -> voters.add(new Member(node.nodeId(), node.disk().replica())));
        return new Members(voters, List.of(), List.of());
    }

    /**
     * Returns the next membership on the way to making all nodes voters. Throws {@link IllegalArgumentException} unless
     * the new voters have caught up and a majority of them is responsive.
     */
    private Members repaired(Members members, SimNode leader) {
        Members next = members.stepTowards(all().voters());
        Set<MembershipRisk> risks = leader.risks(GROUP, next);
        if (next.equals(members) || risks.contains(MembershipRisk.BEHIND) || risks.contains(MembershipRisk.SILENT)) {
            throw new IllegalArgumentException("nobody has caught up yet");
        }
        return next;
    }
}
