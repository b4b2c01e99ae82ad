/**
 * Runs an external program as a cluster. {@link kvctl.cli.program.host.ExternalProgramHost} routes the messages between
 * the program's nodes and gives each node a port that serves the kvctl protocol.
 */
package kvctl.cli.program.host;
