/**
 * Commands that act on individual nodes of a local cluster. They signal and restart node processes, and add, replace
 * and remove members. {@link kvctl.cli.command.node.NodeRemovalSafetyCheck} decides whether the remaining nodes can safely
 * continue without a given node.
 */
package kvctl.cli.command.node;
