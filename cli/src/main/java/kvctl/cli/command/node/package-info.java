/**
 * Commands on single nodes of a cluster of this machine: they signal and restart its processes, and add, replace and remove members.
 * {@link kvctl.cli.command.node.RemovalSafetyCheck} says whether the others can do without one.
 */
package kvctl.cli.command.node;
