package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import kvctl.TestSet;
import kvctl.ops.syntax.CommandInfo;
import kvctl.ops.syntax.CommandTable;
import kvctl.protocol.ShardMap;
import kvctl.text.ExitCode;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks on virtual time that each of the {@link BlockedCommands} ends, or explains its wait and obeys its bound. */
class BlockedCommandsTest {

    private static final long NOTICE_MS = 2_000;
    private static final long BOUND_MS = 5_000;

    /** The time for one request that fails, and for its diagnosis. */
    private static final long REQUEST_MS = 3_000;

    private static final String TIMEOUT = "--timeout 2s ";

    @TempDir
    private Path home;

    /** Outside the soak set, each line runs in one situation, and the lines take the situations in turn. */
    static Stream<Arguments> cases() {
        List<Arguments> cases = new ArrayList<>();
        List<String> situations = new ArrayList<>(BlockedCommands.SITUATIONS);
        for (String line : BlockedCommands.SIMULATED) {
            TestSet.sample(situations, situations.size()).forEach(each -> cases.add(Arguments.of(each, line)));
            Collections.rotate(situations, 1);
        }
        return cases.stream();
    }

    static Stream<Arguments> casesThatWait() {
        return cases().filter(each -> !bounded((String) each.get()[1]).equals(TIMEOUT + each.get()[1]));
    }

    private static String bounded(String line) {
        return line.startsWith("wait ")
                ? line + " --timeout 5s"
                : TIMEOUT + line + (BlockedCommands.commandOf(line).hasMaxWait() ? " --max-wait 5s" : "");
    }

    @Test
    void everyCommandOfTheTableIsListed() {
        List<String> names = CommandTable.helpGroups().stream()
                .flatMap(group -> group.commands().stream())
                .flatMap(name -> CommandTable.subcommandsOf(name).isEmpty()
                        ? Stream.of(name)
                        : CommandTable.subcommandsOf(name).stream().map(CommandInfo::fullName))
                .toList();

        assertThat(Stream.of(BlockedCommands.SIMULATED, BlockedCommands.REAL, BlockedCommands.OMITTED)
                        .flatMap(List::stream))
                .map(line -> BlockedCommands.commandOf(line).fullName())
                .containsAll(names);
    }

    private SimulatedShell start(String situation) throws IOException {
        SimulatedShell kvctl = SimulatedShell.onTerminal(1, 4, home);
        Files.writeString(home.resolve("keys.tsv"), "key\tvalue\nk\t2\n");
        BlockedCommands.split("join g2 n2 n3 n4; put k 1; backup '" + home.resolve("backup") + "'; " + situation)
                .forEach(command -> kvctl.run(command).assertSuccess());
        kvctl.cluster().runFor(3_000);
        assertThat(kvctl.diagnose().isHealthy()).isFalse();
        return kvctl;
    }

    private static long nowMs(SimulatedShell kvctl) {
        return kvctl.cluster().nowNs() / 1_000_000;
    }

    @Tag("ci")
    @ParameterizedTest
    @MethodSource("cases")
    void commandEndsOrExplainsItsWaitAndObeysItsBound(String situation, String line) throws IOException {
        try (SimulatedShell kvctl = start(situation)) {
            StringBuilder early = new StringBuilder();
            kvctl.cluster().later(NOTICE_MS, () -> early.append(kvctl.outputSoFar()));
            long startMs = nowMs(kvctl);

            SimulatedShell.CommandResult result = kvctl.runAndCancelAfter(
                    60_000,
                    bounded(line).replaceAll("DIR(\\S+)", "'" + Matcher.quoteReplacement(home.toString()) + "$1'"));

            long tookMs = nowMs(kvctl) - startMs;
            assertThat(result.code()).as("%s", result).isNotIn(ExitCode.USAGE.code(), ExitCode.INTERNAL.code());
            assertThat(tookMs).as("%s", result).isLessThan(BOUND_MS + REQUEST_MS);
            if (tookMs > REQUEST_MS) {
                assertThat(early)
                        .as("the first output of %s, which took %d ms", result, tookMs)
                        .containsPattern("Waiting for|\\d+ of \\d+ shard|now leads");
            }
            if (tookMs >= BOUND_MS) {
                assertThat(result.code()).as("%s", result).isNotZero();
                assertThat(result.err()).contains("undo: ");
            }
        }
    }

    @ParameterizedTest
    @MethodSource("casesThatWait")
    void replReturnsThePromptWithoutABound(String situation, String line) throws IOException {
        try (SimulatedShell kvctl = start(situation)) {
            kvctl.enterRepl();

            SimulatedShell.CommandResult result =
                    kvctl.runAndCancelAfter(BOUND_MS, (line.startsWith("wait ") ? "" : TIMEOUT) + line);

            assertThat(result.code()).as("%s", result).isNotEqualTo(ExitCode.INTERRUPTED.code());
        }
    }

    @Test
    void pausedMoveSucceedsInTheReplAndFinishesAfterItsHint() throws IOException {
        try (SimulatedShell kvctl = start("migrate pause; duplicate n1 1%")) {
            kvctl.enterRepl();

            assertThat(kvctl.run("move 0 g2").assertSuccess().err()).contains("undo: migrate resume");
            kvctl.run("migrate resume").assertSuccess();
            kvctl.run("wait migrated").assertSuccess();
            assertThat(kvctl.diagnose().servingMap().owner(0).name()).isEqualTo("g2");
        }
    }

    @Test
    void replWaitsForAMoveDespiteTheOutageOfAnotherGroup() throws IOException {
        try (SimulatedShell kvctl = start("join g3 n4; kill n4; migrate slow 1s")) {
            kvctl.enterRepl();
            kvctl.run("move 0 g2 --no-wait").assertSuccess();

            assertThat(kvctl.run("wait migrated").assertSuccess().err()).contains("Waiting for");
        }
    }

    @Test
    void replWaitsForAFaultThatExpiresSoon() throws IOException {
        try (SimulatedShell kvctl = start("isolate n3 --for 15s")) {
            kvctl.enterRepl();

            assertThat(kvctl.run("wait healthy").assertSuccess().err()).contains("'isolate n3");
        }
    }

    @Test
    void scriptWaitsBeyondItsRequestTimeoutForAnotherProcess() throws IOException {
        try (SimulatedShell kvctl = start("pause n3")) {
            kvctl.cluster().later(40_000, () -> kvctl.cluster().resume(List.of("n3")));

            assertThat(kvctl.run(TIMEOUT + "join g3 n3 --yes --wait")
                            .assertSuccess()
                            .err())
                    .contains("n3 is paused");
        }
    }

    @Test
    void restartGivesUpAtItsWaitIfAPeerIsCutOff() throws IOException {
        try (SimulatedShell kvctl = start("isolate n3")) {
            assertThat(kvctl.runAndCancelAfter(15_000, "restart all --wait 10s")
                            .assertExitCode(ExitCode.NO_QUORUM.code())
                            .err())
                    .contains("heal f1");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "isolate n3",
                "cut n2-n3",
                "pause n3",
                "kill n3",
                "disk n3 full",
                "isolate n3 --for 5m",
                "isolate n3; cut n2-n3 --for 20s"
            })
    void joinRefusesAGroupWithoutAMajority(String fault) throws IOException {
        try (SimulatedShell kvctl = start(fault)) {
            assertThat(kvctl.run("join g3 n2 n3")
                            .assertExitCode(ExitCode.UNSAFE.code())
                            .err())
                    .contains("n3 is", "undo: ");
            assertThat(kvctl.diagnose().map().group("g3")).isNull();
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"isolate n3", "cut n2-n3", "clog n2-n3", "drop n3 100%", "disk n3 full"})
    void joinOutlastsAFaultThatExpiresSoon(String fault) throws IOException {
        try (SimulatedShell kvctl = start(fault + " --for 40s")) {
            kvctl.run("join g3 n2 n3 --wait").assertSuccess();

            ShardMap map = kvctl.diagnose().servingMap();
            assertThat(map.shardGroups()).contains(map.group("g3").groupId());
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"disk all full", "disk n2,n3 full", "migrate pause --at freeze; move 0 g2 --no-wait"})
    void clusterThatRejectsWritesIsNotHealthy(String situation) throws IOException {
        try (SimulatedShell kvctl = start(situation)) {
            kvctl.run("wait writable --timeout 1s").assertExitCode(ExitCode.EXPECTATION.code());
            assertThat(kvctl.run("wait healthy --timeout 2s")
                            .assertExitCode(ExitCode.EXPECTATION.code())
                            .err())
                    .contains("undo: ");
            Stream.of("mend", "wait healthy", "put k 2", "kill n1", "wait writable", "put k 3")
                    .forEach(line -> kvctl.run(line).assertSuccess());
        }
    }
}
