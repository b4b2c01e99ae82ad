/**
 * Issues and rotates the certificates and tokens of a cluster ({@code cluster certs}), and checks those of a local node
 * before it starts.
 */
package kvctl.cli.command.certs;
