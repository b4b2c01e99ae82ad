/**
 * Infrastructure that all commands share: the shell state, option parsing, command syntax, output formatting and
 * cluster monitoring. It depends on no other part of {@code kvctl.cli}.
 */
package kvctl.cli.core;
