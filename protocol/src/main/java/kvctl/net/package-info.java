/**
 * Name resolution and the choice among the addresses of a host, which the client, the CLI and the nodes share, and hooks
 * for the nodes' own transports. This package is internal: it is not part of the API, and may change in any release.
 */
package kvctl.net;
