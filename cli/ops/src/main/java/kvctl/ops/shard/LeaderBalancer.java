package kvctl.ops.shard;

import java.util.List;
import kvctl.client.KvException;
import kvctl.cluster.view.ClusterState;
import kvctl.node.placement.LeaderPlanner;
import kvctl.node.placement.LeaderPlanner.Leadership;
import kvctl.node.placement.LeaderPlanner.Transfer;
import kvctl.ops.ClusterConnection;
import kvctl.ops.OperationContext;
import kvctl.ops.diagnosis.DiagnosisText;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.protocol.ShardMap;

/** Spreads the leaders of the data groups evenly over the nodes for {@code rebalance}, without pinning them. */
final class LeaderBalancer {
    /** A transfer can fail, and the controller may move leaders at the same time, so the plan is computed again. */
    private static final int MAX_ROUNDS = 3;

    private static final long TRANSFER_TIMEOUT_MS = 3_000;
    private static final long POLL_INTERVAL_MS = 50;

    private final OperationContext context;
    private ClusterState view;

    LeaderBalancer(OperationContext context) {
        this.context = context;
        this.view = context.connection().fetchClusterStateWithFullTimeout();
    }

    boolean isBalanced() {
        return plan().isEmpty();
    }

    void reportPlan() {
        plan().forEach(transfer -> report(transfer, " would lead instead of "));
    }

    void balance() {
        for (int round = 0; round < MAX_ROUNDS; round++) {
            // A group whose leader's replica has just moved may still be electing a new one.
            view = context.cancellation()
                    .pollUntil(
                            context.deadlineIn(TRANSFER_TIMEOUT_MS),
                            POLL_INTERVAL_MS,
                            context.connection()::fetchClusterStateWithFullTimeout,
                            now -> now.map().dataGroups().stream()
                                    .allMatch(group -> now.leaderId(group.groupId()) != 0));
            if (isBalanced()) {
                return;
            }
            plan().forEach(this::transfer);
        }
        if (!isBalanced()) {
            context.listener().note("Some leaders could not move yet; they spread by themselves later.");
        }
    }

    /** Names the groups whose pinned leaders prevent a more even distribution. */
    void reportPinnedLeaders() {
        List<Transfer> planned = plan();
        List<Leadership> unpinned = ledGroups().stream()
                .map(group -> new Leadership(
                        group.groupId(),
                        planned.stream()
                                .filter(transfer -> transfer.groupId() == group.groupId())
                                .map(Transfer::toNodeId)
                                .findFirst()
                                .orElse(view.leaderId(group.groupId())),
                        findCandidates(group)))
                .toList();
        if (!LeaderPlanner.plan(unpinned).isEmpty()) {
            List<String> names = ledGroups().stream()
                    .filter(this::isPinned)
                    .map(ShardMap.Group::name)
                    .toList();
            context.listener()
                    .note("The leaders remain uneven, because 'transfer' chose those of "
                            + DiagnosisText.list(names, "and") + ".");
        }
    }

    private void transfer(Transfer transfer) {
        ClusterConnection connection = context.connection();
        int groupId = transfer.groupId();
        if (view.leaderId(groupId) != transfer.fromNodeId()) {
            return;
        }
        try {
            connection.sendAndAwait(client -> client.admin().transferLeadershipAsync(groupId, transfer.toNodeId()));
        } catch (KvException e) {
            if (!ClusterConnection.isRetryable(e)) {
                throw e;
            }
        }
        view = context.cancellation()
                .pollUntil(
                        context.deadlineIn(TRANSFER_TIMEOUT_MS),
                        POLL_INTERVAL_MS,
                        () -> connection.fetchClusterState(view.map()),
                        now -> now.leaderId(groupId) == transfer.toNodeId());
        if (view.leaderId(groupId) == transfer.toNodeId()) {
            report(transfer, " now leads instead of ");
        }
    }

    private void report(Transfer transfer, String verb) {
        ShardMap map = view.map();
        context.listener()
                .note(map.group(transfer.groupId()).name() + ": " + map.nodeName(transfer.toNodeId()) + verb
                        + map.nodeName(transfer.fromNodeId()));
    }

    private List<Transfer> plan() {
        return LeaderPlanner.plan(ledGroups().stream()
                .map(group -> new Leadership(
                        group.groupId(),
                        view.leaderId(group.groupId()),
                        isPinned(group) ? List.of() : findCandidates(group)))
                .toList());
    }

    private List<ShardMap.Group> ledGroups() {
        return view.map().dataGroups().stream()
                .filter(group -> view.leaderId(group.groupId()) != 0)
                .toList();
    }

    private boolean isPinned(ShardMap.Group group) {
        return view.leader(group.groupId()).status().pinnedGroupIds().contains(group.groupId());
    }

    private List<Integer> findCandidates(ShardMap.Group group) {
        NodeStatus.Replica leader = view.leader(group.groupId()).replica(group.groupId());
        return group.nodeIds().stream()
                .filter(id -> view.node(id) != null && canLead(view.node(id), leader))
                .toList();
    }

    private static boolean canLead(ClusterState.Node node, NodeStatus.Replica leader) {
        int nodeId = node.info().nodeId();
        NodeStatus.Replica replica = node.replica(leader.groupId());
        if (replica == null || node.status().store().isFull() || node.status().isSlow()) {
            return false;
        }
        return nodeId == leader.leaderId()
                || replica.is(Role.FOLLOWER)
                        && leader.peers().stream()
                                .anyMatch(peer -> peer.nodeId() == nodeId
                                        && peer.alive()
                                        && LeaderPlanner.isNearlyUpToDate(
                                                peer.matchIndex(), leader.firstLogIndex(), leader.lastLogIndex()));
    }
}
