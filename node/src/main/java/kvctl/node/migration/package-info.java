/**
 * Moves shards and replicas, one step at a time, to the groups and nodes that the controller has assigned them to.
 * Start with {@link kvctl.node.migration.ShardMigrator}. This package does not read the system clock, use random
 * numbers or start threads.
 */
package kvctl.node.migration;
