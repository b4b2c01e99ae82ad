/**
 * The links between nodes. {@link kvctl.node.peer.PeerConnections} owns the outbound connection to each other node,
 * {@link kvctl.node.peer.PeerCodec} encodes the messages, and {@link kvctl.node.peer.PeerLinkMonitor} detects failed
 * connections. The server accepts the inbound ones.
 */
package kvctl.node.peer;
