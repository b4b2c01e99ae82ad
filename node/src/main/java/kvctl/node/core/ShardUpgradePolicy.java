package kvctl.node.core;

import kvctl.node.kv.KvStateMachine;
import kvctl.node.kv.command.ShardUpgradeCommand;
import kvctl.protocol.Hello;

/**
 * Decides when a leader upgrades a shard to the rules of protocol version 6 with an {@link ShardUpgradeCommand}. Older
 * releases cannot read an upgraded shard, so the upgrade waits until no node runs such a release. In a cluster that an
 * older release created, it also waits for the first transaction, so that the cluster can be downgraded until then.
 * Only the node's event loop thread uses this class.
 */
final class ShardUpgradePolicy {
    private final ReplicaManager replicaManager;
    private final NodeStatusReporter reporter;

    ShardUpgradePolicy(ReplicaManager replicaManager, NodeStatusReporter reporter) {
        this.replicaManager = replicaManager;
        this.reporter = reporter;
    }

    /**
     * Returns the command to propose: the given command, wrapped in an {@link ShardUpgradeCommand} if its shard should now
     * switch to the rules of protocol version 6.
     */
    byte[] wrapCommandIfUpgradeDue(int groupId, int shardId, byte[] command, boolean isTransaction) {
        boolean isDue = !replicaManager.stateMachinesByGroup().get(groupId).isShardFormatUpgraded(shardId)
                && mayUpgrade(isTransaction);
        return isDue ? ShardUpgradeCommand.wrap(command) : command;
    }

    private boolean mayUpgrade(boolean isTransaction) {
        if (replicaManager.stateMachinesByGroup().values().stream().anyMatch(KvStateMachine::hasHeldUpgradedShard)) {
            // A node that has been down since this one started must not delay the upgrade of the remaining shards.
            return reporter.findOutdatedNode(Hello.SHARD_UPGRADE_VERSION, false) == null;
        }
        return (isTransaction || replicaManager.wasBootstrappedWithVersion(Hello.SHARD_UPGRADE_VERSION))
                && reporter.allNodesSupport(Hello.SHARD_UPGRADE_VERSION);
    }
}
