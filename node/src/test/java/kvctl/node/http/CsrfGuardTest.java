package kvctl.node.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import org.junit.jupiter.api.Test;

/** Tests which browser requests {@link CsrfGuard} accepts and which it rejects. */
final class CsrfGuardTest {
    private static final String BROWSER_USER_AGENT = "Mozilla/5.0 (X11; Linux x86_64) Firefox/140";

    /** Returns the message with which a request with these headers is rejected, or null if it is accepted. */
    private static String rejectionMessage(HttpMethod method, boolean isWrite, String... headers) {
        HttpRequest request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, method, "/");
        for (int i = 0; i < headers.length; i += 2) {
            request.headers().set(headers[i], headers[i + 1]);
        }
        try {
            CsrfGuard.check(request, false, "db1"::equals, isWrite);
            return null;
        } catch (HttpException rejection) {
            return rejection.getMessage();
        }
    }

    @Test
    void hostNamesThatAllowDnsRebindingAreRejected() {
        for (String good : new String[] {
            "127.0.0.1:7101", "localhost", "LocalHost:80", "[::1]:7101", "10.1.2.3:7101", "db1:7101", "DB1"
        }) {
            assertThat(rejectionMessage(HttpMethod.GET, false, "Host", good))
                    .as(good)
                    .isNull();
        }
        for (String bad : new String[] {
            "evil.example:7101",
            "127.0.0.1.evil.example",
            "localhost.evil.example",
            "db1.evil.example",
            "[evil]",
            "1.2.3"
        }) {
            assertThat(rejectionMessage(HttpMethod.GET, false, "Host", bad))
                    .as(bad)
                    .contains("does not accept the host name");
        }
    }

    @Test
    void crossSiteReadsAndWritesAreRejected() {
        String host = "127.0.0.1:7101";
        for (String site : new String[] {"cross-site", "same-site"}) {
            assertThat(rejectionMessage(HttpMethod.GET, false, "Host", host, "Sec-Fetch-Site", site))
                    .contains("Pages of other sites");
        }
        for (String origin : new String[] {"http://evil.example", "null", "http://127.0.0.1:8000", "https://" + host}) {
            assertThat(rejectionMessage(HttpMethod.POST, true, "Host", host, "Origin", origin))
                    .as(origin)
                    .contains("Pages of other sites");
        }
        assertThat(rejectionMessage(
                        HttpMethod.POST,
                        true,
                        "Host",
                        host,
                        "Origin",
                        "http://" + host,
                        "User-Agent",
                        BROWSER_USER_AGENT))
                .isNull();
        assertThat(rejectionMessage(
                        HttpMethod.GET, true, "Host", host, "Sec-Fetch-Site", "none", "User-Agent", BROWSER_USER_AGENT))
                .isNull();
    }

    @Test
    void prefetchRequestsMayOnlyRead() {
        String[][] prefetchHeaders = {
            {"Sec-Purpose", "prefetch"},
            {"Sec-Purpose", "prefetch;prerender"},
            {"Purpose", "prefetch"},
            {"X-Moz", "prefetch"},
            {"X-Purpose", "preview"}
        };
        for (String[] header : prefetchHeaders) {
            assertThat(rejectionMessage(HttpMethod.GET, true, header))
                    .as(header[0])
                    .contains("prefetch");
            assertThat(rejectionMessage(HttpMethod.GET, false, header))
                    .as(header[0])
                    .isNull();
        }
    }

    @Test
    void crossSiteLinksAreAllowedOnlyForReads() {
        String[] click = {
            "Host",
            "127.0.0.1:7101",
            "Sec-Fetch-Site",
            "cross-site",
            "Sec-Fetch-Mode",
            "navigate",
            "Sec-Fetch-Dest",
            "document"
        };
        assertThat(rejectionMessage(HttpMethod.GET, false, click)).isNull();
        assertThat(rejectionMessage(HttpMethod.GET, true, click)).contains("Pages of other sites");
        assertThat(rejectionMessage(HttpMethod.POST, false, click)).contains("Pages of other sites");
        click[7] = "iframe";
        assertThat(rejectionMessage(HttpMethod.GET, false, click)).contains("Pages of other sites");
    }

    @Test
    void browserWithoutOriginHeadersCannotWriteWithGet() {
        assertThat(rejectionMessage(HttpMethod.GET, true, "Host", "127.0.0.1", "User-Agent", BROWSER_USER_AGENT))
                .contains("only POST may change");
        assertThat(rejectionMessage(HttpMethod.GET, false, "Host", "127.0.0.1", "User-Agent", BROWSER_USER_AGENT))
                .isNull();
        assertThat(rejectionMessage(HttpMethod.GET, true, "Host", "127.0.0.1", "User-Agent", "curl/8"))
                .isNull();
    }
}
