/**
 * Brings shards and replicas to where the controller wants them, one step at a time. Begin with {@link
 * kvctl.node.migration.Migrator}. Nothing here knows a clock, a random number or a thread.
 */
package kvctl.node.migration;
