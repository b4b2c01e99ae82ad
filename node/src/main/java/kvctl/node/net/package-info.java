/**
 * The network layer of a node. {@link kvctl.node.net.Server} owns the listening port and the inbound connections,
 * {@link kvctl.node.net.PeerConnections} owns the outbound connections to the other nodes, and {@link kvctl.node.net.Gateway}
 * gives HTTP and RESP connections access to the cluster.
 *
 * <p>Two threads share this code: the Netty event loop, which does all socket I/O, and the node's main loop, which runs
 * Raft and executes requests.
 */
package kvctl.node.net;
