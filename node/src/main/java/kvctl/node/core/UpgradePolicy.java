package kvctl.node.core;

import kvctl.node.kv.KvMachine;
import kvctl.node.kv.command.UpgradeCommand;
import kvctl.protocol.Hello;

/**
 * Decides when a leader upgrades a shard to the rules of protocol version 6 with an {@link UpgradeCommand}. Older
 * releases cannot read an upgraded shard, so the upgrade waits until no node runs such a release. In a cluster that an
 * older release created, it also waits for the first transaction, so that the cluster can be downgraded until then.
 * Only the node's event loop thread uses this class.
 */
final class UpgradePolicy {
    private final ReplicaManager replicaManager;
    private final NodeStatusReporter reporter;

    UpgradePolicy(ReplicaManager replicaManager, NodeStatusReporter reporter) {
        this.replicaManager = replicaManager;
        this.reporter = reporter;
    }

    /**
     * Returns the command to propose: the given command, wrapped in an {@link UpgradeCommand} if its shard should now
     * switch to the rules of protocol version 6.
     */
    byte[] wrapIfUpgradeDue(int groupId, int shardId, byte[] command, boolean isTransaction) {
        boolean isDue = !replicaManager.machines().get(groupId).isUpgraded(shardId) && mayUpgrade(isTransaction);
        return isDue ? UpgradeCommand.wrap(command) : command;
    }

    private boolean mayUpgrade(boolean isTransaction) {
        if (replicaManager.machines().values().stream().anyMatch(KvMachine::hasUpgradedShard)) {
            // A node that has been down since this one started must not delay the upgrade of the remaining shards.
            return reporter.findOutdatedNode(Hello.SHARD_UPGRADE_VERSION, false) == null;
        }
        return (isTransaction || replicaManager.wasBootstrappedWith(Hello.SHARD_UPGRADE_VERSION))
                && reporter.allNodesSupport(Hello.SHARD_UPGRADE_VERSION);
    }
}
