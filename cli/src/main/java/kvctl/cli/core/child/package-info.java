/** Runs a user's program as a child process: an editor, a pager, a pipe, or the command of {@code lock} or {@code cluster run}. */
package kvctl.cli.core.child;
