package kvctl.node.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import java.util.List;
import java.util.stream.LongStream;
import kvctl.node.controller.PlacementComparison.Outcome;
import kvctl.node.controller.PlacementComparison.Strategy;
import kvctl.protocol.Change;
import kvctl.protocol.Placement;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;

/** Tests the comparison of placements for a third group that joins a cluster with 16 shards. */
final class PlacementComparisonTest {
    private static List<Outcome> compareJoin(Placement placement, int weight, long keysPerShard, int extraVnodes) {
        Response.Reconfigured plan = (Response.Reconfigured) new ControllerFixture(16, 2, placement)
                .applyChange(new Change.Join(List.of(new Change.NewGroup("g3", List.of(1), weight))));
        long[] keys = LongStream.generate(() -> keysPerShard).limit(16).toArray();
        return PlacementComparison.compare(plan.before(), plan.after(), keys, extraVnodes);
    }

    @Test
    void modNMovesMostKeysAndVirtualNodesMakeRingEven() {
        assertThat(compareJoin(Placement.BALANCED, 1, 10, 1))
                .extracting(Outcome::strategy, Outcome::vnodes, Outcome::isActual, Outcome::movedKeys, Outcome::maxLoad)
                .containsExactly(
                        tuple(Strategy.MOD_N, 0, false, 100L, 1.125),
                        tuple(Strategy.RING, 1, false, 10L, 1.875),
                        tuple(Strategy.RING, 128, false, 50L, 1.125),
                        tuple(Strategy.BALANCED, 0, true, 50L, 1.125));
    }

    @Test
    void emptyRingClusterIsComparedByShards() {
        assertThat(compareJoin(new Placement(1), 1, 0, 1))
                .extracting(Outcome::strategy, Outcome::isActual, Outcome::movedShards, Outcome::maxLoad)
                .containsExactly(
                        tuple(Strategy.MOD_N, false, 10, 1.125),
                        tuple(Strategy.RING, true, 1, 1.875),
                        tuple(Strategy.BALANCED, false, 5, 1.125));
    }

    @Test
    void fairShareFollowsWeightAndOversizedRingIsOmitted() {
        assertThat(compareJoin(Placement.BALANCED, 2, 10, 0).get(2).maxLoad()).isEqualTo(1.0);
        assertThat(compareJoin(Placement.BALANCED, 1_000_000, 10, 0))
                .extracting(Outcome::strategy)
                .containsExactly(Strategy.MOD_N, Strategy.BALANCED);
    }
}
