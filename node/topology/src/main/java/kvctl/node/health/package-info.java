/**
 * Decides from the nodes' reports whether each group can serve requests. The CLI and a node's metrics share this one
 * calculation of majorities. This package is internal, and sends no requests.
 */
package kvctl.node.health;
