/**
 * The Redis commands that operate on keys. Each is a plain function over an
 * {@link kvctl.node.resp.command.OptimisticTxn} on one shard, which {@link kvctl.node.resp.command.OptimisticTxnRunner}
 * commits as one transaction. This package does not depend on connections.
 */
package kvctl.node.resp.command;
