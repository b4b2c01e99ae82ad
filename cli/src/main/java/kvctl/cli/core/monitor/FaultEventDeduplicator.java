package kvctl.cli.core.monitor;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import kvctl.cli.core.monitor.LiveCluster.Happened;

/** Who has told of each fault's beginning and end: it is one, and all nodes tell. */
public final class FaultEventDeduplicator {
    private final Map<String, Set<Integer>> told = new HashMap<>();

    /** @param each of a fault; to be asked of all in the order in which they are told */
    public boolean isFirst(Happened each) {
        String what = each.event().kind() + " " + EventText.faultId(each.event());
        Set<Integer> tellers = told.computeIfAbsent(what, fault -> new HashSet<>());
        boolean again = !tellers.add(each.nodeId()); // The id was given anew.
        if (again) {
            tellers.clear();
            tellers.add(each.nodeId());
        }
        return again || tellers.size() == 1;
    }
}
