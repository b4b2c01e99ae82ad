/**
 * The admission of clients and nodes: the roles that tokens open ({@link kvctl.node.auth.Access}), the hello ({@link
 * kvctl.node.auth.Self}), and whether a port is safe where it is to be ({@link kvctl.node.auth.Exposure}).
 */
package kvctl.node.auth;
