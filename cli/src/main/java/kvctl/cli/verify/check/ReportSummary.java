package kvctl.cli.verify.check;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;
import kvctl.check.History;
import kvctl.check.Operation;
import kvctl.check.Verdict;
import kvctl.cli.core.output.PageText;
import kvctl.cli.verify.workload.Timeline;

/**
 * Renders the parts of the HTML check report that are readable without JavaScript: the verdict with its statistics, and
 * a table of the failing window (the smallest set of operations that shows the violation).
 */
final class ReportSummary {
    /**
     * Faults, elections and shard migrations up to this long before the failing window are listed as possible causes.
     */
    private static final long BEFORE_NS = 1_000_000_000;

    private static final int AROUND_MAX = 12;

    private final Verdict verdict;
    private final History history;
    private final Timeline timeline;
    private final ReportSpan span;
    private final ReportWindow window;

    ReportSummary(Verdict verdict, History history, Timeline timeline) {
        this.verdict = verdict;
        this.history = history;
        this.timeline = timeline;
        this.span = ReportSpan.of(history, timeline);
        this.window = ReportWindow.of(verdict);
    }

    String verdict() {
        String word = verdict.kind().name().toLowerCase(Locale.ROOT);
        String sign = switch (verdict.kind()) {
            case OK -> verdict.stale() ? "✓ as fresh as promised" : "✓ linearizable";
            case VIOLATED -> verdict.stale() ? "✗ older than promised" : "✗ not linearizable";
            case UNKNOWN -> "? not decided";
        };
        String all = verdict.stale()
                ? "Every value that was read existed, no client went back to an older one, and none was older than "
                        + "the limit, if there is one."
                : "For each key there is an order of its operations that explains all answers.";
        String reason = verdict.reason() == null ? all : PageText.shown(span.told(verdict.reason()), 1_500);
        return "<p class=\"badge " + word + "\">" + sign + "</p>\n<p class=\"reason\">" + PageText.html(reason)
                + "</p>\n" + counts();
    }

    private String counts() {
        Verdict.Counts counts = verdict.counts();
        long failed = history.operations().stream()
                .filter(op -> op.outcome() == Operation.Outcome.FAILED)
                .count();
        long unknown = history.operations().stream()
                .filter(op -> op.outcome() == Operation.Outcome.UNKNOWN)
                .count();
        StringBuilder out = new StringBuilder("<dl class=\"counts\">\n");
        fact(out, "operations", number(history.operations().size()), "");
        fact(out, "failed", number(failed), "without effect");
        fact(out, "unknown", number(unknown), "no answer");
        String violated = counts.violated() + " violated, " + counts.undecided() + " not decided";
        fact(out, "keys", number(counts.keys()), violated);
        String by =
                number(counts.byWitness()) + " / " + number(counts.byVersions()) + " / " + number(counts.bySearch());
        fact(out, "keys judged by", by, "log / versions / search");
        fact(out, "time", history.operations().isEmpty() ? "–" : PageText.time(span.lengthNs()), "");
        if (timeline != null) {
            fact(out, "faults", number(timeline.faults().size()), "");
            fact(out, "leader changes", number(timeline.elections().size()), "");
            fact(out, "shard moves", number(timeline.moves().size()), "");
        }
        return out.append("</dl>\n").toString();
    }

    private static void fact(StringBuilder out, String name, String value, String note) {
        out.append("<div><dt>").append(name).append("</dt><dd>").append(value);
        if (!note.isEmpty()) {
            out.append("<small>").append(note).append("</small>");
        }
        out.append("</dd></div>\n");
    }

    private static String number(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    /** Renders the HTML section for the failing window, or returns an empty string if there is no violation. */
    String window() {
        if (window.isEmpty()) {
            return "";
        }
        String before = verdict.stale()
                ? "The last one should have seen a newer value."
                : verdict.anyStart()
                        ? "Whatever the key held before, no order of them explains the answers."
                        : "They are the first operations on the key, and no order of them explains the answers.";
        StringBuilder out = new StringBuilder("<section id=\"failing\">\n<h2>The smallest failing window</h2>\n<p>");
        out.append(PageText.count(window.all(), "operation")).append(" on <code>");
        out.append(PageText.html(PageText.shown(verdict.key(), 200))).append("</code> from ");
        out.append(span.moment(window.fromNs())).append(" on, ");
        out.append(PageText.time(window.toNs() - window.fromNs())).append(" long. ");
        out.append(before).append("</p>\n");
        out.append("<div id=\"windowDrawing\"></div>\n");
        table(out);
        around(out);
        return out.append("</section>\n").toString();
    }

    private void table(StringBuilder out) {
        out.append("<div class=\"scroll\"><table>\n<thead><tr><th>order<th>process<th>called<th>took<th>operation");
        out.append("<th>answer<th>then the key holds<th>");
        out.append(window.rows().stream().anyMatch(ReportSummary::logged) ? "log" : "")
                .append("</tr></thead>\n<tbody>\n");
        for (ReportWindow.Row row : window.rows()) {
            Operation op = row.operation();
            out.append(row.stuck() ? "<tr class=\"stuck\">" : row.step() > 0 ? "<tr>" : "<tr class=\"loose\">");
            cell(out, row.stuck() ? "✗" : row.step() > 0 ? String.valueOf(row.step()) : "–");
            cell(out, op.process() < 0 ? "at first" : "p" + op.process());
            cell(out, span.moment(op.startNs()));
            cell(out, op.endNs() == Operation.OPEN ? "never answered" : PageText.time(op.endNs() - op.startNs()));
            cell(out, ReportText.call(op, window.charsMax()));
            cell(out, ReportText.answer(op, window.charsMax()) + (row.unused() ? " (not used)" : ""));
            String holds = row.holds() == null ? "" : row.holds();
            cell(out, row.stuck() ? "impossible here" + (holds.isEmpty() ? "" : ": the key holds " + holds) : holds);
            cell(out, logged(row) ? "group " + op.groupId() + " #" + op.index() : "");
            out.append("</tr>\n");
        }
        out.append("</tbody></table></div>\n<p class=\"note\">");
        if (window.rows().size() < window.all()) {
            out.append("Shown are the ").append(window.rows().size());
            out.append(" operations nearest to the impossible one. ");
        }
        out.append("The numbers show the longest possible order. ✗ is impossible after it");
        boolean loose = window.rows().stream().anyMatch(row -> row.step() == 0);
        out.append(loose ? "; – fits nowhere in it." : ".");
        if (window.rows().stream().anyMatch(ReportWindow.Row::unused)) {
            out.append(" Not used: the violation remains, whatever operations at the edges of the window returned.");
        }
        out.append("</p>\n");
    }

    private static boolean logged(ReportWindow.Row row) {
        Operation op = row.operation();
        return op.index() != Operation.NO_INDEX && op.groupId() != Operation.NO_GROUP;
    }

    private static void cell(StringBuilder out, String text) {
        out.append("<td>").append(PageText.html(text));
    }

    /**
     * Appends the list of faults, elections and shard migrations that happened during or shortly before the failing
     * window.
     */
    private void around(StringBuilder out) {
        if (timeline == null) {
            return;
        }
        long fromNs = window.fromNs() - BEFORE_NS;
        long toNs = window.toNs();
        List<Event> events = new ArrayList<>();
        for (Timeline.Trouble fault : timeline.faults()) {
            if (fault.fromNs() <= toNs && fault.toNs() >= fromNs) {
                String until = fault.toNs() >= timeline.endNs() ? "to the end" : "until " + span.moment(fault.toNs());
                events.add(new Event(fault.fromNs(), "fault: " + fault.text() + ", " + until));
            }
        }
        Stream.concat(timeline.elections().stream(), timeline.moves().stream())
                .filter(change -> change.atNs() <= toNs && change.atNs() >= fromNs)
                .forEach(change -> events.add(new Event(change.atNs(), change.text())));
        rivals(events);
        events.sort(Comparator.comparingLong(Event::atNs));
        out.append("<h3>Around it</h3>\n");
        if (events.isEmpty()) {
            out.append("<p>No fault, no new leader and no move of a shard, during it or in the second before.</p>\n");
            return;
        }
        List<String> lines = new ArrayList<>();
        for (Event event : events.subList(0, Math.min(AROUND_MAX, events.size()))) {
            lines.add(span.moment(event.atNs()) + "  " + PageText.shown(event.text(), 300));
        }
        if (events.size() > AROUND_MAX) {
            lines.add("and " + (events.size() - AROUND_MAX) + " more");
        }
        out.append(list(lines));
    }

    /**
     * Adds an event for each group that had two leaders at the same time during the failing window. This happens when
     * the old leader has not yet learned that it was deposed.
     */
    private void rivals(List<Event> events) {
        List<Timeline.Lead> near = timeline.leaders().stream()
                .filter(lead -> lead.node() != null && lead.fromNs() <= window.toNs() && lead.toNs() >= window.fromNs())
                .limit(100)
                .toList();
        for (Timeline.Lead old : near) {
            for (Timeline.Lead lead : near) {
                boolean atOnce = old.toNs() > lead.fromNs() && lead.toNs() > old.fromNs();
                if (atOnce && old.group().equals(lead.group()) && old.term() < lead.term()) {
                    events.add(new Event(
                            Math.max(old.fromNs(), lead.fromNs()),
                            "two leaders of " + old.group() + " at once: " + old.node() + " of term " + old.term()
                                    + " and " + lead.node() + " of term " + lead.term()));
                }
            }
        }
    }

    private record Event(long atNs, String text) {}

    /** Renders the lines as an HTML list, or returns an empty string if there are none. */
    static String list(List<String> lines) {
        StringBuilder out = new StringBuilder();
        for (String line : lines) {
            out.append("<li>").append(PageText.html(line)).append("\n");
        }
        return out.isEmpty() ? "" : "<ul>\n" + out + "</ul>\n";
    }
}
