/**
 * The HTTP API of a node. {@link kvctl.node.http.HttpInitializer} sets up a connection's pipeline,
 * {@code HttpConnectionHandler} processes its requests one at a time, {@code KeyRequest} parses operations on a key,
 * and {@code CsrfGuard} rejects cross-site requests. Size limits are enforced on request lines, headers and bodies
 * before they are interpreted.
 */
package kvctl.node.http;
