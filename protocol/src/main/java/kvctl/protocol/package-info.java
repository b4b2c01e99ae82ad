/**
 * The wire protocol between clients and nodes: requests, responses, the shard map and injected faults, and their binary
 * encoding in frames.
 */
package kvctl.protocol;
