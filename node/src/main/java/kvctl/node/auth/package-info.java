/**
 * The admission of clients and nodes: the roles that tokens open ({@link kvctl.node.auth.Access}), the hello ({@link
 * kvctl.node.auth.NodeIdentity}), and whether a port is safe where it is to be ({@link kvctl.node.auth.BindSafetyCheck}).
 */
package kvctl.node.auth;
