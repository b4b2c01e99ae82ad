package kvctl.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import kvctl.Chromium;
import kvctl.client.KvClient;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the protection against cross-site requests (CSRF) by loading another site's page in a real browser on the
 * machine that runs the cluster.
 */
@Tag("ci")
final class CrossSiteRequestTest {
    /**
     * A page that uses every available mechanism to send a cross-site request. The format argument is the node's
     * address.
     */
    private static final String CROSS_SITE_PAGE = """
            <!doctype html><title>another site</title>
            <img src="http://%1$s/set?key=image&value=1">
            <script src="http://%1$s/set?key=script&value=1"></script>
            <iframe src="http://%1$s/set?key=frame&value=1"></iframe>
            <iframe name="target"></iframe>
            <form action="http://%1$s/set" method="post" target="target">
              <input name="key" value="form"><input name="value" value="1"></form>
            <script>
              document.forms[0].submit();
              const ask = (path, how) => fetch('http://%1$s' + path, how).then(r => r.text(), e => 'refused');
              Promise.all([
                ask('/set?key=get&value=1', {mode: 'no-cors'}),
                ask('/v1/kv/post', {mode: 'no-cors', method: 'POST', body: '1'}),
                ask('/v1/kv/put', {method: 'PUT', body: '1'}),
                ask('/get?key=secret', {}),
                ask('/get?key=secret', {mode: 'no-cors'}),
              ]).then(all => document.body.dataset.heard = all.join('|'));
            </script>
            """;

    @TempDir
    Path directory;

    private String loadInBrowser(String url) throws Exception {
        Path out = directory.resolve("out");
        List<String> command = Chromium.headlessCommand(
                directory.resolve("profile"),
                "--no-sandbox", // Some containers do not allow the browser's sandbox.
                "--virtual-time-budget=3000",
                "--enable-logging=stderr", // Includes the console of the page.
                "--dump-dom",
                url);
        Process process = new ProcessBuilder(command)
                .redirectOutput(out.toFile())
                .redirectError(directory.resolve("errors").toFile())
                .start();
        assertThat(process.waitFor(120, TimeUnit.SECONDS))
                .as("the browser exits")
                .isTrue();
        assertThat(Files.readAllLines(directory.resolve("errors"), UTF_8))
                .as("uncaught exceptions and unhandled rejections in the browser's log")
                .noneMatch(line -> line.contains("\"Uncaught "));
        return Files.readString(out, UTF_8);
    }

    @Test
    void crossSitePageCannotReadOrModifyData() throws Exception {
        HttpServer otherSite = HttpServer.create(new InetSocketAddress(InetAddress.getByName("127.0.0.1"), 0), 0);
        try (TestCluster cluster =
                new TestCluster(directory, 1, "{ g1: [n1] }", "{ heartbeat: 50ms, election: 300ms }").startAll()) {
            cluster.awaitLeader(1);
            String node = cluster.node(1).address();
            byte[] page = CROSS_SITE_PAGE.formatted(node).getBytes(UTF_8);
            otherSite.createContext("/", exchange -> {
                exchange.getResponseHeaders().set("Content-Type", "text/html; charset=utf-8");
                exchange.sendResponseHeaders(200, page.length);
                exchange.getResponseBody().write(page);
                exchange.close();
            });
            otherSite.start();
            try (KvClient client = cluster.createClient(10_000)) {
                client.put("secret", "treasure");
                for (String host : List.of("127.0.0.1", "localhost")) {
                    String dom = loadInBrowser(
                            "http://" + host + ":" + otherSite.getAddress().getPort() + "/");
                    assertThat(dom).contains("data-heard=\"" + "refused|".repeat(4) + "refused\"");
                }
                assertThat(client.await(
                                client.scan(new byte[0], new byte[0], 100).rest()))
                        .as("existing keys")
                        .hasSize(1);

                loadInBrowser("http://" + node + "/set?key=typed&value=1");
                assertThat(client.get("typed"))
                        .as("set by a URL that the user opened directly")
                        .isEqualTo("1");
            }
        } finally {
            otherSite.stop(0);
        }
    }
}
