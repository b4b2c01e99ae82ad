/**
 * The wire protocol between clients and nodes: requests, responses, the shard map and injected faults, and their binary
 * encoding in frames. The types and members that release 5ef4c032 exposed through the Java API are permanent. Later
 * additions are {@linkplain kvctl.protocol.Internal internal} unless the manual shows them, but their encoding is permanent.
 */
@Internal
package kvctl.protocol;
