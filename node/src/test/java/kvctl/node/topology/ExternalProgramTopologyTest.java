package kvctl.node.topology;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests topologies whose nodes run an external program instead of the built-in store. */
final class ExternalProgramTopologyTest {
    private static final String NODES = "cluster: mine\nnodes:\n  n1:\n  n2: { port: 9000 }\n";

    @Test
    void externalProgramRunsAsOneGroupInTopologyFileDirectory(@TempDir Path dir) throws Exception {
        String command = "./my-raft --id {name} '{data}' # \"x\": y";
        Path file = dir.resolve("t.yaml");
        Files.writeString(file, NODES + "program: '" + command.replace("'", "''") + "'\n");
        Topology topology = Topology.read(file);
        assertThat(topology.program().command()).isEqualTo(command);
        assertThat(topology.program().folder()).isEqualTo(dir.toString());
        assertThat(topology.shardMap().isOfPrograms()).isTrue();
        assertThat(topology.shardMap().groups().get(0).nodeIds()).containsExactly(1, 2);
        assertThat(Topology.parse("t.yaml", topology.toYaml())).isEqualTo(topology);
        assertThat(Topology.defaults("demo", 1, 1, 7101).shardMap().isOfPrograms())
                .isFalse();
    }

    /** The escapes {@code \N}, {@code \L} and {@code \P} are line breaks in YAML 1.1, but not in YAML 1.2. */
    @ParameterizedTest
    @ValueSource(strings = {" \\N b", "a\\Lb", "a \\P b", "0x1f", "1_000", "null", "~", "a\\nb", "a\\n\\Lb"})
    void commandSurvivesWritingAndReading(String escapedCommand) {
        Topology topology = Topology.parse("t.yaml", NODES + "program: \"" + escapedCommand + "\"\n");
        assertThat(Topology.parse("t.yaml", topology.toYaml())).isEqualTo(topology);
    }

    @Test
    void storeSettingsAndRemoteHostsAreRejected() {
        assertThatThrownBy(() -> Topology.parse("t.yaml", NODES + "program: ./a\nshards: 4\n"))
                .hasMessageContaining("'shards' is a setting of the built-in store, not of a program.");
        assertThatThrownBy(() -> Topology.parse("t.yaml", NODES + "  n3: { host: 10.0.0.1 }\nprogram: ./a\n"))
                .hasMessageContaining("unknown field 'host'");
        assertThatThrownBy(() -> Topology.parse("t.yaml", NODES + "program: { folder: x }\n"))
                .hasMessageContaining("'program' needs its command");
    }
}
