package kvctl.cli.ui.timeline;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import kvctl.cli.core.monitor.MessageFiles;
import kvctl.cli.core.monitor.MessageFilter;
import kvctl.cli.core.monitor.StageHistory;
import kvctl.cli.core.monitor.StageHistory.Mark;
import kvctl.cli.core.output.Column;
import kvctl.cli.core.output.Rows;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.core.shell.Target;
import kvctl.cluster.local.ClusterDir;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.ProgramDiagnostic;
import kvctl.text.UserException;

/**
 * Executes one invocation of {@code timeline --messages}. It only reads the cluster's files and does not contact any
 * node.
 */
final class MessageTimeline {
    private static final long STEP_MS = 200;

    private final Shell shell;
    private final StageHistory history;
    private final MessageFiles files;
    private final MessageFilter filter;
    private final long untilUs;
    private final long end;
    private final boolean follows;
    private final Set<Mark> known = new HashSet<>();
    private long fromUs;
    private long place;
    private boolean hasFound;
    private boolean hasServices;

    /**
     * Opens the message log of the selected cluster.
     *
     * @param sinceMs how far back from now to start, or null to start at the beginning of the log
     */
    MessageTimeline(Shell shell, MessageOptions options, Long sinceMs, boolean follows) {
        ClusterDir dir = Target.find(shell.console().env(), shell.settings()).dir();
        if (!ProgramHostDir.isIn(dir)) {
            throw UserException.usage(
                    dir == null
                            ? "The message log is in the files of a cluster of programs: name the cluster, not its addresses."
                            : "Only a cluster of programs (cluster up --program) has a message log; '" + dir.name()
                                    + "' runs kvctl's own nodes.",
                    null);
        }
        this.shell = shell;
        this.history = new StageHistory(dir);
        this.files = history.messages();
        this.filter = options.filter(history.nodes());
        this.fromUs = sinceMs == null ? 0 : Math.max(0, System.currentTimeMillis() - sinceMs) * 1000;
        this.untilUs = options.until == null ? Long.MAX_VALUE - 1 : history.untilUs(options.until);
        this.end = follows ? MessageFiles.END : files.at(untilUs + 1);
        this.follows = follows;
    }

    /**
     * Prints the matching messages and, with {@code --follow}, keeps printing new ones.
     *
     * @param count how many of the most recent messages to print, or null for all
     */
    void show(Integer count) {
        place = files.at(fromUs);
        if (count != null) {
            keepLast(count);
        }
        if (shell.writesTable()) {
            MessageDrawing drawing = new MessageDrawing(shell.console(), filter.nodes(), hasServices);
            tell(message -> print(drawing.draw(message)), mark -> print(drawing.draw(mark)));
        } else {
            write();
        }
    }

    /** Advances the start position so that only the last {@code count} matching messages remain. */
    private void keepLast(int count) {
        MessageFilter ofServices = new MessageFilter(filter.nodes(), Set.of(MessageFilter.SERVICES), Set.of());
        int[] left = {count};
        place = files.backward(end, place, filter, message -> {
            hasServices = hasServices || left[0] > 0 && ofServices.test(message);
            fromUs = --left[0] == 0 ? message.loggedUs() : fromUs;
            return left[0] >= 0;
        });
    }

    private void print(List<String> lines) {
        lines.forEach(line -> shell.console().print(line + "\n"));
    }

    private void write() {
        try (Rows rows = shell.rows(
                "messages",
                Column.text("time"),
                Column.number("number"),
                Column.text("from"),
                Column.text("to"),
                Column.text("type"),
                Column.text("fate"),
                Column.number("delay_us"),
                Column.text("body"))) {
            tell(
                    message -> rows.row(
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

    private void tell(Consumer<LoggedMessage> messages, Consumer<Mark> marks) {
        ArrayDeque<Mark> waiting = new ArrayDeque<>();
        while (true) {
            // The program host logs messages with a short delay. Hold back recent markers, so that they are not printed
            // ahead of earlier messages.
            long settledUs = follows ? (System.currentTimeMillis() - STEP_MS) * 1000 : untilUs;
            history.marks().stream()
                    .filter(mark -> mark.atUs() >= fromUs && known.add(mark))
                    .forEach(waiting::add);
            place = files.forward(place, end, filter, message -> {
                release(waiting, message.loggedUs() - 1, marks);
                messages.accept(message);
                hasFound = true;
                return !shell.isCancelled();
            });
            release(waiting, settledUs, marks);
            shell.console().flush();
            if (!follows && !shell.isCancelled()) { // If the command was cancelled, the pause below aborts it.
                break;
            }
            shell.pause(STEP_MS);
        }
        if (!hasFound) {
            noteNone();
        }
    }

    private static void release(ArrayDeque<Mark> waiting, long untilUs, Consumer<Mark> marks) {
        while (!waiting.isEmpty() && waiting.peek().atUs() <= untilUs) {
            marks.accept(waiting.remove());
        }
    }

    private void noteNone() {
        LoggedMessage first = files.first();
        LoggedMessage last = files.last();
        shell.note(
                first == null || last == null
                        ? "No message has been logged yet."
                        : "No message matches. The log goes from "
                                + ProgramDiagnostic.formatTimeOfDay(first.loggedUs() / 1000) + " to "
                                + ProgramDiagnostic.formatTimeOfDay(last.loggedUs() / 1000) + ".");
    }
}
