/**
 * Script execution, and the commands that are intended for scripts: {@code expect}, {@code expect-error}, {@code wait},
 * {@code sleep} and {@code echo}.
 */
package kvctl.cli.command.script;
