/**
 * The entry point of the kvctl command line: {@link Main}, and the picocli command tree that one-shot invocations,
 * scripts and the REPL share.
 *
 * <p>{@code CommandInfo} lists every command, and {@link CommandDispatcher} builds the tree from it. The
 * commands live in subpackages, one per subject, and shared code lives in {@code kvctl.cli.core}. {@code node/docs/10-cli.md}
 * describes which groups of packages may depend on each other. {@code kvctl.cluster} is a lower layer than all of them
 * and does not depend on any command.
 */
package kvctl.cli;
