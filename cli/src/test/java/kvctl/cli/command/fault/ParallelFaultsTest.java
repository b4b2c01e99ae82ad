package kvctl.cli.command.fault;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Consumer;
import kvctl.cli.SimulatedShell;
import kvctl.client.Transport;
import kvctl.cluster.FaultSpec;
import kvctl.protocol.Fault;
import kvctl.protocol.Frame;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that faults get different ids if several clients inject them at the same time. */
final class ParallelFaultsTest {
    @TempDir
    Path home;

    private int requestsUntilOverlap;
    private Runnable overlap = () -> {};

    @Test
    void commandDoesNotReplaceTheFaultOfAnotherCommand() {
        assertBothFaultsStay(kvctl -> kvctl.run("delay n2-n3 10ms").assertSuccess());
    }

    @Test
    void commandDoesNotShareItsIdWithAJavaProgramsFaultOnOtherNodes() {
        FaultSpec fault = new FaultSpec("disk n4 slow 1ms", List.of(new Fault.SlowDisk(4, 1)));
        assertBothFaultsStay(kvctl -> kvctl.cluster().make(fault, 1));
    }

    /** Lets the other client inject its fault before each of the fault requests that a command sends, in turn. */
    private void assertBothFaultsStay(Consumer<SimulatedShell> otherClient) {
        try (SimulatedShell kvctl = new SimulatedShell(1, 4, home)) {
            SimulatedShell remote = kvctl.openRemoteSession(transport -> intercept(Transport.class, transport));
            overlap = () -> otherClient.accept(kvctl);
            for (int position = 1; ; position++) {
                requestsUntilOverlap = position;
                remote.run("delay n1-n2 10ms").assertSuccess();
                if (requestsUntilOverlap > 0) {
                    assertThat(position).as("the number of fault requests").isGreaterThan(4);
                    return;
                }
                assertThat(kvctl.run("faults --no-header").out().lines())
                        .as("the faults after an overlap at request %d", position)
                        .hasSize(2);
                kvctl.run("heal").assertSuccess();
            }
        }
    }

    private <T> T intercept(Class<T> type, T target) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, args) -> {
            boolean isFaultRequest =
                    args != null && args[0] instanceof Frame.Ask ask && ask.request() instanceof Request.OfFaults;
            if (isFaultRequest && --requestsUntilOverlap == 0) {
                overlap.run();
            }
            Object result = method.invoke(target, args);
            return result instanceof Transport.Link link ? intercept(Transport.Link.class, link) : result;
        }));
    }

    @Test
    void reservationDoesNotTakeTheLastPlaceForAFault() {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            for (int number = 1; number <= Limits.MAX_ACTIVE_FAULTS; number++) {
                assertThat(kvctl.run("delay n1-n2 1ms --no-header")
                                .assertSuccess()
                                .out())
                        .startsWith("f" + number + "\t");
            }
        }
    }
}
