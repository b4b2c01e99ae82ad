/**
 * The node's RESP, the protocol of Redis. {@link kvctl.node.resp.RespDispatcher} is what connections get; {@code RespReader} makes
 * commands of bytes, {@code Pipeline} brings each to its answer in order, and the {@code ...Commands} are the groups
 * that Redis sorts them into. The commands on keys are in {@link kvctl.node.resp.command}.
 */
package kvctl.node.resp;
