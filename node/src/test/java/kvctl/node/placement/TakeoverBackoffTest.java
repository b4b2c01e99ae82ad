package kvctl.node.placement;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import kvctl.node.control.ControlMessage.LatencyReport;
import kvctl.node.control.ControlMessage.LinkLatency;
import org.junit.jupiter.api.Test;

/** Tests when a takeover counts as successful. */
class TakeoverBackoffTest {
    private static final int ROUND_MS = 100;
    private static final int MEASUREMENT_MS = LatencyWindow.SIZE * ROUND_MS;
    private static final int OBSERVER = 3;
    private static final int IDLE_NODE = 2;

    @Test
    void M18_laterLeaderEndsTheTrialOnlyOnceItHasBeenMeasuredUnderTheLoad() {
        TakeoverBackoff backoff = new TakeoverBackoff(ROUND_MS);
        backoff.onLeaderChanged(new LeaderScore(List.of(OBSERVER), 200, true, false, true, true), 0);
        long balancedMs = 2 * MEASUREMENT_MS;
        backoff.onLeaderChanged(new LeaderScore(List.of(), 0, false, false, true, false), balancedMs);
        List<LinkLatency> fastLink = List.of(new LinkLatency(IDLE_NODE, 5, 5));
        LatencyComparison links = new LatencyComparison(
                Map.of(OBSERVER, new LatencyReport(0, 0, false, false, List.of(1), fastLink, List.of())), Set.of());

        backoff.update(links, IDLE_NODE, balancedMs + ROUND_MS);
        assertThat(backoff.isOnTrial()).isTrue();
        backoff.update(links, IDLE_NODE, balancedMs + MEASUREMENT_MS);
        assertThat(backoff.isOnTrial()).isFalse();
    }
}
