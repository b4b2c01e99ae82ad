/**
 * The core of the deterministic simulator: one seed, virtual time, one event queue, and a simulated network, disk and
 * clock for each node. It is in the main source tree because users run it with {@code kvctl simulate}.
 */
package kvctl.sim;
