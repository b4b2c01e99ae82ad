/**
 * Manages the node processes on this machine. {@code NodeStartupCoordinator} starts nodes and waits until they are ready,
 * {@code NodeProcessManager} sends signals to nodes regardless of which command started them, and {@code NodeLauncher}
 * builds their command lines.
 */
package kvctl.cluster.process;
