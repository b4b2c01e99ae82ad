package kvctl.node.controller;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.IntStream;
import kvctl.protocol.ShardMap;
import kvctl.raft.Entry;
import org.junit.jupiter.api.Test;

/** Tests when the controller's leader can be certain that a command will take effect. */
final class EffectPredictionTest {
    @Test
    void onlyTheEndOfTheLastMigrationDelaysACancellation() {
        ControllerFixture fixture = new ControllerFixture(16, 2);
        fixture.applyChange(ControllerFixture.newLeaveChange("g2"));
        Controller controller = fixture.controller();
        ShardMap map = controller.shardMap();
        List<Entry> moved = IntStream.range(0, 16)
                .filter(shard -> map.taker(shard) != null)
                .mapToObj(shard -> Entry.ofCommand(2 + shard, 1, Controller.encodeShardMoved(shard, map.number())))
                .toList();
        List<Entry> allButOne = moved.subList(1, moved.size());
        byte[] cancel = Controller.encodeCancelMigrations(map.number());

        assertThat(controller.isPredictionValidAfter(allButOne)).isTrue();
        assertThat(controller.isPredictionValidAfter(moved)).isFalse();

        allButOne.forEach(entry -> fixture.apply(entry.command()));
        assertThat(controller.responseIfNoOp(cancel)).isNull();
        fixture.apply(moved.get(0).command());
        assertThat(controller.responseIfNoOp(cancel)).isEqualTo(fixture.apply(cancel));
    }
}
