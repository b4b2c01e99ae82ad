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

/** What has happened in a cluster of programs, by its files alone: no node has to run. */
public record StageHistory(ClusterDir dir) {
    /**
     * Something that stands between the messages.
     *
     * @param text a sentence that is safe to print
     * @param isWrong a program did something wrong; else a command did something to a node
     */
    public record Mark(long atUs, String text, boolean isWrong) {}

    public MessageFiles messages() {
        return new MessageFiles(ProgramHostDir.of(dir).root());
    }

    public List<String> nodes() {
        return dir.endpoints().nodes().stream().map(Endpoints.Node::name).toList();
    }

    /** The oldest first. */
    public List<Mark> marks() {
        List<Mark> marks = new ArrayList<>();
        for (ProgramDiagnostic remark :
                ProgramDiagnostic.read(ProgramHostDir.of(dir).root())) {
            marks.add(new Mark(endOf(remark.atMs()), remark.text(), true)); // Behind the message that led to it.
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
     * The last microsecond of a time of day such as {@code 14:03:07.215}. It is on the day of the latest message, or on the day before
     * if the log has that time only there.
     *
     * @throws UserException if it is no time of day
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
