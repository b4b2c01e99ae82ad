/** The {@code lock} command, which runs another program while it holds a distributed lock. */
package kvctl.cli.command.lock;
