package kvctl.cli.ui.timeline;

import java.util.ArrayList;
import java.util.List;
import kvctl.cli.core.monitor.MessageFilter;
import kvctl.cli.core.monitor.MessageText;
import kvctl.cli.core.monitor.StageHistory.Mark;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.cli.core.output.TextWidth;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.LoggedMessage.Outcome;
import kvctl.node.external.ProgramDiagnostic;

/**
 * Renders messages as a sequence diagram for a terminal. Each message is one line, with an arrow from the sender's
 * column to the receiver's.
 */
final class MessageDrawing {
    private static final int TIME_WIDTH = 12;
    private static final String GAP = "  ";
    private static final int NAME_MOST = 10;
    private static final int TEXT_LEAST = 20;

    /** The number of lines after which the column header is repeated, so that it is visible on every screen. */
    private static final int HEAD_EVERY = 20;

    private final Console console;
    private final List<String> nodes;
    private final int columns;
    private final List<String> lanes = new ArrayList<>();
    private final List<Integer> places = new ArrayList<>();
    private final StringBuilder head = new StringBuilder();
    private int sinceHead = HEAD_EVERY;
    private long shownMs = -1;
    private String shownTime;

    /**
     * Creates a diagram with a column for the clients and one for each node.
     *
     * @param hasServices whether to add the services column now; otherwise it is added when a message first needs it
     */
    MessageDrawing(Console console, List<String> nodes, boolean hasServices) {
        this.console = console;
        this.nodes = nodes;
        this.columns = console.columns() - 1;
        addLane(MessageFilter.CLIENTS);
        nodes.forEach(this::addLane);
        if (hasServices) {
            addLane(MessageFilter.SERVICES);
        }
    }

    private void addLane(String name) {
        int step = Math.max(3, Math.min(8, columns / 3 / (nodes.size() + 1)));
        int place = places.isEmpty() ? 0 : Math.max(places.get(places.size() - 1) + step, head.length() + 1);
        head.append(" ".repeat(place - head.length())).append(TextWidth.cut(name, NAME_MOST));
        lanes.add(name);
        places.add(place);
        sinceHead = HEAD_EVERY;
    }

    private int place(String name) {
        String lane = MessageFilter.lane(nodes, name);
        if (!lanes.contains(lane)) {
            addLane(lane);
        }
        return places.get(lanes.indexOf(lane));
    }

    List<String> draw(LoggedMessage message) {
        int from = place(message.from());
        int to = place(message.to());
        StringBuilder bars = new StringBuilder(" ".repeat(places.get(places.size() - 1) + 2));
        places.forEach(place -> bars.setCharAt(place, '|'));
        String arrow = arrow(message, to - from);
        int left = Math.min(from, to);
        Color ink = MessageText.isLost(message)
                ? Color.RED
                : message.outcome() == Outcome.HELD ? Color.YELLOW : Color.PLAIN;
        String picture = console.paint(Color.DIM, bars.substring(0, left))
                + console.paint(ink, arrow)
                + console.paint(Color.DIM, bars.substring(left + arrow.length()));

        int room = Math.max(TEXT_LEAST, columns - TIME_WIDTH - GAP.length() - bars.length() - 1);
        String type = TextWidth.cut(MessageText.shown(message.type()), room);
        String fate = MessageText.fate(message);
        String other = nodes.contains(message.from()) ? message.to() : message.from();
        String who = nodes.contains(other) ? "" : " " + MessageText.shown(other);
        String aside = TextWidth.cut(who + (fate.isEmpty() ? "" : " (" + fate + ")"), room - TextWidth.of(type));
        String gist = MessageText.gist(message);
        String rest = gist.isEmpty() ? "" : TextWidth.cut(" " + gist, room - TextWidth.of(type + aside));

        List<String> lines = new ArrayList<>();
        if (sinceHead++ >= HEAD_EVERY) {
            lines.add(" ".repeat(TIME_WIDTH) + GAP + console.paint(Color.BOLD, head.toString()));
            sinceHead = 1;
        }
        lines.add(time(message.loggedUs()) + GAP + picture + " " + console.paint(Color.BOLD, type)
                + console.paint(ink, aside) + rest);
        return lines;
    }

    /**
     * Returns the arrow for a message, as the text from the leftmost of its two columns to the rightmost.
     *
     * @param distance the receiver's column minus the sender's; negative if the arrow points left
     */
    private static String arrow(LoggedMessage message, int distance) {
        boolean isHeld = message.outcome() == Outcome.HELD;
        String tip = MessageText.isLost(message) ? "x" : distance > 0 ? ">" : "<";
        String shaft = (isHeld ? "." : "-").repeat(Math.max(0, Math.abs(distance) - 2));
        return distance == 0 ? "o" + tip : distance > 0 ? "o" + shaft + tip + "|" : "|" + tip + shaft + "o";
    }

    /**
     * Renders a marker (a warning or a node state change). The text is wrapped instead of truncated, because markers
     * are what the reader is looking for.
     */
    List<String> draw(Mark mark) {
        List<String> lines = new ArrayList<>();
        String sign = mark.isWrong() ? "!! " : "-- ";
        int room = Math.max(TEXT_LEAST, columns - TIME_WIDTH - GAP.length() - sign.length());
        for (String part : TextWidth.wrapped(mark.text(), room)) {
            String time = lines.isEmpty() ? time(mark.atUs()) : " ".repeat(TIME_WIDTH);
            lines.add(time + GAP + console.paint(mark.isWrong() ? Color.RED : Color.YELLOW, sign + part));
        }
        sinceHead += lines.size();
        return lines;
    }

    private String time(long atUs) {
        if (atUs / 1000 != shownMs) {
            shownMs = atUs / 1000;
            shownTime = console.paint(Color.DIM, ProgramDiagnostic.formatTimeOfDay(shownMs));
        }
        return shownTime;
    }
}
