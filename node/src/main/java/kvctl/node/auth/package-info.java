/**
 * Authentication and authorization of clients and nodes. {@link kvctl.node.auth.AccessPolicy} maps tokens to roles,
 * {@link kvctl.node.auth.NodeIdentity} validates the hello handshake, and {@link kvctl.node.auth.BindSafetyCheck}
 * checks that the node can safely listen on its address.
 */
package kvctl.node.auth;
