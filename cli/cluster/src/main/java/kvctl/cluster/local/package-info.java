/**
 * Manages the on-disk state of the clusters on this machine and identifies their processes.
 *
 * <p>All commands share state through {@link kvctl.cluster.local.ClusterDir}; there is no daemon. A node's run file
 * records the node's process and the last action that a command applied to it. The recorded state is reconciled with
 * the actual state of the process, and a pid is trusted only if the process also has the recorded start time
 * ({@link kvctl.cluster.local.ProcessRef}). A node can therefore be stopped, killed or started from any terminal, and
 * stale records are detected.
 *
 * <p>These small files are stored twice ({@link kvctl.cluster.local.MirroredFile}), so the next command restores a
 * corrupt or deleted file from its copy.
 *
 * <p>A {@link kvctl.cluster.local.Checkpoint} is a point-in-time copy of the on-disk data of all nodes of a cluster.
 * {@link kvctl.cluster.local.CheckpointStagingDir} creates the copy, and {@link kvctl.cluster.local.CheckpointRestore}
 * replaces the cluster's files with it.
 */
package kvctl.cluster.local;
