package kvctl.cli.verify.check;

import java.util.List;
import java.util.stream.Collectors;
import kvctl.cli.verify.workload.SystemUnderTest;
import kvctl.protocol.ShardMap;
import kvctl.text.Durations;
import kvctl.text.UserException;
import picocli.CommandLine.Option;

/** The command-line options that control how often faults are injected and whether they preserve a quorum. */
final class NemesisOptions {
    private static final long EVERY_MIN_MS = 500;

    @Option(
            names = "--every",
            paramLabel = "TIME",
            defaultValue = "5s",
            description = "The time from one fault to the next, most of it for recovery (default 5s).")
    private String every;

    @Option(
            names = "--no-keep-quorum",
            negatable = true,
            defaultValue = "true",
            fallbackValue = "true",
            description = "Whether each group keeps a majority of nodes that reach each other (default: yes).")
    private boolean keepQuorum;

    /**
     * Generates a random fault schedule for the cluster from these options.
     *
     * @param kinds the comma-separated fault types, in the syntax of {@link Schedule#kinds}
     */
    Schedule draw(String kinds, SystemUnderTest cluster, long seed, long forMs) {
        ShardMap map = cluster.map();
        long everyMs = Durations.parseMs(every);
        if (everyMs < EVERY_MIN_MS) {
            throw UserException.usage("--every must be 500ms or more, not " + every + ".", null);
        }
        List<String> nodes = map.nodes().stream().map(ShardMap.Node::name).toList();
        List<String> groups = cluster.isUntold()
                ? List.of()
                : map.dataGroups().stream().map(ShardMap.Group::name).toList();
        Schedule.Stage stage = new Schedule.Stage(nodes, groups, map.shardGroups().length);
        if (!map.isOfPrograms()) {
            return Schedule.draw(seed, Schedule.kinds(kinds), stage, forMs, everyMs, keepQuorum);
        }
        List<Schedule.Kind> possible = Schedule.kindsForPrograms(kinds, cluster.hasStreams());
        Schedule usual = Schedule.draw(seed, possible, stage, forMs, everyMs, keepQuorum);
        return nodes.size() < 3 ? usual : usual.againstElections(stage, everyMs, seed);
    }

    /** Formats a fault schedule for display to the user before it starts. */
    static String shown(Schedule schedule, long seed) {
        return "schedule of seed " + seed + ":\n"
                + schedule.episodes().stream().map(NemesisOptions::line).collect(Collectors.joining("\n"));
    }

    private static String line(Schedule.Episode episode) {
        String until = episode.heal() == null ? "" : "   until " + seconds(episode.healAtMs());
        return String.format(java.util.Locale.ROOT, "  %7s  %s%s", seconds(episode.atMs()), episode.command(), until);
    }

    private static String seconds(long ms) {
        return String.format(java.util.Locale.ROOT, "%.1f s", ms / 1000.0);
    }
}
