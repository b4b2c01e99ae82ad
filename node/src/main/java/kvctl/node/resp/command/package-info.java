/**
 * The commands of Redis on keys. Each is a plain function on a {@link kvctl.node.resp.command.OptimisticTxn} of one shard, which
 * {@link kvctl.node.resp.command.OptimisticTxnRunner} turns into one transaction. Nothing here knows a connection.
 */
package kvctl.node.resp.command;
