/**
 * The commands that read and write keys, such as {@code get}, {@code put}, {@code cas}, {@code scan}, {@code txn} and
 * {@code watch}. The package also contains {@code client}, which co-locates the client with a node so that the node's
 * network faults affect it, and {@code send}, which sends a message to an external program.
 */
package kvctl.cli.command.data;
