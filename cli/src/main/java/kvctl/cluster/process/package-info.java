/**
 * The node processes of this machine. {@code Boot} starts some and waits until they are of use, {@code ProcessManager} signals them,
 * whoever started them, and {@code NodeLauncher} knows their command line.
 */
package kvctl.cluster.process;
