/**
 * The control messages that nodes exchange outside of Raft, and the state that each node derives from them: the latest
 * shard map, and which nodes are low on disk space.
 */
package kvctl.node.control;
