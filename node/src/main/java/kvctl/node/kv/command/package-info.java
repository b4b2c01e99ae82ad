/**
 * The commands in the Raft log of a group that stores keys, and their binary encodings: writes, transactions, clock
 * ticks, shard migration steps with their chunks, and restores from backups.
 */
package kvctl.node.kv.command;
