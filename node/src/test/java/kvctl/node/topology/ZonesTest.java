package kvctl.node.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import kvctl.node.topology.FailureDomains.Kind;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the settings {@code zone} and {@code replace_after}, and the failure domains that follow from a topology. */
class ZonesTest {
    private static final String NODES =
            "nodes: {a1: {zone: a}, a2: {zone: a}, a3: {zone: a}, b1: {zone: b}, b2: {zone: b}, c1: {zone: c}}\n";

    /** Nodes derive these groups again at every start, so they must be the same in all releases. */
    @Test
    void initialGroupsAndControllerAreSpreadOverZones() {
        Topology topology = Topology.parse("t", NODES + "groups: 3");

        assertThat(topology.controller()).containsExactly(1, 4, 6);
        assertThat(topology.groups())
                .map(Topology.Group::nodeIds)
                .containsExactly(List.of(1, 4, 6), List.of(2, 5, 6), List.of(3, 4, 6));
    }

    @Test
    void hostsAloneDoNotChangeTheInitialGroups() {
        Topology topology = Topology.parse("t", NODES.replace("zone", "host"));

        assertThat(topology.controller()).containsExactly(1, 2, 3);
        assertThat(topology.groups()).map(Topology.Group::nodeIds).containsExactly(List.of(1, 2, 3), List.of(4, 5, 6));
    }

    @ParameterizedTest
    @CsvSource({"10m, 600000", "90 s, 90000", "7d, 604800000", "never, 2147483647", "Off, 2147483647"})
    void settingsSurviveWritingAndAnAddedNodeInheritsNoZone(String text, int ms) {
        Topology topology =
                Topology.parse("t", NODES + "replace_after: " + text).adding(7, "x", "db7", 7101);

        assertThat(topology.service().replaceAfterMs()).isEqualTo(ms);
        assertThat(topology.node(7).settings().zone()).isEmpty();
        assertThat(Topology.parse("t", topology.toYaml())).isEqualTo(topology);
    }

    @Test
    void fileWithoutTheSettingsIsWrittenAsOlderReleasesExpect() {
        assertThat(Topology.parse("t", "nodes: 3").toYaml()).doesNotContain("zone", "replace_after");
    }

    @ParameterizedTest
    @CsvSource({"10", "1s", "8d", "yes"})
    void invalidDelayIsRejected(String text) {
        assertThatThrownBy(() -> Topology.parse("t", NODES + "replace_after: " + text))
                .hasMessageContaining("'replace_after' must be a time from 5s to 7d (such as 10m), or 'never'");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                    {n1: {zone: a}, n2: {zone: a}, n3: {zone: b}}                 | ZONE | 2
                    {n1: {host: x}, n2: {host: X}, n3: {host: y}}                 | HOST | 2
                    {n1: {host: x, zone: a}, n2: {host: y, zone: a}}              | HOST | 2
                    {n1: {host: localhost}, n2: {host: 127.0.0.1}, n3: {port: 1}} | NODE | 3
                    {n1: {zone: a}, n2: {zone: a}}                                | NODE | 2
                    """)
    void domainIsTheWidestOneThatSeparatesSomeNodes(String nodes, Kind kind, int count) {
        FailureDomains domains = FailureDomains.of(
                Topology.parse("t", "nodes: " + nodes).shardMap().nodes());

        assertThat(domains.domains()).hasSize(count).allMatch(domain -> domain.kind() == kind);
    }

    @ParameterizedTest
    @CsvSource({"localhost, 127.0.0.1, true", "db, DB, true", "db1, db2, false"})
    void spellingsOfOneHostAreOneMachine(String first, String second, boolean isOneMachine) {
        Topology topology = Topology.parse("t", "nodes: {n1: {host: %s}, n2: {host: %s}}".formatted(first, second));

        assertThat(topology.isOnOneMachine()).isEqualTo(isOneMachine);
    }

    @Test
    void nodeWithoutZoneIsInItsHostsZoneExceptForTheInitialGroups() {
        Topology topology = Topology.parse(
                "t", "nodes: {n1: {host: x, zone: a}, n2: {host: x}, n3: {host: y, zone: b}, n4: {host: z, zone: c}}");
        FailureDomains domains = FailureDomains.of(topology.shardMap().nodes());

        assertThat(topology.controller()).containsExactly(1, 2, 3);
        assertThat(topology.groups()).map(Topology.Group::nodeIds).containsExactly(List.of(1, 2, 3), List.of(1, 2, 4));
        assertThat(domains.domainOf(2)).isEqualTo(domains.domainOf(1));
    }
}
