package kvctl.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatNullPointerException;

import java.util.List;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.Test;

final class ClusterBuilderTest {
    @Test
    void singleGroupHasReplicaOnEveryNode() {
        assertThat(Cluster.builder().nodes(4).createTopology(List.of(11, 12, 13, 14)))
                .isEqualTo(Topology.parse("test", """
                        cluster: test
                        groups: { g1: [n1, n2, n3, n4] }
                        nodes: { n1: { port: 11 }, n2: { port: 12 }, n3: { port: 13 }, n4: { port: 14 } }
                        """));
    }

    @Test
    void severalGroupsArePlacedRoundRobin() {
        Topology topology = Cluster.builder()
                .nodes(5)
                .groups(2)
                .shards(8)
                .storage(Storage.MEMORY)
                .createTopology(List.of(11, 12, 13, 14, 15));
        assertThat(topology.groups())
                .extracting(Topology.Group::nodeIds)
                .containsExactly(List.of(1, 2, 3), List.of(1, 4, 5));
        assertThat(topology.shards()).isEqualTo(8);
        assertThat(topology.isInMemory()).isTrue();
    }

    @Test
    void invalidSettingsAreRejectedWithTheValidValues() {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Cluster.start(0))
                .withMessage("The number of nodes must be 1 to 9, not 0.");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Cluster.builder().nodes(10))
                .withMessageContaining("1 to 9");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Cluster.builder().groups(0))
                .withMessageContaining("1 to 256");
        assertThatIllegalArgumentException()
                .isThrownBy(() -> Cluster.builder().shards(4097))
                .withMessageContaining("1 to 4096");
        assertThatNullPointerException()
                .isThrownBy(() -> Cluster.builder().storage(null))
                .withMessageContaining("DISK or MEMORY");
    }
}
