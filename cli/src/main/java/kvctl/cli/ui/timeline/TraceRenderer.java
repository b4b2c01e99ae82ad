package kvctl.cli.ui.timeline;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import kvctl.cli.core.output.Color;
import kvctl.cli.core.output.Console;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Way;

/** Renders a request trace for a terminal, showing how long each step took. */
final class TraceRenderer {
    /** The label for the part of the latency that the node's trace does not account for. */
    static final String TRAVEL = "network and client";

    private static final int BAR_MOST = 40;

    private final Console console;
    private final ShardMap map;

    /**
     * The duration of one step of a request.
     *
     * @param nodeId the node that performed the step
     * @param durationUs microseconds since the previous step or, for a step after the response, since the response
     * @param isAfterResponse whether the step happened after the response was sent
     */
    record Span(String kind, int nodeId, long us, boolean late) {
        double ms() {
            return us / 1_000.0;
        }
    }

    TraceRenderer(Console console, ShardMap map) {
        this.console = console;
        this.map = map;
    }

    /**
     * Converts a trace to spans. The spans up to the response add up to the total latency; time that the node does not
     * account for is attributed to the network and the client.
     *
     * @param nodeId the node that reported the trace
     * @param totalUs the latency measured by the client, or a negative value if no response arrived
     */
    static List<Span> spans(Way way, int nodeId, long wholeUs) {
        // Cap the steps at the total: the client may have received the response before the node read its clock.
        long mostUs = wholeUs < 0 ? Long.MAX_VALUE : wholeUs;
        long atUs = 0;
        boolean answered = false;
        List<Span> spans = new ArrayList<>();
        for (Way.Step step : way.steps()) {
            int who = step.nodeId() == 0 ? nodeId : step.nodeId();
            long untilUs = answered ? step.atUs() : Math.min(step.atUs(), mostUs);
            spans.add(new Span(step.kind(), who, Math.max(0, untilUs - atUs), answered));
            atUs = answered ? atUs : Math.max(atUs, untilUs);
            answered |= step.kind().equals("answered");
        }
        if (wholeUs >= 0) {
            spans.add(0, new Span("way", nodeId, wholeUs - atUs, false));
        }
        return spans;
    }

    List<String> draw(List<Span> spans, boolean writes) {
        long wholeUs =
                spans.stream().filter(span -> !span.late()).mapToLong(Span::us).sum();
        boolean isWhole = !spans.isEmpty() && spans.get(0).kind().equals("way");
        int names = 0;
        int texts = 0;
        for (Span span : spans) {
            names = Math.max(names, map.nodeName(span.nodeId()).length());
            texts = Math.max(texts, span.late() ? 0 : text(span.kind(), writes).length());
        }
        int columns = console.columns();
        int room = Math.max(0, Math.min(BAR_MOST, columns - names - texts - time(0).length() - 7));
        List<String> lines = new ArrayList<>();
        for (Span span : spans) {
            String name = map.nodeName(span.nodeId());
            String text = text(span.kind(), writes);
            String line = time(span.us()) + "  " + name + " ".repeat(names - name.length()) + "  " + text;
            if (span.late()) {
                lines.add(console.paint(Color.DIM, line + " (time since the answer)"));
            } else {
                int bar = wholeUs == 0 ? 0 : (int) Math.round((double) span.us() * room / wholeUs);
                String gap = bar == 0 ? "" : " ".repeat(texts - text.length() + 2);
                lines.add(line + gap + (bar == 0 ? "" : console.paint(Color.CYAN, "#".repeat(bar))));
            }
            if (isWhole && span.kind().equals("answered")) {
                lines.add(console.paint(Color.BOLD, time(wholeUs) + "  total"));
            }
        }
        return lines;
    }

    private static String time(long us) {
        return String.format(Locale.ROOT, "%9.3f ms", us / 1_000.0);
    }

    private static String text(String kind, boolean writes) {
        return switch (kind) {
            case "way" -> TRAVEL;
            case "taken" -> "receives the request";
            case "sent" -> writes ? "sends the entry to its followers" : "asks its followers whether it still leads";
            case "saved" -> "saves the entry";
            case "has" -> "confirms that it saved it, too";
            case "committed" -> "commits it: a majority has it";
            case "applied" -> "applies it";
            case "confirmed" -> "still leads: a majority says so";
            case "read" -> "reads the value";
            case "answered" -> "answers";
            case "steps-down" -> "steps down";
            default -> kind; // A step kind added in a later release.
        };
    }
}
