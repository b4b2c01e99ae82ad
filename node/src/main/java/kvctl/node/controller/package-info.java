/**
 * The state machine of the shard controller. It stores the numbered configurations that assign shards to groups, and
 * tracks the migration progress of the latest one.
 *
 * <p>Start with {@link kvctl.node.controller.ShardBalancer}, which decides which shards move. Then read
 * {@code ShardingPlanner}, which validates a change and computes the next configuration, and
 * {@link kvctl.node.controller.Controller}, which applies log entries and serves queries. The package uses no clocks,
 * randomness or threads: state and replies depend only on the topology's initial configuration and the log entries,
 * regardless of how the entries are batched (HAZARDS R15, G2).
 */
package kvctl.node.controller;
