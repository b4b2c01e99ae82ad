package kvctl.cluster.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import kvctl.cluster.local.NodeRun.State;
import kvctl.protocol.Fault;
import kvctl.protocol.Request;
import kvctl.text.UserException;
import org.junit.jupiter.api.Test;

/** Tests the serialization and format version check of checkpoint manifests. */
final class CheckpointManifestTest {
    private static final CheckpointManifest MANIFEST = new CheckpointManifest(
            5,
            1 << 20,
            new Launch(Optional.empty(), List.of("-Da=b c"), true),
            Map.of("n1", State.RUNNING, "n.2", State.DIED, "n-3", State.PAUSED),
            Map.of("g1", "n1", "controller", "n-3"),
            List.of(
                    new Request.InjectFault(
                            "f1",
                            "isolate n1 --seed 5",
                            List.of(new Fault.Cut(1, 2), new Fault.Cut(2, 1), new Fault.Drop(1, 3, 55)),
                            0,
                            5),
                    new Request.InjectFault("f2", "", List.of(new Fault.SlowDisk(3, 50)), 1_234, Long.MIN_VALUE)));

    @Test
    void manifestSurvivesRoundTrip() {
        assertThat(CheckpointManifest.fromProperties(MANIFEST.toProperties())).isEqualTo(MANIFEST);
        assertThat(MANIFEST.nodesInState(State.PAUSED)).containsExactly("n-3");
    }

    @Test
    void rejectsManifestFromNewerRelease() {
        Properties newerFormat = new Properties();
        newerFormat.setProperty("format", "2");
        assertThatThrownBy(() -> CheckpointManifest.fromProperties(newerFormat))
                .isInstanceOf(UserException.class)
                .hasMessageContaining("newer release");
    }
}
