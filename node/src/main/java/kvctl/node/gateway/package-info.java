/**
 * The components that the HTTP and RESP gateways share: the embedded clients that execute their requests, their view of
 * the cluster, and their memory limits. {@link kvctl.node.gateway.Gateway} is the entry point.
 */
package kvctl.node.gateway;
