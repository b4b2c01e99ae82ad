/**
 * The listening port of a node and its inbound connections. {@link kvctl.node.server.Server} detects each connection's
 * protocol, serves the native one itself, and hands HTTP and RESP to a {@link kvctl.node.server.GatewayService}.
 */
package kvctl.node.server;
