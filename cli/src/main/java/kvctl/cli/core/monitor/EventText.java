package kvctl.cli.core.monitor;

import java.util.Comparator;
import java.util.List;
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.protocol.NodeSight.Event;
import kvctl.protocol.ShardMap;

/** What a node's events say, in the words of somebody who speaks of that node. */
public final class EventText {
    /** Of what happened in the same millisecond, what leads to the other comes first. */
    private static final List<String> KINDS = List.of(
            "fault",
            "healed",
            "steps-down",
            "silence",
            "hands-over",
            "stands",
            "votes",
            "refuses",
            "leads",
            "follows",
            "shards");

    public static final Comparator<Happened> IN_TIME = Comparator.<Happened>comparingLong(
                    each -> each.event().atMs())
            .thenComparingInt(each -> KINDS.indexOf(each.event().kind()))
            .thenComparingInt(Happened::nodeId)
            .thenComparingLong(each -> each.event().number());

    private EventText() {}

    /** It is of a node and its links, and of no group. */
    public static boolean isOfFault(Event event) {
        return event.kind().equals("fault") || event.kind().equals("healed");
    }

    /** A remark says what a program did wrong, in whole sentences that name the node themselves. */
    public static boolean isRemark(Event event) {
        return event.kind().equals("remark");
    }

    /** It is of no group. */
    public static boolean isOfNode(Event event) {
        return isOfFault(event) || event.kind().equals("state");
    }

    /** The fault's id, which goes to the first blank. */
    static String faultId(Event event) {
        return event.text().split(" ", 2)[0];
    }

    public static String of(ShardMap map, Event event) {
        String peer = map.nodeName(event.peerId());
        return switch (event.kind()) {
            case "fault" -> "fault " + fault(event);
            case "healed" -> "healed " + fault(event);
            case "silence" -> "got no heartbeat for " + event.value() + " ms";
            case "stands" -> "stands for election in term " + event.term();
            case "votes" -> "votes for " + peer;
            case "refuses" -> "refuses to vote for " + peer;
            case "leads" -> event.term() == 0 ? "leads" : "leads in term " + event.term();
            case "follows" -> "follows " + peer;
            case "hands-over" -> "hands leadership to " + peer;
            case "shards" -> "took over " + (event.value() == 1 ? "shard " : "shards ") + event.text();
            case "steps-down" -> "steps down: " + why(event.text());
            case "remark" -> event.text();
            case "state" -> state(event.text());
            default -> (event.kind() + " " + event.text()).strip(); // Of a later release.
        };
    }

    static String state(String now) {
        return switch (now) {
            case "up", "older" -> "is back";
            case "silent" -> "does not respond";
            case "paused" -> "is paused";
            case "killed", "stopped", "running", "starting" -> "is " + now;
            default -> "is down";
        };
    }

    private static String fault(Event event) {
        String id = faultId(event);
        String asked = event.text()
                .substring(id.length())
                .replaceFirst(" --seed \\d+", "")
                .strip();
        return asked.isEmpty() ? id : id + ": " + asked;
    }

    private static String why(String reason) {
        return switch (reason) {
            case "newer-term" -> "there is a newer term";
            case "no-majority" -> "it can't reach a majority";
            case "removed" -> "it was removed from the group";
            default -> reason;
        };
    }
}
