/**
 * Node startup and shutdown. {@link kvctl.node.NodeMain} is the entry point of the process, and {@link kvctl.node.Node}
 * wires the components together. Each component lives in a subpackage, and no subpackage depends on this one. The
 * architecture guide traces a request through the components in {@code node/docs/02-request-path.md}.
 */
package kvctl.node;
