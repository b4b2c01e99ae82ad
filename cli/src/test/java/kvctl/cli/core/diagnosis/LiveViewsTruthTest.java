package kvctl.cli.core.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.cli.TestConsole;
import kvctl.cli.core.monitor.ClusterSnapshot;
import kvctl.cli.core.monitor.NodeState;
import kvctl.cli.core.monitor.SimulatedSnapshots;
import kvctl.cli.core.monitor.SnapshotJsonEncoder;
import kvctl.cli.ui.top.TopRenderer;
import kvctl.cli.ui.top.WriteRateTracker;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Compares the screen of {@code top} and the web UI's JSON with the diagnosis that {@code status} shows. */
class LiveViewsTruthTest {
    @ParameterizedTest
    @MethodSource("kvctl.cli.core.diagnosis.DiagnosisTruthTest#seeds")
    void topAndWebUiAgreeWithStatus(long seed, @TempDir Path home) throws JsonProcessingException {
        try (BrokenCluster cluster = new BrokenCluster(seed, home)) {
            Map<String, NodeState> processes = new HashMap<>();
            cluster.down.forEach(node -> processes.put(node, NodeState.KILLED));
            cluster.paused.forEach(node -> processes.put(node, NodeState.PAUSED));
            Diagnosis expected = cluster.kvctl.diagnose();
            ClusterSnapshot snapshot = SimulatedSnapshots.poll(
                    cluster.kvctl.client(), expected.map(), processes, cluster.kvctl.cluster()::runFor);
            try {
                checkTop(snapshot, expected);
                checkWebUi(snapshot, expected);
            } catch (AssertionError e) {
                throw new AssertionError(e.getMessage() + "\n" + cluster.transcript, e);
            }
        }
    }

    private static void checkTop(ClusterSnapshot snapshot, Diagnosis expected) {
        TopRenderer.ViewState view = new TopRenderer.ViewState(0, 0, List.of(), false);
        String screen = String.join(
                "\n", TopRenderer.render(new TestConsole().console(), snapshot, new WriteRateTracker(), view, 300, 40));
        for (NodeDiagnosis node : expected.nodes()) {
            assertThat(screen)
                    .contains("\n  " + node.name() + "  " + node.condition().word());
        }
        for (GroupDiagnosis group : expected.groups()) {
            String state = group.state() != GroupDiagnosis.State.AVAILABLE
                    ? group.state().word()
                    : "(" + (group.margin() == 0 ? "can't lose" : "survives " + group.margin()) + "|.* frozen)";
            assertThat(screen).containsPattern("\n" + group.name() + " .*/s  " + state);
        }
        new DiagnosisText(expected, "")
                .problemSummary()
                .forEach(line -> assertThat(screen).contains(line));
    }

    private static void checkWebUi(ClusterSnapshot snapshot, Diagnosis expected) throws JsonProcessingException {
        JsonNode json = new JsonMapper().readTree(SnapshotJsonEncoder.encodeSnapshot(snapshot, 0, text -> true));
        assertThat(json.get("nodes").findValuesAsText("condition"))
                .isEqualTo(expected.nodes().stream()
                        .map(node -> node.condition().word())
                        .toList());
        assertThat(json.get("groups").findValuesAsText("state"))
                .isEqualTo(expected.groups().stream()
                        .map(group -> group.state().word())
                        .toList());
        assertThat(json.get("sides").findValues("nodes").toString().replace(" ", ""))
                .isEqualTo(expected.sides().toString().replace(" ", ""));
        List<String> sentences = new ArrayList<>();
        json.get("sentences").forEach(sentence -> sentences.add(sentence.asText()));
        assertThat(sentences).isEqualTo(new DiagnosisText(expected, "").problemSummary());
    }
}
