package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import kvctl.client.Transport;
import kvctl.protocol.Frame;
import kvctl.protocol.Request;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that bulk commands size their requests by the congestion window, which starts small and grows. */
final class BulkCommandPacingTest {
    private final List<Request> requests = new ArrayList<>();

    @TempDir
    Path home;

    @Test
    void scanPagesOfPrefixDeleteFollowTheWindow() {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            kvctl.run("bench --fill --prefix k: --keys 4000 --clients 256").assertSuccess();
            kvctl.openRemoteSession(this::recordRequests)
                    .run("delete --prefix k: --yes")
                    .assertSuccess();

            assertThat(kvctl.run("scan --count").out().strip()).isEqualTo("0");
            assertThat(requestsOf(Request.MergedScan.class))
                    .extracting(Request.MergedScan::limit)
                    .contains(500);
        }
    }

    @Test
    void restoreBatchesFollowTheWindow() {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            Path file = home.resolve("keys.backup");
            kvctl.run("bench --fill --prefix k: --keys 800 --value-size 10000").assertSuccess();
            kvctl.run("backup " + file).assertSuccess();
            kvctl.run("delete --prefix k:").assertSuccess();
            kvctl.openRemoteSession(this::recordRequests).run("restore " + file).assertSuccess();

            assertThat(requestsOf(Request.Restore.class))
                    .extracting(restore -> restore.rows().size())
                    .containsSubsequence(6, 6, 13, 13, 26);
        }
    }

    private <T> List<T> requestsOf(Class<T> type) {
        return requests.stream().filter(type::isInstance).map(type::cast).toList();
    }

    private Transport recordRequests(Transport transport) {
        return recordRequests(Transport.class, transport);
    }

    private <T> T recordRequests(Class<T> type, T target) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, args) -> {
            if (args != null && args[0] instanceof Frame.Ask ask) {
                requests.add(ask.request());
            }
            Object result = method.invoke(target, args);
            return result instanceof Transport.Link link ? recordRequests(Transport.Link.class, link) : result;
        }));
    }
}
