package kvctl.node.core;

import kvctl.node.kv.KvMachine;
import kvctl.node.kv.command.UpgradeCommand;
import kvctl.protocol.Hello;

/**
 * Decides when a leader upgrades a shard with an {@link UpgradeCommand}. Older releases cannot read an upgraded shard. So no node may
 * run such a release, and a cluster that an older release created waits for its first transaction: until then, it can still be
 * downgraded. Only the node's loop thread uses this class.
 */
final class UpgradePolicy {
    private final ReplicaManager groups;
    private final NodeReport report;

    UpgradePolicy(ReplicaManager groups, NodeReport report) {
        this.groups = groups;
        this.report = report;
    }

    /**
     * Returns the command to propose: the given command, wrapped in an {@link UpgradeCommand} if its shard is due for
     * an upgrade.
     */
    byte[] wrapIfDue(int groupId, int shardId, byte[] command, boolean isTransaction) {
        boolean isDue = !groups.machines().get(groupId).isUpgraded(shardId) && mayUpgrade(isTransaction);
        return isDue ? UpgradeCommand.wrap(command) : command;
    }

    private boolean mayUpgrade(boolean isTransaction) {
        if (groups.machines().values().stream().anyMatch(KvMachine::hasUpgradedShard)) {
            // A node that has been down since this one started must not delay the remaining shards.
            return report.older(Hello.SHARD_UPGRADE_VERSION, false) == null;
        }
        return (isTransaction || groups.wasFoundedWith(Hello.SHARD_UPGRADE_VERSION))
                && report.allNodesSupport(Hello.SHARD_UPGRADE_VERSION);
    }
}
