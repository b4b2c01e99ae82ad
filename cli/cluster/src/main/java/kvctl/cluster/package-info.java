/**
 * Inspects and controls a cluster on behalf of the commands, the web UI and tests: polls its status, waits for it,
 * injects faults and changes it. Code in this package and its subpackages never parses a command line or uses a
 * terminal, and only the JUnit extension prints.
 *
 * <p>{@link kvctl.cluster.LocalCluster} starts a cluster for an application's own tests. {@link kvctl.cluster.Cluster}
 * represents any cluster, regardless of what runs its nodes. The subpackage {@code junit} contains a JUnit extension.
 * The internal subpackages are {@code process}, which manages the node processes on this machine; {@code view}, which
 * collects and evaluates the status of the nodes; and {@code local}, which manages the files of local clusters.
 */
package kvctl.cluster;
