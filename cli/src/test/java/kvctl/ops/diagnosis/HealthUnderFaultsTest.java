package kvctl.ops.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.stream.Stream;
import kvctl.cli.SimulatedShell;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares {@code wait healthy} and the field {@code healthy} of {@code status} with what requests do. */
final class HealthUnderFaultsTest {
    private SimulatedShell kvctl;

    @BeforeEach
    void startCluster(@TempDir Path home) {
        kvctl = new SimulatedShell(1, 3, home);
        kvctl.run("transfer g1 n1").assertSuccess();
    }

    @AfterEach
    void stopCluster() {
        kvctl.close();
    }

    /** Returns every kind of fault, on the leader and on all nodes. Only external programs can be throttled. */
    static Stream<String> faults() {
        return FaultCommands.KINDS.stream()
                .flatMap(kind -> FaultCommands.of(kind).stream())
                .filter(command -> !command.startsWith("throttle"))
                .flatMap(command -> Stream.of("n1", "all").map(target -> command.replaceAll("LINK|NODE", target)));
    }

    @ParameterizedTest
    @MethodSource("faults")
    void requestsSucceedInAHealthyCluster(String fault) {
        kvctl.run(fault).assertSuccess();

        boolean hasWaited = kvctl.run("wait healthy --timeout 5s").code() == 0;
        boolean isReported = kvctl.run("status -o json").out().contains("\"healthy\":true");
        ShardProbe probe = ShardProbe.run(kvctl.cluster());
        if (!probe.hasNoFailure()) {
            assertThat(hasWaited).as("wait healthy, before %s", probe).isFalse();
            assertThat(isReported).as("status, before %s", probe).isFalse();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"delay all 400ms", "disk all slow 400ms", "drop all 25%", "clock all back 1s", "slow 20"})
    void clusterIsHealthyUnderFaultsThatRequestsSurvive(String fault) {
        kvctl.run(fault).assertSuccess();

        kvctl.run("wait healthy").assertSuccess();
        assertThat(ShardProbe.run(kvctl.cluster()).hasNoFailure()).isTrue();
    }

    @ParameterizedTest
    @ValueSource(strings = {"healthy", "writable"})
    void waitNamesTheFaultThatDropsReplies(String state) {
        kvctl.run("drop n1 replies").assertSuccess();

        assertThat(kvctl.run("wait " + state + " --timeout 3s")
                        .assertExitCode(ExitCode.EXPECTATION.code())
                        .err())
                .contains("'drop n1 replies' is active", "heal");
        assertThat(kvctl.run("status -o json").out()).contains("\"" + state + "\":false");
    }
}
