/** How the nodes, groups and shards of a cluster are now: {@code status}, {@code doctor}, {@code shards} and {@code locate}. */
package kvctl.cli.command.status;
