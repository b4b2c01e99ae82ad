/**
 * Options that several commands have, and what their words mean: {@code NodeSelector} finds the nodes behind {@code leader-of:city},
 * {@code NodeResolver} those that a command asks.
 */
package kvctl.cli.core.options;
