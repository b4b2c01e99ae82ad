/**
 * Commands that start, stop, choose and clean up whole clusters of this machine. Their state is in {@code kvctl.cluster.local}, their
 * processes are in {@code kvctl.cluster.process}.
 *
 * <p>Nodes ignore SIGINT, SIGHUP and SIGTSTP, since a terminal sends these to everything in front of it. Without {@code
 * --detach} they are told the launcher's pid and start and end when it is gone, also after {@code kill -9}; nodes that
 * are started later by another command are tied to the same launcher. With {@code --detach} nothing ties them: they have a
 * session of their own, so that they outlive whoever ends the script that started them with all its processes.
 *
 * <p>Decisions: {@code cluster up} on a cluster that runs is success only with {@code --detach}, if it was started
 * detached, all nodes run and the topology is the same; else exit code 8. Of two at the same moment the second waits and
 * looks then. A cluster's members and shards are fixed by
 * its data, ports and other settings may change between two starts, and without a file or numbers the recorded ones
 * hold. {@code cluster up} without any word starts the current cluster again ({@link
 * kvctl.cluster.local.ClusterDir#current}) and makes a new one only where there is none: after a reboot the data must not
 * look as if it were gone. Whoever turns commands to another cluster by a start or a stop is told. {@code start all}
 * and the like act on the nodes that are not yet so. A named node that can't become so is exit code 7: one that is dead can't be paused. A node
 * that ends while it starts is exit code 8, with its own words. Several nodes are restarted one after the other unless
 * {@code --at-once} is given: {@link kvctl.cli.command.node.RollingRestart} says how clients hardly notice.
 *
 * <p>{@code kvctl setup} makes archives of loaded classes: on two busy cores a node then took 1.2 s of processor time
 * to start instead of 2.1 s, and 74 MB instead of 92 MB. Where there are none, {@code cluster up} has them made in the
 * background, once for each jar and each Java.
 */
package kvctl.cli.command.cluster;
