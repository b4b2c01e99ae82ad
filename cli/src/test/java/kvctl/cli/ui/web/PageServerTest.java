package kvctl.cli.ui.web;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import java.util.Map;
import kvctl.cli.Commands;
import kvctl.cli.FakeNode;
import kvctl.cli.TestConsole;
import kvctl.cli.core.shell.Settings;
import kvctl.cli.core.shell.Shell;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Tests the access control, commands and event stream of the web UI server. The cluster is a fake node of an older
 * release that does not support the diagnostics request.
 */
@Timeout(600)
class PageServerTest {
    private final FakeNode node = new FakeNode();
    private Page server;
    private URI address;

    @TempDir
    Path home;

    @BeforeEach
    void serve() throws IOException {
        Map<String, String> env =
                Map.of("KVCTL_CLUSTER", node.address(), "KVCTL_HOME", home.toString(), "KVCTL_TIMEOUT", "20s");
        Settings settings = Settings.of(env);
        Commands commands = new Commands(new Shell(new TestConsole().console(), settings));
        server = new Page(commands, settings, env, "kvctl", 0);
        address = URI.create(server.own().address());
    }

    @AfterEach
    void stop() throws IOException {
        server.close();
        node.close();
    }

    private Socket ask(String method, String path, String body, String... headers) throws IOException {
        Socket socket = new Socket(address.getHost(), address.getPort());
        String hosts = String.join("", headers).contains("Host:") ? "" : "Host: " + address.getAuthority() + "\r\n";
        String more = headers.length == 0 ? "" : String.join("\r\n", headers) + "\r\n";
        String head = "%s %s HTTP/1.1\r\n%s%sContent-Length: %d\r\nConnection: close\r\n\r\n"
                .formatted(method, path, hosts, more, body.length());
        socket.getOutputStream().write((head + body).getBytes(UTF_8));
        return socket;
    }

    private String answer(String method, String path, String body, String... headers) throws IOException {
        try (Socket socket = ask(method, path, body, headers)) {
            return new String(socket.getInputStream().readAllBytes(), UTF_8);
        }
    }

    @Test
    void thePageIsForWhomWasToldItsAddress() throws IOException {
        String path = address.getPath();
        assertThat(answer("GET", path, ""))
                .startsWith("HTTP/1.1 200")
                .contains("script-src 'self'")
                .contains("<title>kvctl");
        assertThat(answer("GET", path + "picture.js", "")).contains("text/javascript");
        assertThat(answer("GET", path + "../picture.js", "")).startsWith("HTTP/1.1 404");
        assertThat(answer("GET", path + "nothing", "")).startsWith("HTTP/1.1 404");
        assertThat(answer("GET", "/", "")).startsWith("HTTP/1.1 403").contains("lacks its secret");
        assertThat(answer("POST", "/" + "0".repeat(24) + "/run", "put a 1")).startsWith("HTTP/1.1 403");
    }

    @Test
    void aForeignPageCanNeitherReadNorClick() throws IOException {
        String path = address.getPath();
        String own = "http://" + address.getAuthority();
        for (String header : new String[] {
            "Origin: http://example.org",
            "Origin: null",
            "Origin: http://127.0.0.1:1",
            "Sec-Fetch-Site: cross-site",
            "Sec-Fetch-Site: same-site",
            "Host: example.org:" + address.getPort()
        }) {
            assertThat(answer("POST", path + "run", "put a 1", header))
                    .as(header)
                    .startsWith("HTTP/1.1 403");
            assertThat(answer("GET", path + "events", "", header)).as(header).startsWith("HTTP/1.1 403");
        }
        assertThat(answer("POST", path + "run", "get a")).contains("\"code\":3");
        assertThat(answer("POST", path + "run", "put a 1", "Origin: " + own, "Sec-Fetch-Site: same-origin"))
                .contains("\"code\":0");
        assertThat(answer("POST", path + "run", "kvctl get a")).contains("\"out\":\"1\"");
    }

    @Test
    void whatTheShellRefusesIsRefusedHereAndWhatDoesNotEndIsNotBegun() throws IOException {
        String run = address.getPath() + "run";
        assertThat(answer("POST", run, "put a")).contains("\"code\":2");
        assertThat(answer("POST", run, "put a 'b")).contains("\"code\":2").contains("quote");
        assertThat(answer("POST", run, "get a \\| cat")).contains("\"code\":2").contains("only in a terminal");
        assertThat(answer("POST", run, "repl")).contains("\"code\":2").contains("in a terminal: kvctl repl");
        assertThat(answer("POST", run, "x".repeat(70_000))).startsWith("HTTP/1.1 413");
    }

    @Test
    void largeOutputIsTruncated() throws IOException {
        String run = address.getPath() + "run";
        for (int i = 0; i < 3; i++) {
            assertThat(answer("POST", run, "append a " + "x".repeat(60_000))).contains("\"code\":0");
        }
        assertThat(answer("POST", run, "get a")).hasSizeLessThan(70_000).contains("x... (truncated");
    }

    @Test
    void guestsHaveAnAddressOfTheirOwnAndCanRunNothing() throws IOException {
        String own = address.getPath();
        address = URI.create(server.share(new InetSocketAddress("127.0.0.1", 0)));
        String path = address.getPath();
        assertThat(answer("GET", path, "", "Host: teacher:" + address.getPort()))
                .startsWith("HTTP/1.1 200");
        assertThat(answer("GET", path.substring(0, path.length() - 1), "")).contains("Location: " + path);
        assertThat(answer("GET", path + "ui.js", "")).doesNotContain("'POST'");
        assertThat(answer("POST", path + "run", "put a 1")).startsWith("HTTP/1.1 404");
        assertThat(answer("POST", path + "lesson", "begin crash")).startsWith("HTTP/1.1 404");
        assertThat(answer("POST", own + "run", "put a 1")).startsWith("HTTP/1.1 403");
    }

    @Test
    void eventsTellTheMapWhatHappenedAndEachMoment() throws IOException {
        try (Socket socket = ask("GET", address.getPath() + "events", "")) {
            BufferedReader lines = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            assertThat(await(lines, "event: map")).contains("\"name\":\"solo\"");
            assertThat(await(lines, "event: news")).startsWith("data: [");
            String moment = await(lines, "event: moment");
            while (!moment.contains("\"state\":\"older\"")) {
                moment = await(lines, "event: moment");
            }
            assertThat(moment).contains("\"role\":\"leader\"").contains("\"terms\":[]");
        }
    }

    private static String await(BufferedReader lines, String kind) throws IOException {
        String line = lines.readLine();
        while (!line.equals(kind)) {
            line = lines.readLine();
        }
        return lines.readLine();
    }
}
