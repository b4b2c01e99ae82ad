package kvctl.cli.launch;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Released options that the long tests and the pages of the manual use in passing, each with what it does. */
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
    void faultsEndByThemselvesAfterTheirTime() throws Exception {
        assertThat(out("clock n1 rate 1.5 --for 2s")).contains("clock n1 rate 1.5");
        assertThat(out("disk n2 slow 5ms --for 2s")).contains("disk n2 slow 5ms");
        assertThat(out("drop n1-n2 10% --for 2s")).contains("drop n1-n2 10%");
        await().atMost(Duration.ofMinutes(1))
                .until(() -> out("faults --no-header").isEmpty());
    }

    @Test
    void plansAndListsChangeNothing() throws Exception {
        assertThat(out("nemesis run --faults kill --every 5s --for 20s --seed 42 --plan")
                        .lines())
                .filteredOn(line -> line.startsWith("kill "))
                .hasSize(4);
        assertThat(out("verify --list")).contains("ReElection");
        String before = out("query");
        out("rebalance --plan");
        assertThat(out("query")).isEqualTo(before);
    }

    @Test
    void aGroupLeavesOnlyTheConfigurationThatWasExpected() throws Exception {
        String number = out("join g2 n1 n2 n3 --wait").replaceFirst("(?s)^configuration (\\d+).*", "$1");
        String joined = out("query");
        out("leave g2 --plan");
        kvctl.run("leave", "g2", "--expect", "1").fails(7);
        assertThat(out("query")).isEqualTo(joined);
        out("leave g2 --wait --expect " + number);
        assertThat(out("query")).doesNotContain("g2");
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
