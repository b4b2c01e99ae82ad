package kvctl.node.core;

import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.command.ShardFormatUpgradeCommand;
import kvctl.protocol.Feature;

/**
 * Decides when a leader upgrades a shard to the rules of protocol version 6 with an {@link ShardFormatUpgradeCommand}. Older
 * releases cannot read an upgraded shard, so the upgrade waits until no node runs such a release. In a cluster that an
 * older release created, it also waits for the first transaction, so that the cluster can be downgraded until then.
 * Only the node's event loop thread uses this class.
 */
final class ShardFormatUpgradePolicy {
    private final ReplicaManager replicaManager;
    private final NodeStatusReporter reporter;

    ShardFormatUpgradePolicy(ReplicaManager replicaManager, NodeStatusReporter reporter) {
        this.replicaManager = replicaManager;
        this.reporter = reporter;
    }

    /**
     * Returns the command to propose: the given command, wrapped in a {@link ShardFormatUpgradeCommand} if its shard should
     * now be upgraded to the format of protocol version 6, which older releases cannot read.
     */
    byte[] wrapCommandIfUpgradeDue(int groupId, int shardId, byte[] command, boolean isTransaction) {
        boolean isDue = !replicaManager.stateMachinesByGroup().get(groupId).isShardFormatUpgraded(shardId)
                && mayUpgrade(isTransaction);
        return isDue ? ShardFormatUpgradeCommand.wrap(command) : command;
    }

    private boolean mayUpgrade(boolean isTransaction) {
        if (replicaManager.stateMachinesByGroup().values().stream()
                .anyMatch(KvStateMachine::hasHeldShardInUpgradedFormat)) {
            // Once one shard is upgraded, only a node known to be outdated blocks the rest. A node that has been down
            // since this node started must not delay them.
            return reporter.peers().canUse(Feature.SHARD_UPGRADE, true);
        }
        return (isTransaction || replicaManager.wasBootstrappedWithProtocolAtLeast(Feature.SHARD_UPGRADE.version()))
                && reporter.peers().canUse(Feature.SHARD_UPGRADE);
    }
}
