/**
 * The Netty building blocks that the server, the peer connections and the gateways share: framing, TLS, outbound
 * queues, and the accounting of connections and their memory. This package depends on none of the three.
 *
 * <p>Two kinds of thread share this code: the Netty event loops, which read from the sockets, and the node's main loop,
 * which runs Raft, executes requests and writes small messages itself.
 */
package kvctl.node.net;
