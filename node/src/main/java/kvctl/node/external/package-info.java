/**
 * Somebody's own program as a cluster: {@link kvctl.node.external.ProgramHost} carries the messages between its nodes, and gives
 * each of them a port that speaks kvctl's protocol.
 */
package kvctl.node.external;
