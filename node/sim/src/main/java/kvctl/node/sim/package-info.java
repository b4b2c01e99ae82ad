/**
 * Deterministic simulation of a whole cluster. The real {@link kvctl.node.core.NodeCore} of every node and real clients run
 * on virtual time, with a simulated network and in-memory disks. A seed fully determines a run.
 */
package kvctl.node.sim;
