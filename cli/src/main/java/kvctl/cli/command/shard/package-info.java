/**
 * Commands that change where shards, replicas and leaders are placed. {@code join}, {@code leave} and {@code move}
 * assign shards to groups; {@code replica}, {@code rebalance} and {@code transfer} assign replicas and leadership to
 * nodes. {@code migrations} and {@code migrate} monitor and control shard migrations, and {@code query} shows any
 * numbered configuration.
 */
package kvctl.cli.command.shard;
