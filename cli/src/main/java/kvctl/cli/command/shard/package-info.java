/**
 * Changes of who has what: {@code join leave move} of groups and shards, {@code replica rebalance transfer} of nodes; {@code
 * migrations} and {@code migrate} follow and steer the moves, and {@code query} shows each configuration.
 */
package kvctl.cli.command.shard;
