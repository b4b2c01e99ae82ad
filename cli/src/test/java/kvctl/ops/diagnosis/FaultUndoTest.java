package kvctl.ops.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import kvctl.TestSet;
import kvctl.cli.SimulatedShell;
import kvctl.node.health.GroupDiagnosis;
import kvctl.protocol.FaultStatus;
import kvctl.sim.SeedRange;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Injects generated faults, and checks that the printed undo and {@code heal NODE} do what they say. */
class FaultUndoTest {
    private static final long SETTLE_MS = 4_000;

    /** Fault commands, in which A and B stand for two different nodes. */
    private static final List<String> FAULTS = List.of(
            "isolate A",
            "partition A | B",
            "partition bridge",
            "cut A B",
            "cut A>B",
            "clog A",
            "delay A 20ms",
            "drop A B 100%",
            "duplicate A 10%",
            "reorder A B 5%",
            "disk full A",
            "disk A slow 5ms",
            "clock A +1s");

    @TempDir
    private Path home;

    static LongStream seeds() {
        return SeedRange.fromProperties(System.getProperties(), TestSet.IS_SOAK ? 100 : 15)
                .seeds();
    }

    @ParameterizedTest
    @MethodSource("seeds")
    void undoRestoresTheDiagnosisAndHealRemovesTheFaultsOfANode(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        int nodeCount = 3 + random.nextInt(3);
        try (SimulatedShell kvctl = SimulatedShell.onTerminal(seed, nodeCount, home)) {
            for (int count = random.nextInt(3); count > 0; count--) {
                kvctl.run(randomFault(random, nodeCount)).assertSuccess();
            }
            List<Object> before = settledState(kvctl);
            SimulatedShell.CommandResult fault =
                    kvctl.run(randomFault(random, nodeCount)).assertSuccess();
            kvctl.cluster().runFor(random.nextInt(4_000));
            String undo =
                    fault.err().replaceFirst("(?s).*undo: kvctl -c \\S+ ", "").strip();
            assertThat(kvctl.run(undo).assertSuccess().out())
                    .startsWith("Healed '")
                    .doesNotContain("Check the network");
            assertThat(settledState(kvctl))
                    .as("after '%s' and '%s'", fault.line(), undo)
                    .isEqualTo(before);

            kvctl.run(fault.line()).assertSuccess();
            String node = "n" + (1 + random.nextInt(nodeCount));
            int nodeId = kvctl.cluster().map().nodeId(node);
            List<FaultStatus> active = kvctl.diagnose().faults();
            String report = kvctl.run("heal " + node).assertSuccess().out().replace('\n', ' ');
            Diagnosis after = kvctl.diagnose();
            for (FaultStatus each : active) {
                boolean isHealed = !ids(after.faults()).contains(each.id());
                List<Boolean> concernsNode = each.rules().stream()
                        .map(rule -> rule.fault().concerns(nodeId))
                        .distinct()
                        .toList();
                if (concernsNode.size() == 1) {
                    assertThat(isHealed).as("%s after 'heal %s'", each, node).isEqualTo(concernsNode.get(0));
                }
                if (isHealed) {
                    assertThat(report).startsWith("Healed '").contains(DiagnosisText.faultName(each));
                }
            }
        }
    }

    private static String randomFault(SplittableRandom random, int nodeCount) {
        int first = random.nextInt(nodeCount);
        int second = (first + 1 + random.nextInt(nodeCount - 1)) % nodeCount;
        return FAULTS.get(random.nextInt(FAULTS.size()))
                .replace("A", "n" + (first + 1))
                .replace("B", "n" + (second + 1));
    }

    /** Returns the parts of the diagnosis that do not depend on which node has won an election. */
    private static List<Object> settledState(SimulatedShell kvctl) {
        kvctl.cluster().runFor(SETTLE_MS);
        Diagnosis diagnosis = kvctl.diagnose();
        return List.of(
                ids(diagnosis.faults()),
                diagnosis.sides(),
                diagnosis.nodes().stream().map(NodeDiagnosis::unreachablePeers).toList(),
                diagnosis.groups().stream()
                        .map(group -> group.state() == GroupDiagnosis.State.NO_MAJORITY)
                        .toList(),
                diagnosis.isHealthy());
    }

    private static List<String> ids(List<FaultStatus> faults) {
        return faults.stream().map(FaultStatus::id).sorted().toList();
    }
}
