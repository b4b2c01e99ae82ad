package kvctl.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.Transport;
import kvctl.protocol.Frame;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that bulk commands size their requests by the congestion window, which starts small and grows, and batch their writes. */
final class BulkCommandPacingTest {
    private final List<Request> requests = new ArrayList<>();
    private Consumer<Request> onRequest = _ -> {};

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

    @Test
    void largeImportBatchesItsEntriesAndKeepsTheirOrderAndTtls() throws IOException {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            Path file = writeTable(4_000, i -> "k" + i % 500 + "," + i + "," + (i % 2 == 0 ? "" : "900000"));
            String messages = kvctl.openRemoteSession(this::recordRequests)
                    .run("import --keep-last " + file)
                    .assertSuccess()
                    .err();

            assertThat(messages).contains("4,000 keys written");
            assertThat(requests).hasSizeLessThan(1_100);
            assertThat(scan(kvctl, "k")).hasSize(500).allSatisfy(row -> {
                int number = Integer.parseInt(row.keyAsString().substring(1));
                assertThat(row.valueAsString()).isEqualTo(String.valueOf(3_500 + number));
                assertThat(row.ttlMs() > 0).isEqualTo(number % 2 == 1);
            });
        }
    }

    @Test
    void importDoesNotBatchValuesOfAKilobyte() throws IOException {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            Path file = writeTable(1_200, i -> "k" + i + "," + "v".repeat(1_000) + ",");
            kvctl.openRemoteSession(this::recordRequests).run("import " + file).assertSuccess();

            assertThat(requestsOf(Request.Transact.class)).isEmpty();
            assertThat(scan(kvctl, "k")).hasSize(1_200);
        }
    }

    @Test
    void failedImportHasWrittenAllLinesBeforeTheOneThatItNames() throws IOException {
        try (SimulatedShell kvctl = new SimulatedShell(1, 3, home)) {
            Path file = writeTable(9_000, i -> "k" + (10_000 + i) + ",v,");
            List<String> nodes = kvctl.cluster().nodeNames();
            onRequest = request -> {
                if (request instanceof Request.Transact
                        && requestsOf(Request.Transact.class).size() == 40) {
                    kvctl.cluster().later(0, () -> kvctl.cluster().kill(nodes));
                }
            };
            String error = kvctl.openRemoteSession(this::recordRequests)
                    .run("import " + file)
                    .assertExitCode(6)
                    .err();
            kvctl.cluster().start(nodes);
            kvctl.run("wait writable").assertSuccess();

            int earlierEntries = Integer.parseInt(error.replaceFirst("(?s).*\\.csv:(\\d+):.*", "$1")) - 2;
            assertThat(earlierEntries).isGreaterThan(1_000);
            assertThat(scan(kvctl, "k"))
                    .element(earlierEntries - 1)
                    .matches(row -> row.keyAsString().equals("k" + (10_000 + earlierEntries - 1)));
        }
    }

    private static List<Response.Row> scan(SimulatedShell kvctl, String prefix) {
        CompletableFuture<List<Response.Row>> rows = kvctl.client().scan(prefix).rest();
        assertThat(kvctl.cluster().await(rows, 60_000)).isTrue();
        return rows.join();
    }

    private Path writeTable(int rows, IntFunction<String> row) throws IOException {
        Stream<String> lines = Stream.concat(
                Stream.of("key,value,ttl_ms"), IntStream.range(0, rows).mapToObj(row));
        return Files.write(home.resolve("keys.csv"), lines.toList());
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
                onRequest.accept(ask.request());
            }
            Object result = method.invoke(target, args);
            return result instanceof Transport.Link link ? recordRequests(Transport.Link.class, link) : result;
        }));
    }
}
