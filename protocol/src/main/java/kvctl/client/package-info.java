/**
 * The Java client for a kvctl cluster. It routes each request to the leader of the Raft group that owns the key,
 * retries idempotently, and reports the outcome of a timed-out write as unknown.
 * Start with {@link kvctl.client.KvClient}.
 */
// Short-lived CLI commands use this package, so it must not load libraries that slow down JVM startup.
package kvctl.client;
