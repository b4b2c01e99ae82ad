package kvctl.cli.core.monitor;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import kvctl.cli.core.monitor.LiveCluster.Happened;

/**
 * Deduplicates fault events. Every node reports the start and the removal of a fault, but each should be shown only
 * once.
 */
public final class FaultEventDeduplicator {
    private final Map<String, Set<Integer>> told = new HashMap<>();

    /**
     * Returns whether this is the first report of a fault's start or removal. Must be called for every fault event, in
     * the order in which the events are shown.
     */
    public boolean isFirst(Happened each) {
        String what = each.event().kind() + " " + EventText.faultId(each.event());
        Set<Integer> tellers = told.computeIfAbsent(what, fault -> new HashSet<>());
        // A second report from the same node means that the fault id was reused.
        boolean again = !tellers.add(each.nodeId());
        if (again) {
            tellers.clear();
            tellers.add(each.nodeId());
        }
        return again || tellers.size() == 1;
    }
}
