package kvctl.cli.command.node;

import kvctl.text.UserException;
import picocli.CommandLine.Option;

/** The options that choose between a rolling restart and restarting all selected nodes at once. */
final class RestartOptions {
    @Option(
            names = "--rolling",
            description = "Restart one node after the other, so that clients hardly notice (default).")
    private boolean rolling;

    @Option(names = "--at-once", description = "Stop all nodes, then start them: quicker, but clients must wait.")
    private boolean atOnce;

    boolean shouldRestartAllAtOnce() {
        if (rolling && atOnce) {
            throw UserException.usage("Give either --rolling or --at-once, not both.", null);
        }
        return atOnce;
    }
}
