/**
 * Node startup and shutdown. {@link kvctl.node.NodeMain} is the entry point of the process, and {@link kvctl.node.Node}
 * wires the components together. Each component lives in a subpackage, and no subpackage depends on this one. The
 * module's README.md traces a request through the components.
 */
package kvctl.node;
