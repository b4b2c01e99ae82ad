/**
 * Infrastructure that all commands share: the shell state, option parsing, command syntax, output formatting and
 * cluster monitoring. Within {@code kvctl.cli} it depends only on {@code program}.
 */
package kvctl.cli.core;
