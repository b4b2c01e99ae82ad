/** The prompt on a terminal ({@code repl}): completion, colours, notices, and the commands behind a backslash. */
package kvctl.cli.command.repl;
