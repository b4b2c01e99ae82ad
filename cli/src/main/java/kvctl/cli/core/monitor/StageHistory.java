package kvctl.cli.core.monitor;

import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.Endpoints;
import kvctl.cluster.local.NodeRun;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.text.UserException;

/**
 * The history of a cluster of external programs. It is read from the cluster's files, so no node needs to be running.
 */
public record StageHistory(ClusterDir dir) {
    /**
     * An event that is shown between the messages of a timeline.
     *
     * @param text a sentence that is safe to print
     * @param isWarning true for a warning about a program's mistake, false for a node state change caused by a command
     */
    public record Mark(long atUs, String text, boolean isWrong) {}

    public MessageFiles messages() {
        return new MessageFiles(ProgramHostDir.of(dir).root());
    }

    public List<String> nodes() {
        return dir.endpoints().nodes().stream().map(Endpoints.Node::name).toList();
    }

    /** Returns the program warnings and node state changes, oldest first. */
    public List<Mark> marks() {
        List<Mark> marks = new ArrayList<>();
        for (ProgramDiagnostic remark :
                ProgramDiagnostic.read(ProgramHostDir.of(dir).root())) {
            // Round the time up, so that the warning sorts after the message that caused it.
            marks.add(new Mark(endOf(remark.atMs()), remark.text(), true));
        }
        for (String node : nodes()) {
            for (NodeRun.Change change : dir.run(node).map(NodeRun::changes).orElse(List.of())) {
                String text = node + " " + EventText.state(change.state().text());
                marks.add(new Mark(change.atMs() * 1000, text, false));
            }
        }
        marks.sort(Comparator.comparingLong(Mark::atUs));
        return marks;
    }

    /**
     * Parses a time of day such as {@code 14:03:07.215} and returns the last microsecond of that millisecond. The date
     * is that of the newest message, or the previous day if the log covers the time only on that day.
     *
     * @throws UserException if the text is not a time of day
     */
    public long untilUs(String timeOfDay) {
        LocalTime time;
        try {
            time = LocalTime.parse(timeOfDay.indexOf(':') == 1 ? "0" + timeOfDay : timeOfDay);
        } catch (DateTimeParseException e) {
            throw UserException.usage(
                    "'" + MessageText.shown(timeOfDay) + "' is not a time of day.", "such as 14:03 or 14:03:07.215");
        }
        LoggedMessage first = messages().first();
        LoggedMessage last = messages().last();
        Instant end = last == null ? Instant.now() : Instant.ofEpochMilli(last.loggedUs() / 1000);
        ZonedDateTime at = end.atZone(ZoneId.systemDefault()).with(time);
        long dayBeforeUs = endOf(at.minusDays(1).toInstant().toEpochMilli());
        return at.toInstant().isAfter(end) && first != null && dayBeforeUs >= first.loggedUs()
                ? dayBeforeUs
                : endOf(at.toInstant().toEpochMilli());
    }

    private static long endOf(long ms) {
        return ms * 1000 + 999;
    }
}
