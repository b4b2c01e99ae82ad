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
    void up() {
        kvctl = new SimulatedShell(3, 4, home);
    }

    @AfterEach
    void down() {
        kvctl.close();
    }

    private String out(String line) {
        return kvctl.run(line).succeeds().out();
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
    void aFaultEndsByItselfAfterItsTime(String fault) {
        out(fault + " --for 2s");

        out("sleep 1s");
        assertThat(out("faults --no-header")).contains(fault);
        out("sleep 1100ms");
        assertThat(out("faults --no-header")).isEmpty();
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
    void aFaultFollowsTheLeaderThatItDeposes(String fault) {
        SimulatedShell.Ran ran = kvctl.run(fault + " --follow --for 5s").succeeds();

        assertThat(ran.err()).contains("f1 is now ");
        assertThat(out("faults --no-header")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"duplicate leader:g1>all 50%", "reorder leader:g1>all 10%"})
    void aFaultFollowsTheLeaderThatIsKilled(String fault) {
        out("transfer g1 n1");
        kvctl.cluster().later(500, () -> kvctl.cluster().kill(List.of("n1")));

        assertThat(kvctl.run(fault + " --follow --for 5s").succeeds().err()).containsPattern("f1 is now \\w+ 'n[23]>");
    }

    @Test
    void aPartitionOfOneWayHasHalfOfTheCuts() {
        assertThat(out("partition n1 --one-way -o json")).contains("\"rules\":3");
        assertThat(out("partition n1 -o json")).contains("\"rules\":6");
    }

    @ParameterizedTest
    @CsvSource({
        "replica add g1 n4, n1 n2 n3 n4",
        "replica remove g1 n3 --yes, n1 n2",
        "replica move g1 n3 n4, n1 n2 n4",
        "rebalance --without n3, n1 n2 n4"
    })
    void aChangeIsPlannedRefusedAndMade(String change, String nodes) {
        String before = out("query");

        out(change + " --plan");
        kvctl.run(change + " --expect 7").fails(7);
        assertThat(out("query")).isEqualTo(before);

        out(change + " --expect 1 --no-wait");
        out("wait migrated");
        assertThat(out("query")).contains("g1\t1\t" + nodes + "\t");
    }

    @Test
    void aRebalanceIsWaitedFor() {
        out("rebalance --without n3 --wait");

        out("wait migrated --timeout 20ms");
        assertThat(out("query")).doesNotContain("n3");
    }

    @Test
    void aGroupLeavesOnlyTheConfigurationThatWasExpected() {
        String number = out("join g2 n1 n2 n3 --wait").replaceFirst("(?s)^configuration (\\d+).*", "$1");
        String joined = out("query");

        out("leave g2 --plan");
        kvctl.run("leave g2 --expect 1").fails(7);
        assertThat(out("query")).isEqualTo(joined);

        out("leave g2 --wait --expect " + number);
        assertThat(out("query")).doesNotContain("g2");
    }

    @Test
    void valuesComeFromFiles() throws IOException {
        Path file = Files.writeString(home.resolve("value"), "ab");

        out("cas city 0 --from-file " + file);
        out("append city --from-file " + file);

        assertThat(out("get city")).isEqualTo("abab");
    }

    @ParameterizedTest
    @ValueSource(strings = {"cas city 1 Agra", "delete city"})
    void aWriteWhoseOutcomeIsUnknownIsRepeatedWithItsId(String write) {
        out("put city Delhi");
        out("delay all 200ms");
        String said = kvctl.run(write + " --timeout 100ms").fails(6).err();
        out("heal");
        out("sleep 1s");
        out("put city Pune");

        out(write + " --request-id " + said.replaceFirst("(?s).*\\(request ([^)]+)\\).*", "$1"));

        assertThat(out("get city")).isEqualTo("Pune");
    }
}
