/**
 * All that a node decides, without threads, clocks, sockets or disks: {@link kvctl.node.core.Core} is what its callers see,
 * {@code Router} brings one request to its answer, and {@code ReplicaManager} are the replicas that are here. A process and the
 * simulator run the same code.
 */
package kvctl.node.core;
