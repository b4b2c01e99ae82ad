package kvctl.cli.core.monitor;

import java.util.ArrayDeque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import kvctl.cluster.local.ProgramHostDir;
import kvctl.node.external.LoggedMessage;
import kvctl.node.external.ProgramDiagnostic;

/**
 * Tails the message log of a cluster of external programs and reduces it to a summary that is small enough for the web
 * UI to draw.
 */
final class TrafficWatch {
    private static final int SENT_MOST = 80;
    private static final int TYPES_MOST = 40;
    private static final long SECOND_MS = 1_000;

    private final ProgramHostDir stage;
    private final MessageFiles messages;
    private final ArrayDeque<Counted> lately = new ArrayDeque<>();
    private long place;

    private record Counted(long atMs, Map<String, Integer> byType) {}

    TrafficWatch(ProgramHostDir stage) {
        this.stage = stage;
        this.messages = new MessageFiles(stage.root());
        this.place = messages.end();
    }

    /** Summarizes the messages logged since the previous call. */
    Traffic next(List<String> nodes, long nowMs) {
        Set<Traffic.Sent> sent = new LinkedHashSet<>();
        Map<String, Integer> byType = new TreeMap<>();
        place = Math.min(place, messages.end()); // The log starts over when the cluster is recreated.
        place = messages.forward(place, message -> {
            if (message.outcome() != LoggedMessage.Outcome.HELD) {
                // Skip held messages, which are logged again when they are delivered.
                String type = MessageText.shown(message.type());
                count(byType, type, 1);
                if (sent.size() < SENT_MOST) {
                    String from = MessageFilter.lane(nodes, message.from());
                    String to = MessageFilter.lane(nodes, message.to());
                    sent.add(new Traffic.Sent(from, to, type, MessageText.isLost(message)));
                }
            }
            return true;
        });
        lately.add(new Counted(nowMs, byType));
        lately.removeIf(each -> each.atMs() <= nowMs - SECOND_MS);
        Map<String, Integer> perSecond = new TreeMap<>();
        lately.forEach(each -> each.byType().forEach((type, count) -> count(perSecond, type, count)));
        return new Traffic(
                List.copyOf(sent),
                perSecond,
                stage.remarks(0).stream().map(TrafficWatch::wrong).toList());
    }

    /**
     * Adds to the count of a message type. The number of distinct types is capped, because a program could use a new
     * type for every message.
     */
    private static void count(Map<String, Integer> byType, String type, int count) {
        byType.merge(byType.size() < TYPES_MOST || byType.containsKey(type) ? type : "others", count, Integer::sum);
    }

    private static Traffic.Wrong wrong(ProgramDiagnostic remark) {
        String kind = remark.kind().name().toLowerCase(Locale.ROOT);
        return new Traffic.Wrong(remark.atMs(), ProgramDiagnostic.formatTimeOfDay(remark.atMs()), kind, remark.text());
    }
}
