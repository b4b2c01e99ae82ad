/**
 * The node's event loop, a single thread that owns the replicas, the state machines and the storage.
 * {@link kvctl.node.loop.NodeLoop} processes the contents of the {@link kvctl.node.loop.Inbox} in batches, one batch
 * per iteration.
 */
package kvctl.node.loop;
