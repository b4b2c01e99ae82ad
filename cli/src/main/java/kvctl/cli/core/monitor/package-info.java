/**
 * Monitors a running cluster for the web UI and for the {@code top}, {@code log} and {@code timeline} commands.
 *
 * <p>{@link kvctl.cli.core.monitor.ClusterPoller} polls all nodes ten times a second, but only while it has a
 * subscriber. It connects to each node directly, so a node that is partitioned from the others still reports its own
 * state. {@link kvctl.cli.core.monitor.ReplicaLogComparison} determines which entries in the logs of a Raft group are committed.
 *
 * <p>{@link kvctl.cli.core.monitor.PollingLoop} also runs the pollers of the REPL and of workloads.
 */
package kvctl.cli.core.monitor;
