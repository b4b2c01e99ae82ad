/**
 * The commands that read and write data, manage clusters, nodes and shards, and inject faults, together with scripts
 * and the REPL. Within {@code kvctl.cli} they depend only on {@code core}.
 */
package kvctl.cli.command;
