/**
 * What a cluster does at this moment, for people to see: of the page, {@code top}, {@code log} and {@code timeline}.
 *
 * <p>{@link kvctl.cli.core.monitor.LiveCluster} asks all nodes ten times a second, each at its own port, so that one which is cut off from
 * the others still tells what it believes. It asks only while somebody looks. {@link kvctl.cli.core.monitor.GroupLogs} says which entries of
 * a group's logs are committed.
 */
package kvctl.cli.core.monitor;
