package kvctl.cli.command.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kvctl.node.topology.Topology;
import org.junit.jupiter.api.Test;

/** Tests the commands and changed settings that {@link TopologyDiff} derives from an edited topology file. */
class TopologyDiffTest {
    private static final String BEFORE = """
            cluster: lab
            nodes: { a: { port: 7201 }, b: { port: 7202 }, c: { port: 7203 } }
            groups: { g1: [a, b, c], g2: [a, b, c] }
            """;

    private static List<String> commands(String after) {
        Topology now = Topology.parse("t.yaml", BEFORE);
        Topology wanted = Topology.parse("t.yaml", after);
        return TopologyDiff.commands(now.shardMap(), wanted, List.of("a", "b", "c")::contains, "b"::equals).stream()
                .map(words -> String.join(" ", words))
                .toList();
    }

    @Test
    void aFileThatSaysTheSameWantsNothing() {
        assertThat(commands(BEFORE)).as("but a node that is down").containsExactly("start b");
    }

    @Test
    void aNodeInPlaceOfAnotherComesBeforeThatOneGoes() {
        assertThat(commands("""
                        cluster: lab
                        nodes: { a: { port: 7201 }, b: { port: 7202 }, d: { port: 7204 } }
                        groups: { g1: [a, b, d], g2: [a, b, d] }
                        """))
                .containsExactly(
                        "start b",
                        "node add d --port 7204 --empty",
                        "replica move g1 c d --wait",
                        "replica move g2 c d --wait",
                        "node remove c");
    }

    @Test
    void theControllerIsAGroupLikeTheOthers() {
        assertThat(commands(BEFORE + "controller: [b]\n"))
                .containsExactly("start b", "replica remove controller a c --yes --wait");
    }

    @Test
    void whatTakesAStartIsNamed() {
        Topology now = Topology.parse("t.yaml", BEFORE);
        assertThat(TopologyDiff.settings(now, Topology.parse("t.yaml", BEFORE))).isEmpty();
        String after = BEFORE.replace("7202", "7302") + "node: { heap: 256m }\nread: stale\nack: leader\n";
        assertThat(TopologyDiff.settings(now, Topology.parse("t.yaml", after)))
                .containsExactly("ack", "address of b", "heap", "read");
    }

    @Test
    void groupsGrowShrinkComeAndGo() {
        assertThat(commands("""
                        cluster: lab
                        nodes: { a: { port: 7201 }, b: { port: 7202 }, c: { port: 7203 }, d: { port: 7204 }, e: { port: 7205 } }
                        groups: { g1: [a, b, c, d, e], g3: [c, d, e] }
                        """))
                .containsExactly(
                        "start b",
                        "node add d --port 7204 --empty",
                        "node add e --port 7205 --empty",
                        "replica add g1 d e --wait",
                        "join g3 c d e --wait",
                        "leave g2 --wait");
        assertThat(commands("cluster: lab\nnodes: { a: { port: 7201 } }\ngroups: { g1: [a], g2: [a] }\n"))
                .containsExactly(
                        "replica remove g1 b c --yes --wait",
                        "replica remove g2 b c --yes --wait",
                        "node remove b --yes",
                        "node remove c --yes");
    }
}
