package kvctl.cli.core.monitor;

import java.util.Comparator;
import java.util.List;
import kvctl.cli.core.monitor.LiveCluster.Happened;
import kvctl.protocol.NodeSight.Event;
import kvctl.protocol.ShardMap;

/** Formats node events as phrases that follow the node's name, such as "votes for n2". */
public final class EventText {
    /** The event kinds in causal order, which is used to sort events that have the same millisecond timestamp. */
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

    /**
     * Returns whether the event reports the start or the removal of a fault. Such events concern a node and its links,
     * not a group.
     */
    public static boolean isOfFault(Event event) {
        return event.kind().equals("fault") || event.kind().equals("healed");
    }

    /**
     * Returns whether the event is a warning about an external program's mistake. Its text consists of full sentences
     * that already name the node.
     */
    public static boolean isRemark(Event event) {
        return event.kind().equals("remark");
    }

    /** Returns whether the event concerns the node as a whole instead of one Raft group. */
    public static boolean isOfNode(Event event) {
        return isOfFault(event) || event.kind().equals("state");
    }

    /** Returns the id of the event's fault, which is the event text up to the first space. */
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
            default -> (event.kind() + " " + event.text()).strip(); // An event kind from a newer release.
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
