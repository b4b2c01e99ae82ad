/**
 * What every command runs in. {@code Shell} has the streams, the settings and the connection that commands share,
 * {@code Connection} is the client that they talk through, {@code Runner} lets a command run others, and {@code Errors}
 * tells what went wrong.
 */
package kvctl.cli.core.shell;
