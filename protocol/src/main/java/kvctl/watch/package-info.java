/**
 * The parts of watches that the client and the nodes share. This package is internal: it is not part of the client's
 * API, and may change in any release.
 */
package kvctl.watch;
