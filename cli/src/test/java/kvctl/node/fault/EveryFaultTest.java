package kvctl.node.fault;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import kvctl.cli.core.syntax.CommandTable;
import kvctl.protocol.Fault;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Checks the steps of adding a fault that the compiler cannot. It is in this module because it needs the commands. */
final class EveryFaultTest {
    static Stream<Fault> faults() throws ReflectiveOperationException {
        List<Fault> faults = new ArrayList<>();
        for (Class<?> family : Fault.class.getPermittedSubclasses()) {
            for (Class<?> type : family.getPermittedSubclasses()) {
                Object[] values = Stream.of(type.getRecordComponents())
                        .map(each -> switch (each.getName()) {
                            case "from", "node" -> 1;
                            case "to" -> 2;
                            default -> 50;
                        })
                        .toArray();
                faults.add((Fault) type.getConstructors()[0].newInstance(values));
            }
        }
        return faults.stream();
    }

    @ParameterizedTest
    @MethodSource("faults")
    void faultHasACommandThatTheManualAndLessonsKnow(Fault fault) throws IOException {
        String command = fault.text(id -> "n" + id).split(" ", 2)[0];
        assertThat(CommandTable.isTopLevelCommand(command))
                .as("CommandTable must have %s", command)
                .isTrue();
        for (String file : List.of("docs/faults.md", "src/main/java/kvctl/cli/ui/lesson/ClusterCommand.java")) {
            assertThat(Files.readString(Path.of(file)).matches("(?s).*\\b" + command + "\\b.*"))
                    .as("%s must list %s", file, command)
                    .isTrue();
        }
    }

    @Test
    void everyLinkFaultChangesWhatArrives() throws ReflectiveOperationException {
        // Only the proxies of TCP programs throttle.
        faults().filter(fault -> fault instanceof Fault.OfLink && !(fault instanceof Fault.Throttle))
                .forEach(fault -> {
                    ActiveFault rule = new ActiveFault(fault, new SplittableRandom(1));
                    LinkFaultRules rules = new LinkFaultRules(List.of(rule), ActiveFault.TrafficType.MESSAGES);
                    DelayedMessageQueue<Integer> queue = new DelayedMessageQueue<>(new FaultRegistry(1, 2, true));
                    boolean isUndisturbed = true;
                    for (int nowMs = 0; nowMs < 5_000; nowMs++) {
                        List<Integer> arrived = new ArrayList<>();
                        queue.enqueue(rules, nowMs, nowMs, nowMs);
                        queue.deliverDue(rules, nowMs, arrived::add);
                        isUndisturbed &= arrived.equals(List.of(nowMs));
                    }
                    assertThat(isUndisturbed)
                            .as("LinkFaultRules and DelayedMessageQueue must enforce %s", fault)
                            .isFalse();
                    assertThat(rule.hitCount())
                            .as("%s must count its hits", fault)
                            .isPositive();
                });
    }
}
