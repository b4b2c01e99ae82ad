package kvctl.node.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import kvctl.node.topology.Topology;
import kvctl.protocol.ShardMap;
import org.junit.jupiter.api.Test;

/** Tests {@link SlotMap} on a cluster of five nodes and three groups, in which no two groups have the same members. */
final class SlotMapTest {
    private static final ShardMap MAP = Topology.parse("five.yaml", """
                    cluster: five
                    shards: 24
                    nodes: { n1: {}, n2: {}, n3: {}, n4: {}, n5: {} }
                    groups: { g1: [n1, n2, n3], g2: [n3, n4, n5], g3: [n5, n1, n4] }
                    """).shardMap();

    @Test
    void eachNodeHasOneRoleAndEachReplicaOneMaster() {
        SlotMap each = SlotMap.of(MAP, Map.of(1, 1, 2, 3, 3, 5), node -> true);
        assertThat(each.leaders()).containsExactly(1, 3, 5);
        assertThat(each.masters()).isEqualTo(Map.of(2, 1, 4, 3));

        SlotMap two = SlotMap.of(MAP, Map.of(1, 3, 2, 3, 3, 5), node -> node != 2);
        assertThat(two.rangesLedBy(3)).extracting(SlotMap.Range::format).containsExactly("0-5461", "5462-10922");
        assertThat(two.masters()).isEqualTo(Map.of(1, 3, 4, 3));
    }

    @Test
    void proxyModeReportsSingleMaster() {
        SlotMap one = SlotMap.of(MAP, Map.of(1, 3, 2, 3, 3, 5), node -> true).withSingleMaster(List.of(1, 3, 4, 5));
        assertThat(one.ranges()).extracting(SlotMap.Range::format).containsExactly("0-16383");
        assertThat(one.leaders()).containsExactly(3);
        assertThat(one.masters()).isEqualTo(Map.of(1, 3, 4, 3, 5, 3));
    }

    @Test
    void groupWithUnknownLeaderReportsNoReplicas() {
        assertThat(SlotMap.of(MAP, Map.of(1, 0, 2, 3, 3, 0), node -> true).masters())
                .isEqualTo(Map.of(4, 3, 5, 3));
    }
}
