package kvctl.cli.command.fault;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import kvctl.cli.SimulatedShell;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that a fault that blocks links reports the sides of the partition and which side has the majority. */
final class PartitionSummaryTest {
    @TempDir
    private Path home;

    @ParameterizedTest
    @CsvSource(delimiter = ';', textBlock = """
            partition n1 n2;        Sides: n1 n2 | n3;           Side n1 n2 keeps the majority of every group.
            isolate n1;             Sides: n1 | n2 n3;           Side n2 n3 keeps the majority of every group.
            isolate n1 n2;          Sides: n1 | n2 | n3;         No side has a majority of any group, so writes wait.
            cut n1-n2 n1-n3;        Sides: n1 | n2 n3;           Side n2 n3 keeps the majority of every group.
            drop n1-all 100%;       Sides: n1 | n2 n3;           Side n2 n3 keeps the majority of every group.
            clog n1-all;            Sides: n1 | n2 n3;           Side n2 n3 keeps the majority of every group.
            partition n1 --one-way; n1 cannot send to n2 n3.;    Side n2 n3 keeps the majority of every group.
            cut n1-n2;              n2 cannot send to n1.;       n1 n2 n3 can still reach a majority of every group.
            """)
    void reportsSidesAndMajority(String command, String sides, String majority) {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            assertThat(shell.run(command).assertSuccess().err()).contains(sides + "\n", majority + "\n");
        }
    }

    @Test
    void countsEarlierFaultsAndDownNodes() {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 3, home)) {
            shell.run("cut n1-n2").assertSuccess();
            assertThat(shell.run("cut n1-n3").err()).contains("Sides (with f1): n1 | n2 n3\n", "Side n2 n3 keeps");
            shell.run("heal").assertSuccess();
            shell.run("kill n2");
            assertThat(shell.run("isolate n1").err()).contains("No side has a majority of any group while n2 is");
        }
    }

    @Test
    void reportsEachGroupOnItsSide() {
        try (SimulatedShell shell = SimulatedShell.onTerminal(1, 5, home)) {
            shell.run("join g2 n3 n4 n5").assertSuccess();
            assertThat(shell.run("partition n1 n2").err())
                    .contains("Side n1 n2 keeps the majority of controller, g1.\n")
                    .contains("Side n3 n4 n5 keeps the majority of g2.\n");
        }
    }

    @Test
    void printsNothingForPipesOrForFaultsThatBlockNoLink() {
        try (SimulatedShell shell = new SimulatedShell(1, 3, home)) {
            assertThat(shell.run("isolate n1").err()).isEqualTo("undo: kvctl heal f1\n");
            assertThat(shell.run("drop n2-n3 10% -o table").err()).isEqualTo("undo: kvctl heal f2\n");
        }
    }
}
