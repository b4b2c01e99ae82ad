package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests the behaviour of released command-line options that no other test covers, on a simulated four-node cluster with
 * virtual time.
 */
final class ReleasedOptionsTest {
    @TempDir
    Path home;

    private SimulatedShell kvctl;

    @BeforeEach
    void startCluster() {
        kvctl = new SimulatedShell(3, 4, home);
    }

    @AfterEach
    void stopCluster() {
        kvctl.close();
    }

    private String runAndGetOutput(String line) {
        return kvctl.run(line).assertSuccess().out();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "clock n1 rate 1.5",
                "disk n2 slow 5ms",
                "drop n1-n2 10%",
                "delay n1-n2 5ms",
                "duplicate n1-n2 10%",
                "reorder n1-n2 10%",
                "partition 'n1'"
            })
    void faultIsRemovedAfterItsDuration(String fault) {
        runAndGetOutput(fault + " --for 2s");

        runAndGetOutput("sleep 1s");
        assertThat(runAndGetOutput("faults --no-header")).contains(fault);
        runAndGetOutput("sleep 1100ms");
        assertThat(runAndGetOutput("faults --no-header")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "cut leader:g1>all",
                "clog leader:g1>all",
                "drop leader:g1>all 100%",
                "delay leader:g1>all 5s",
                "partition leader:g1",
                "disk leader:g1 full",
                "clock leader:g1 rate 0.01"
            })
    void faultWithFollowOptionMovesToNewLeaderAfterDeposingOldOne(String fault) {
        SimulatedShell.CommandResult result =
                kvctl.run(fault + " --follow --for 5s").assertSuccess();

        assertThat(result.err()).contains("f1 is now ");
        assertThat(runAndGetOutput("faults --no-header")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"duplicate leader:g1>all 50%", "reorder leader:g1>all 10%"})
    void faultWithFollowOptionMovesToNewLeaderAfterOldOneIsKilled(String fault) {
        runAndGetOutput("transfer g1 n1");
        kvctl.cluster().later(500, () -> kvctl.cluster().kill(List.of("n1")));

        assertThat(kvctl.run(fault + " --follow --for 5s").assertSuccess().err())
                .containsPattern("f1 is now \\w+ 'n[23]>");
    }

    @Test
    void oneWayPartitionCutsHalfAsManyLinksAsTwoWay() {
        assertThat(runAndGetOutput("partition n1 --one-way -o json")).contains("\"rules\":3");
        assertThat(runAndGetOutput("partition n1 -o json")).contains("\"rules\":6");
    }

    @ParameterizedTest
    @CsvSource({
        "replica add g1 n4, n1 n2 n3 n4",
        "replica remove g1 n3 --yes, n1 n2",
        "replica move g1 n3 n4, n1 n2 n4",
        "rebalance --without n3, n1 n2 n4"
    })
    void replicaCommandsSupportPlanAndExpectAndNoWaitOptions(String change, String nodes) {
        String before = runAndGetOutput("query");

        runAndGetOutput(change + " --plan");
        kvctl.run(change + " --expect 7").assertExitCode(7);
        assertThat(runAndGetOutput("query")).isEqualTo(before);

        runAndGetOutput(change + " --expect 1 --no-wait");
        runAndGetOutput("wait migrated");
        assertThat(runAndGetOutput("query")).contains("g1\t1\t" + nodes + "\t");
    }

    @Test
    void rebalanceWithWaitBlocksUntilComplete() {
        runAndGetOutput("rebalance --without n3 --wait");

        runAndGetOutput("wait migrated --timeout 20ms");
        assertThat(runAndGetOutput("query")).doesNotContain("n3");
    }

    @Test
    void groupLeaveFailsIfExpectedConfigNumberDiffers() {
        String configNumber =
                runAndGetOutput("join g2 n1 n2 n3 --wait").replaceFirst("(?s)^configuration (\\d+).*", "$1");
        String joined = runAndGetOutput("query");

        runAndGetOutput("leave g2 --plan");
        kvctl.run("leave g2 --expect 1").assertExitCode(7);
        assertThat(runAndGetOutput("query")).isEqualTo(joined);

        runAndGetOutput("leave g2 --wait --expect " + configNumber);
        assertThat(runAndGetOutput("query")).doesNotContain("g2");
    }

    @Test
    void casAndAppendReadValueFromFile() throws IOException {
        Path file = Files.writeString(home.resolve("value"), "ab");

        runAndGetOutput("cas city 0 --from-file " + file);
        runAndGetOutput("append city --from-file " + file);

        assertThat(runAndGetOutput("get city")).isEqualTo("abab");
    }

    @ParameterizedTest
    @ValueSource(strings = {"cas city 1 Agra", "delete city"})
    void writeRetriedWithSameRequestIdIsNotAppliedTwice(String write) {
        runAndGetOutput("put city Delhi");
        runAndGetOutput("delay all 200ms");
        String stderr = kvctl.run(write + " --timeout 100ms").assertExitCode(6).err();
        runAndGetOutput("heal");
        runAndGetOutput("sleep 1s");
        runAndGetOutput("put city Pune");

        runAndGetOutput(write + " --request-id " + stderr.replaceFirst("(?s).*\\(request ([^)]+)\\).*", "$1"));

        assertThat(runAndGetOutput("get city")).isEqualTo("Pune");
    }
}
