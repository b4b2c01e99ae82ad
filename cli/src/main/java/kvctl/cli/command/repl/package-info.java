/**
 * The interactive shell ({@code kvctl repl}), with tab completion, syntax highlighting, notices about cluster changes,
 * session recording and backslash commands.
 */
package kvctl.cli.command.repl;
