/**
 * Fault injection: tracks a node's active faults and applies them to its links, disk and clock (HAZARDS A10). Faults
 * are never persisted, and a node that was started with fault injection disabled has none.
 */
package kvctl.node.fault;
