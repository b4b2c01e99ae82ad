/**
 * Automatic placement, which runs on the controller's leader. It spreads leaders over the nodes, takes them away from
 * slow disks, and replaces the replicas of silent nodes. Its state is not replicated: a new leader starts to observe
 * from scratch, and so only acts later. This package is internal and deterministic.
 */
package kvctl.node.placement;
