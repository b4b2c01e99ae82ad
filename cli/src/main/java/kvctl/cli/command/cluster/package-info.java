/**
 * Commands that start, stop, select and clean up local clusters, that is, clusters whose nodes all run on this machine.
 * {@code kvctl.cluster.local} manages their files and {@code kvctl.cluster.process} manages their processes.
 *
 * <p>Nodes ignore SIGINT, SIGHUP and SIGTSTP, because a terminal sends these signals to the whole foreground process
 * group. Without {@code --detach}, each node receives the pid and start time of the launcher (the {@code cluster up}
 * process) and exits when the launcher is gone, even after {@code kill -9}. Nodes that another command starts later are
 * tied to the same launcher. With {@code --detach} there is no launcher and the nodes run in their own session, so they
 * survive when the script that started them is terminated together with all its processes.
 *
 * <p>Design decisions:
 * <ul>
 * <li>{@code cluster up} on a running cluster succeeds only if {@code --detach} is given, the cluster was started
 *     detached, all nodes are running and the topology is unchanged. Otherwise the exit code is 8. If two such commands
 *     run concurrently, the second waits for the first and then checks the cluster.
 * <li>A cluster's data fixes its members and shards. Ports and other settings may change between starts. Without a
 *     topology file, the stored values apply to everything that no option changes. A restart never applies the user's
 *     file. It reports what is not in effect, and is refused if that is a protection
 *     ({@link kvctl.ops.topology.UnappliedChanges}).
 * <li>{@code cluster up} without arguments starts the current cluster again
 *     ({@link kvctl.cluster.local.ClusterDir#current}) and creates a cluster only if none exists, so that data does not
 *     appear to be lost after a reboot.
 * <li>The user is notified when starting or stopping a cluster changes the current cluster.
 * <li>{@code start all} and similar commands skip nodes that are already in the target state. Naming a node that cannot
 *     reach the target state, for example pausing a dead node, gives exit code 7. A node that exits during startup
 *     gives exit code 8, and its own error message is shown.
 * <li>Several nodes are restarted one at a time unless {@code --at-once} is given.
 *     {@code RollingRestart} describes how this minimizes the impact on clients.
 * </ul>
 *
 * <p>{@code kvctl setup} builds class data sharing (CDS) archives. On two busy cores they reduced a node's startup from
 * 2.1 s to 1.2 s of CPU time, and its memory from 92 MB to 74 MB. If the archives are missing, they are built in the
 * background after {@code cluster down} or a foreground {@code cluster up} has stopped the nodes, once for each
 * combination of jar and JVM.
 */
package kvctl.cli.command.cluster;
