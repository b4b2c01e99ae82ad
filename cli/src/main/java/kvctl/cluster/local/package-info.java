/**
 * The clusters of this machine, as their files and processes show them.
 *
 * <p>{@link kvctl.cluster.local.ClusterDir} is what all commands share: nothing is kept in a daemon. A run file says what
 * was last done to a node and which process it has; what the process does now corrects it, and a pid counts only
 * together with the start that was recorded ({@link kvctl.cluster.local.ProcessRef}). So any terminal can stop, kill or
 * start any node, and a record that outlived its process is recognised.
 *
 * <p>These small files are kept twice ({@link kvctl.cluster.local.MirroredFile}): one that is damaged or deleted comes back from its copy
 * with the next command.
 *
 * <p>A {@link kvctl.cluster.local.Checkpoint} is a copy of all that a cluster's nodes had on the disk at one moment. {@link
 * kvctl.cluster.local.StagingDirectory} makes the copy, and {@link kvctl.cluster.local.Swap} puts one in the cluster's place.
 */
package kvctl.cluster.local;
