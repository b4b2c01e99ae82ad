package kvctl.cli.ui.timeline;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import kvctl.cli.core.monitor.ExternalProgramLogs;
import kvctl.cli.core.monitor.ExternalProgramLogs.TimelineMarker;
import kvctl.cli.core.monitor.MessageFilter;
import kvctl.cli.core.monitor.MessageLogReader;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.RowWriter;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.program.host.MessageLogEntry;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.text.TimeOfDay;
import kvctl.text.UserException;
import org.jspecify.annotations.Nullable;

/**
 * Executes one invocation of {@code timeline --messages}. It only reads the cluster's files and does not contact any
 * node.
 */
final class MessageTimelinePrinter {
    private static final long POLL_INTERVAL_MS = 200;

    private final Shell shell;
    private final ExternalProgramLogs history;
    private final MessageLogReader files;
    private final MessageFilter filter;
    private final long untilUs;
    private final long endPosition;
    private final boolean follow;
    private final Set<TimelineMarker> seenMarkers = new HashSet<>();
    private long fromUs;
    private long position;
    private boolean hasMatches;
    private boolean hasServices;

    /**
     * Opens the message log of the selected cluster.
     *
     * @param sinceMs how far back from now to start, or null to start at the beginning of the log
     */
    MessageTimelinePrinter(Shell shell, MessageTimelineOptions options, @Nullable Long sinceMs, boolean follow) {
        ClusterDir dir = shell.selection().target().dir();
        if (!ProgramHostDir.existsIn(dir)) {
            throw UserException.usage(
                    dir == null
                            ? "The message log is stored in the cluster's directory: select the cluster by"
                                    + " name, not by address."
                            : "Only a cluster of external programs (cluster up --program) has a message" + " log; '"
                                    + dir.name() + "' runs kvctl's own nodes.",
                    null);
        }
        this.shell = shell;
        this.history = new ExternalProgramLogs(dir);
        this.files = history.messageLogReader();
        this.filter = options.toFilter(history.nodeNames());
        this.fromUs = sinceMs == null ? 0 : Math.max(0, System.currentTimeMillis() - sinceMs) * 1000;
        this.untilUs = options.until == null ? Long.MAX_VALUE - 1 : history.parseTimeOfDayUs(options.until);
        this.endPosition = follow ? MessageLogReader.END : files.findPositionByTime(untilUs + 1);
        this.follow = follow;
    }

    /**
     * Prints the matching messages and, with {@code --follow}, keeps printing new ones.
     *
     * @param count how many of the most recent messages to print, or null for all
     */
    void printMessages(@Nullable Integer count) {
        position = files.findPositionByTime(fromUs);
        if (count != null) {
            seekToLastMessages(count);
        }
        if (shell.output().isTableOutput()) {
            SequenceDiagramRenderer renderer =
                    new SequenceDiagramRenderer(shell.console(), filter.nodes(), hasServices);
            streamMessages(message -> printLines(renderer.render(message)), mark -> printLines(renderer.render(mark)));
        } else {
            writeRows();
        }
    }

    /** Advances the start position so that only the last {@code count} matching messages remain. */
    private void seekToLastMessages(int count) {
        MessageFilter serviceFilter = new MessageFilter(filter.nodes(), Set.of(MessageFilter.SERVICES), Set.of());
        int[] remaining = {count};
        position = files.readBackward(endPosition, position, filter, message -> {
            hasServices = hasServices || remaining[0] > 0 && serviceFilter.test(message);
            fromUs = --remaining[0] == 0 ? message.loggedUs() : fromUs;
            return remaining[0] >= 0;
        });
    }

    private void printLines(List<String> lines) {
        lines.forEach(line -> shell.console().print(line + "\n"));
    }

    private void writeRows() {
        try (RowWriter rows = shell.output()
                .openRowWriter(
                        "messages",
                        Column.ofText("time"),
                        Column.ofInteger("number"),
                        Column.ofText("from"),
                        Column.ofText("to"),
                        Column.ofText("type"),
                        Column.ofText("fate"),
                        Column.ofInteger("delay_us"),
                        Column.ofText("body"))) {
            streamMessages(
                    message -> rows.writeRow(
                            Instant.EPOCH.plus(message.loggedUs(), ChronoUnit.MICROS),
                            message.number(),
                            message.from(),
                            message.to(),
                            message.type(),
                            message.outcome().label(),
                            message.loggedUs() - message.sentUs(),
                            message.body()),
                    mark -> {});
        }
    }

    private void streamMessages(Consumer<MessageLogEntry> messages, Consumer<TimelineMarker> marks) {
        ArrayDeque<TimelineMarker> pendingMarkers = new ArrayDeque<>();
        while (true) {
            // The process that hosts the user's external program logs messages with a short delay. Hold back recent
            // markers (warnings and node state changes), so that they are not printed ahead of earlier messages.
            long settledUs = follow ? (System.currentTimeMillis() - POLL_INTERVAL_MS) * 1000 : untilUs;
            history.readTimelineMarkers().stream()
                    .filter(mark -> mark.atUs() >= fromUs && seenMarkers.add(mark))
                    .forEach(pendingMarkers::add);
            position = files.readForward(position, endPosition, filter, message -> {
                emitTimelineMarkersUpTo(pendingMarkers, message.loggedUs() - 1, marks);
                messages.accept(message);
                hasMatches = true;
                return !shell.cancellation().isCancelled();
            });
            emitTimelineMarkersUpTo(pendingMarkers, settledUs, marks);
            shell.console().flush();
            if (!follow && !shell.cancellation().isCancelled()) {
                // If the command was cancelled, do not leave the loop here: the sleep call below aborts the command.
                break;
            }
            shell.cancellation().sleep(POLL_INTERVAL_MS);
        }
        if (!hasMatches) {
            reportNoMatches();
        }
    }

    private static void emitTimelineMarkersUpTo(
            ArrayDeque<TimelineMarker> pendingMarkers, long untilUs, Consumer<TimelineMarker> marks) {
        while (!pendingMarkers.isEmpty() && pendingMarkers.peek().atUs() <= untilUs) {
            marks.accept(pendingMarkers.remove());
        }
    }

    private void reportNoMatches() {
        MessageLogEntry first = files.firstMessage();
        MessageLogEntry last = files.lastMessage();
        shell.output()
                .printInfo(
                        first == null || last == null
                                ? "No message has been logged yet."
                                : "No message matches. The log goes from "
                                        + TimeOfDay.format(first.loggedUs() / 1000) + " to "
                                        + TimeOfDay.format(last.loggedUs() / 1000) + ".");
    }
}
