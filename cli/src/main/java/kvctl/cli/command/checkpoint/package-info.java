/**
 * {@code checkpoint save} stops all nodes with SIGSTOP while it copies what they have on the disk. A stopped process sends
 * nothing, so the copies fit together as after a power cut of all nodes at once: no acknowledged write is missing ({@link
 * kvctl.cluster.process.ProcessFreezer} lets them go on, whatever becomes of the command). Logs of nodes are not in it, and go on over a
 * restore. {@code checkpoint restore} kills the nodes, puts the files back ({@link kvctl.cluster.local.Swap}), and arranges the rest
 * ({@link kvctl.cli.command.checkpoint.CheckpointRestorer}). Members are those of then, addresses and settings those of now. What a process had only in
 * its memory does not come back: a leader that was cut off is there with its log, but does not take itself for the leader, and
 * serves no stale reads before it hears of one.
 */
package kvctl.cli.command.checkpoint;
