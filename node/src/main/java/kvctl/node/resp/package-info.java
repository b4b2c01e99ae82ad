/**
 * The node's server for RESP, the Redis protocol. {@link kvctl.node.resp.RespDispatcher} is the entry point for new
 * connections. {@code RespReader} decodes bytes into commands, {@code CommandPipeline} executes the commands and replies in
 * order, and the {@code ...Commands} classes correspond to the command groups of Redis. The commands that operate on
 * keys are in {@link kvctl.node.resp.command}.
 */
package kvctl.node.resp;
