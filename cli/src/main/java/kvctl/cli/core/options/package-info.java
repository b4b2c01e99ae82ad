/**
 * Command-line options that several commands share, and the parsers for their values. {@code NodeSelector} resolves
 * expressions such as {@code leader-of:city} to node names, and {@code LiveClusterInfo} queries the nodes of the connected
 * cluster.
 */
package kvctl.cli.core.options;
