/**
 * Creates the certificates of a cluster for the {@code kvctl} command. A running node does not use this
 * package. It is in this module so that tests can start nodes with TLS, and so that the client's jar does not carry it.
 */
package kvctl.node.certs;
