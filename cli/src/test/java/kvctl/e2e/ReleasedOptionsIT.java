package kvctl.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/**
 * Checks that released command-line options keep working. Complements {@code ReleasedOptionsTest} with the options that
 * need real processes or real time.
 */
final class ReleasedOptionsIT {
    private static Kvctl kvctl;

    @BeforeAll
    static void take() throws Exception {
        kvctl = SharedCluster.take();
    }

    @AfterAll
    static void giveBack() throws Exception {
        SharedCluster.giveBack();
    }

    private static String out(String line) throws Exception {
        return kvctl.run(line.split(" ")).succeeds().out();
    }

    @Test
    void plansAndListsAreShown() throws Exception {
        assertThat(out("nemesis run --faults kill --every 5s --for 20s --seed 42 --plan")
                        .lines())
                .filteredOn(line -> line.startsWith("kill "))
                .hasSize(4);
        assertThat(out("verify --list")).contains("ReElection");
    }

    @Test
    void aCheckBesideOtherCommandsReadsFromEveryNode() throws Exception {
        String start = "check start --from each --ops-per-s 200 --min-ops 1";
        assertThat(kvctl.run("-e", start, "-e", "sleep 3s", "-e", "check stop")
                        .succeeds()
                        .out())
                .contains("\nok\t");
    }

    @Test
    void aNodeIsWaitedForWhenItIsAddedAndRestarted() throws Exception {
        out("node add n4 --empty --wait 120s");
        assertThat(out("restart n4 --wait 120s")).contains("n4\t");
        assertThat(out("node remove n4 --yes")).isEqualTo("node\nn4\n");
    }
}
