package kvctl.node.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import kvctl.protocol.Placement;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the topology fields {@code placement} and {@code vnodes}. */
final class RingTopologyTest {
    private static Topology parse(String fields) {
        return Topology.parse("demo.yaml", "{ nodes: 3, " + fields + " }");
    }

    @Test
    void ringHasItsOwnDefaultsAndSurvivesCopies() {
        Topology ring = parse("placement: ring");
        assertThat(ring.shards()).isEqualTo(256);
        assertThat(ring.shardMap().placement()).isEqualTo(new Placement(128));
        Topology copy = parse("placement: ring, vnodes: 4")
                .withCluster("other")
                .adding(4, "n4", "h", 1)
                .removing(4);
        assertThat(Topology.parse("copy.yaml", copy.toYaml()).placement()).isEqualTo(new Placement(4));
    }

    @Test
    void balancedTopologyIsWrittenWithoutFieldsThatOlderReleasesReject() {
        assertThat(parse("placement: balanced").toYaml())
                .doesNotContain("placement", "vnodes")
                .contains("shards: 16");
    }

    @Test
    void groupsWithoutShardsCauseWarning() {
        assertThat(parse("placement: ring, vnodes: 1, shards: 16, groups: 5").warnings())
                .singleElement()
                .asString()
                .startsWith("1 of 5 groups will have no shards");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '"',
            value = {
                "placement: hash | 'placement' must be balanced or ring, not 'hash'.",
                "vnodes: 8 | 'vnodes' needs 'placement: ring'.",
                "placement: ring, vnodes: 0 | 'vnodes' must be a whole number from 1 to 1024",
                "placement: ring, vnodes: 1024, groups: 65 | with 65 groups, 'vnodes' can be at most 1008."
            })
    void invalidFieldsAreReported(String fields, String message) {
        assertThatThrownBy(() -> parse(fields))
                .isInstanceOf(TopologyException.class)
                .hasMessageContaining(message);
    }
}
