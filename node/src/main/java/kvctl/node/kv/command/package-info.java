/** What stands in the log of a group that has keys: writes, steps of moves with the pieces of shards, and restored rows. */
package kvctl.node.kv.command;
