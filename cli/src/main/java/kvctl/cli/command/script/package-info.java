/** Scripts, and the commands that are made for them: {@code expect expect-error wait sleep echo}. */
package kvctl.cli.command.script;
