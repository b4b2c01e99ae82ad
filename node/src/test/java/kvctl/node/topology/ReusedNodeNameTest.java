package kvctl.node.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests topologies in which an added node reuses the name of a removed node. */
class ReusedNodeNameTest {
    private static final String TEXT = """
            cluster: c
            nodes:
              db1: { host: db1 }
              db2: { host: db2 }
              db3.removed-3: { host: db3, removed: true }
              db3: { host: db3, added: true }
            controller: [db1, db2, db3.removed-3]
            groups: { g1: [db1, db2, db3.removed-3] }
            """;

    @Test
    void M11_groupsMustListOriginalNodeWhenItsNameIsReused() {
        Topology topology = Topology.parse("t.yaml", TEXT);
        assertThat(topology.groups().get(0).nodeIds()).containsExactly(1, 2, 3);
        assertThat(Topology.parse("t.yaml", topology.toYaml())).isEqualTo(topology);

        TopologyException problem = catchThrowableOfType(
                TopologyException.class, () -> Topology.parse("t.yaml", TEXT.replace("db3.removed-3]", "db3]")));
        assertThat(problem.problems())
                .extracting(TopologyException.Problem::headline)
                .containsExactly(
                        "t.yaml:7:24: node 'db3' was added later, but 'controller' lists the original nodes: write "
                                + "'db3.removed-3', the node that had this name then.",
                        "t.yaml:8:26: node 'db3' was added later, but group 'g1' lists the original nodes: write "
                                + "'db3.removed-3', the node that had this name then.");
    }

    /**
     * A cluster on one machine can be reconfigured by editing its topology file, so in such a cluster a reused node
     * name refers to the node that currently has it.
     */
    @Test
    void reusedNameRefersToNewNodeInLocalCluster() {
        String text = TEXT.replaceAll("host: db[0-9]", "faults: true").replace("db3.removed-3]", "db3]");
        assertThat(Topology.parse("t.yaml", text).groups())
                .extracting(Topology.Group::nodeIds)
                .containsExactly(List.of(1, 2, 4));
    }

    @Test
    @Tag("ci")
    void M12_onlyCurrentNodesCountTowardLimit(@TempDir Path directory) throws IOException {
        Topology topology = Topology.defaults("c", Topology.MAX_NODES - 1, 2, 7101);
        for (int id = Topology.MAX_NODES; id < Topology.MAX_NODE_ID; id++) {
            topology = topology.adding(id, "replaced", "db-" + id + ".eu-central-1.compute.internal", 7101)
                    .removing(id);
        }
        Topology full = topology.adding(Topology.MAX_NODE_ID, "replaced", "db", 7101);
        assertThat(Topology.read(Files.writeString(directory.resolve("t.yaml"), full.toYaml())))
                .isEqualTo(full);

        String tooMany =
                full.adding(Topology.MAX_NODE_ID + 1, "extra", "db", 7102).toYaml();
        assertThat(catchThrowableOfType(TopologyException.class, () -> Topology.parse("t.yaml", tooMany)))
                .hasMessageContaining("'nodes' has 129 entries that are not removed; 1 to 128 are allowed.");
    }
}
