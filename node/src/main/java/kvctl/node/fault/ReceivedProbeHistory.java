package kvctl.node.fault;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.Limits;
import kvctl.protocol.Response;

/** Records the most recent connectivity probes received from other nodes. This class is thread-safe. */
public final class ReceivedProbeHistory {
    private record ProbeArrival(int from, long number, long atMs) {}

    private final ArrayDeque<ProbeArrival> arrivals = new ArrayDeque<>();

    public synchronized void recordArrival(int from, long number, long nowMs) {
        if (arrivals.size() == Limits.MAX_RETAINED_PROBES) {
            arrivals.poll();
        }
        arrivals.add(new ProbeArrival(from, number, nowMs));
    }

    synchronized List<Response.Probe> list(long nowMs) {
        List<Response.Probe> list = new ArrayList<>();
        for (ProbeArrival each : arrivals) {
            list.add(new Response.Probe(each.from, each.number, Math.max(0, nowMs - each.atMs)));
        }
        return list;
    }
}
