/**
 * Commands that show the current state of a cluster's nodes, groups and shards: {@code status}, {@code doctor},
 * {@code shards} and {@code locate}.
 */
package kvctl.cli.command.status;
