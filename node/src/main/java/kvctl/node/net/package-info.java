/**
 * The node's port and its links: {@link kvctl.node.net.Server} has the connections that were accepted, {@link
 * kvctl.node.net.Peers} those to the other nodes, and {@link kvctl.node.net.Gateway} is the way in for HTTP and RESP.
 */
package kvctl.node.net;
