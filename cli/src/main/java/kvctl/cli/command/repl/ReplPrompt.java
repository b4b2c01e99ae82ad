package kvctl.cli.command.repl;

import kvctl.cli.core.output.Color;
import kvctl.cluster.view.ClusterView;

/** Renders the REPL's prompt from the latest poll result. It never sends a request to the cluster. */
final class ReplPrompt {
    private static final long STALE_AFTER_MS = 3_000;

    private ReplPrompt() {}

    /**
     * Renders the prompt as plain text. A leading {@code ~} indicates that the poll result is stale.
     *
     * @param pattern the prompt template; see {@link ReplSettings#DEFAULT_PROMPT}
     */
    static String renderPlain(ReplClusterPoller.PollResult result, String pattern) {
        ClusterView view = result.view();
        String name = result.name();
        if (name == null) {
            return "(not connected)> ";
        }
        if (view == null || view.upNodeCount() == 0) {
            return name + " (not connected)> ";
        }
        int down = view.nodes().size() - view.upNodeCount();
        int served = view.servedShardCount();
        int shards = view.map().shardGroups().length;
        int faults = view.faultIds().size();
        String problems = (served < shards ? " NO-QUORUM" : down > 0 ? " !" + down : "")
                + (faults > 0 ? " faults:" + faults : "");
        String text = pattern.replace("{cluster}", name)
                .replace("{up}", Integer.toString(view.upNodeCount()))
                .replace("{nodes}", Integer.toString(view.nodes().size()))
                .replace("{served}", Integer.toString(served))
                .replace("{shards}", Integer.toString(shards))
                .replace("{problems}", problems);
        return (result.ageMs() > STALE_AFTER_MS ? "~" : "") + text;
    }

    /** Renders the prompt with ANSI colours. */
    static String renderColored(ReplClusterPoller.PollResult result, String pattern) {
        String text = renderPlain(result, pattern);
        text = text.replace("NO-QUORUM", Color.RED.apply("NO-QUORUM"))
                .replace("(not connected)", Color.YELLOW.apply("(not connected)"));
        int down = result.view() == null
                ? 0
                : result.view().nodes().size() - result.view().upNodeCount();
        if (down > 0) {
            text = text.replace(" !" + down, " " + Color.YELLOW.apply("!" + down));
        }
        String name = result.name();
        return name != null && text.startsWith(name) ? Color.BOLD.apply(name) + text.substring(name.length()) : text;
    }
}
