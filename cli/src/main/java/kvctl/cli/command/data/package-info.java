/**
 * Commands about keys and their values: {@code get put append delete cas scan keys}, and {@code client}, which says
 * from where.
 */
package kvctl.cli.command.data;
