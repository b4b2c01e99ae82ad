/**
 * The node's HTTP: {@link kvctl.node.http.HttpInitializer} is what a connection gets, {@code HttpConnectionHandler} one request after the other
 * on it, {@code KeyRequest} what is done to a key, {@code CsrfGuard} keeps out pages of other sites. Beginnings of lines, headers and
 * bodies are bounded before anything is made of them.
 */
package kvctl.node.http;
