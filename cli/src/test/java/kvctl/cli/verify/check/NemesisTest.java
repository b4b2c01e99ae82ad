package kvctl.cli.verify.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.util.List;
import java.util.function.Consumer;
import kvctl.cli.CommandDispatcher;
import kvctl.cli.FakeNodeTestBase;
import kvctl.cli.command.launch.LocalNodeProcessControl;
import kvctl.cli.core.shell.GlobalSettings;
import kvctl.cli.core.shell.Shell;
import kvctl.cli.verify.workload.FaultLog;
import kvctl.cli.verify.workload.SystemUnderTest;
import org.junit.jupiter.api.Test;

/** Tests how long the nemesis injects faults, and what it reports when it stops. */
final class NemesisTest extends FakeNodeTestBase {
    @Test
    void repeatingScheduleContinuesAfterLastFault() {
        NemesisSchedule.ScheduledFault fault =
                new NemesisSchedule.ScheduledFault(NemesisSchedule.FaultType.KILL, 0, "version", 10, null);
        withNemesis(
                new NemesisSchedule(List.of(fault), 0, List.of()).repeatedEvery(50),
                nemesis -> await().until(() -> nemesis.injectedFaultCount() >= 3));
    }

    @Test
    void failedFaultsAndMovesWithoutEffectCountAsOmitted() {
        List<NemesisSchedule.ScheduledFault> faults = List.of(
                new NemesisSchedule.ScheduledFault(NemesisSchedule.FaultType.KILL, 0, "no-such-command", 0, null),
                new NemesisSchedule.ScheduledFault(NemesisSchedule.FaultType.DROP, 0, "version", 0, null),
                new NemesisSchedule.ScheduledFault(NemesisSchedule.FaultType.MOVE, 0, "version", 0, null));
        withNemesis(
                new NemesisSchedule(faults, 0, NemesisSchedule.parseFaultTypes("kill,pause,drop,move")), nemesis -> {
                    await().until(() -> nemesis.injectedFaultCount() == 2);

                    assertThat(nemesis.findOmittedTypes(true)).containsExactly("kill", "pause");
                    assertThat(nemesis.findOmittedTypes(false)).containsExactly("kill", "pause", "move");
                });
    }

    @Test
    void summaryClaimsAllHealedOnlyAfterHealingHasFinished() {
        node.setFaultResponseDelay(300);
        withNemesis(new NemesisSchedule(List.of(), 0, List.of()), nemesis -> {
            nemesis.stop(1);
            assertThat(nemesis.formatSummary()).contains("may still be active");
            nemesis.close();
            assertThat(nemesis.formatSummary()).isEqualTo("0 faults injected, all healed");
        });
    }

    @Test
    void summaryWarnsIfHealCommandTimesOut() {
        kv.env.put("KVCTL_TIMEOUT", "1s");
        node.setFaultResponseDelay(4_000);
        withNemesis(new NemesisSchedule(List.of(), 0, List.of()), nemesis -> {
            nemesis.close();
            assertThat(nemesis.formatSummary()).contains("may still be active");
        });
    }

    private void withNemesis(NemesisSchedule schedule, Consumer<Nemesis> test) {
        try (Shell shell = new Shell(kv.console(), GlobalSettings.fromEnvironment(kv.env));
                SystemUnderTest cluster = new SystemUnderTest(
                        shell, new CommandDispatcher(shell), new FaultLog(), LocalNodeProcessControl::new);
                Nemesis nemesis = new Nemesis(schedule, cluster, message -> {})) {
            test.accept(nemesis);
        }
    }
}
