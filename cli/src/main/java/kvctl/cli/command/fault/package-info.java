/**
 * Fault injection commands: {@code partition isolate cut delay drop duplicate reorder clog throttle disk clock} inject
 * faults, {@code faults} lists them and {@code heal} removes them.
 *
 * <p>The CLI does not store the faults. {@link kvctl.cli.command.fault.LinkSelector} resolves the links that the user
 * named, and {@code FaultInjector} sends the rules to the nodes at both ends and probes the links that were cut. The
 * nodes retain a fault until it is healed or expires, so any terminal can list and heal faults that another one
 * injected, even after that one has crashed.
 */
package kvctl.cli.command.fault;
