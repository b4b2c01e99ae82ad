package kvctl.cli.command.fault;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import kvctl.cli.SimulatedShell;
import kvctl.cli.SimulatedShell.CommandResult;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests what the commands that inject and heal faults accept, and what they tell a person. */
final class FaultReportTest {
    @TempDir
    private Path home;

    @ParameterizedTest
    @CsvSource(delimiter = ';', textBlock = """
            partition n1 n2;        n3 is cut off from n1 and n2.;                     n1 and n2 are a majority.
            partition n1 | n2 n3;   n1 is cut off from n2 and n3.;                     n2 and n3 are a majority.
            partition n1 n2,n3;     n1 is cut off from n2 and n3.;                     n2 and n3 are a majority.
            isolate n1 n2;          The network is split into n1 | n2 | n3.;           g1 has no majority.
            cut n1;                 n1 is cut off from n2 and n3.;                     n2 and n3 are a majority.
            cut n1 n2;              Messages between n1 and n2 are blocked.;           Reads and writes continue
            partition n1 --one-way; Messages from n1 to n2 and n3 are blocked.;        n2 and n3 are a majority.
            drop n1 100%;           100% of the messages to and from n1 are dropped.;  n2 and n3 are a majority.
            clog n1-all;            Messages to and from n1 are held back until;       n2 and n3 are a majority.
            disk full n1;           The disk of n1 is full.;                           n2 and n3 are a majority.
            disk n1,n2 full;        The disks of n1 and n2 are full.;                  Writes will fail
            """)
    void faultThatCanAffectAvailabilityReportsItsEffect(String command, String fault, String effect) {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            CommandResult result = shell.run(command).assertSuccess();
            assertThat(unwrap(result.out())).startsWith(fault).contains(effect);
            assertThat(result.err()).matches("undo: kvctl -c \\S+ heal f1\n");
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = ';', textBlock = """
            delay n1 200ms;             Messages to and from n1 are delayed by 200 ms.;              false;  true
            delay 200ms n1 n2;          Messages between n1 and n2 are delayed by 200 ms.;           false;  true
            slow n1;                    Messages to and from n1 are delayed by 200 ms.;              false;  true
            drop n2 0.5%;               0.5% of the messages to and from n2 are dropped.;            true;  false
            duplicate all 10%;          10% of the messages between all nodes arrive twice.;         true;  false
            reorder n1>n2 20%;          20% of the messages from n1 to n2 arrive out of order.;      true;  true
            disk slow 50ms n2;          Each disk sync of n2 takes 50 ms longer.;                    false;  false
            clock n1 rate 1.5;          The clock of n1 runs at 150% of the normal speed.;           false;  false
            slow 5;                     The cluster runs 5 times slower.;                            false;  false
            """)
    void otherFaultsGetASeedIfRandomAndAnEffectIfSevere(
            String command, String sentence, boolean isRandom, boolean isSevere) {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            CommandResult result = shell.run(command).assertSuccess();
            assertThat(result.out()).startsWith(sentence + "\n").hasLineCount(isSevere ? 2 : 1);
            assertThat(result.err().contains("--seed")).isEqualTo(isRandom);
            assertThat(shell.run("faults").out().contains("--seed")).isEqualTo(isRandom);
        }
    }

    @ParameterizedTest
    @CsvSource({"isolate random, true", "partition bridge, true", "partition halves, true", "cut leader, false"})
    void seedIsShownIfItChoseTheNodes(String command, boolean isShown) {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            assertThat(shell.run(command + " --seed 7").assertSuccess().err().contains("--seed 7"))
                    .isEqualTo(isShown);
        }
    }

    @Test
    void effectCountsEarlierFaultsAndDownNodes() {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            shell.run("kill n2");
            assertThat(unwrap(shell.run("isolate n1").out())).contains("will fail: n1 is cut off and n2 is down");
            assertThat(unwrap(shell.run("heal").out()))
                    .startsWith("Healed 'isolate n1'.")
                    .contains("n2 was killed.");
        }
    }

    @Test
    void healingANodeLeavesTheFaultsOfOtherNodes() {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            shell.run("delay n1 n2 5ms").assertSuccess();
            shell.run("disk n3 slow 5ms").assertSuccess();
            assertThat(unwrap(shell.run("heal n1").assertSuccess().out()))
                    .startsWith("Healed 'delay n1-n2 5ms'.")
                    .contains("'disk n3 slow 5ms' is active.");
            assertThat(shell.run("heal n1").assertSuccess().out()).startsWith("There was no fault to heal on n1.");
            assertThat(shell.run("heal n9").assertExitCode(7).err()).contains("There is no fault or node 'n9'.");
            assertThat(shell.run("mend n3").assertSuccess().out())
                    .isEqualTo("Healed 'disk n3 slow 5ms'.\nThe cluster is healthy.\n");
        }
    }

    @ParameterizedTest
    @CsvSource({"heal n1", "mend n1"})
    void repairingANodeLeavesAnotherNodeIsolated(String repair) {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            shell.run("isolate n3").assertSuccess();
            shell.run("delay n1 5ms").assertSuccess();
            assertThat(unwrap(shell.run(repair).assertSuccess().out()))
                    .startsWith("Healed 'delay n1 5ms'.")
                    .contains("n3 is cut off");
        }
    }

    @Test
    void pipeGetsRowsInsteadOfSentences() {
        try (SimulatedShell shell = new SimulatedShell(1, 3, home)) {
            CommandResult result = shell.run("isolate n1 --seed 7");
            assertThat(result.out()).endsWith("f1\tisolate n1\t4\t7\t\tverified\n");
            assertThat(result.err()).matches("undo: kvctl -c \\S+ heal f1\n");
        }
    }

    private static String unwrap(String text) {
        return text.replace('\n', ' ');
    }
}
