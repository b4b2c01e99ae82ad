package kvctl.node.http;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import org.junit.jupiter.api.Test;

/** Tests which browser requests {@link CsrfGuard} accepts and which it rejects. */
final class CsrfGuardTest {
    private static final String BROWSER = "Mozilla/5.0 (X11; Linux x86_64) Firefox/140";

    /** Returns the message with which a request with these headers is rejected, or null if it is accepted. */
    private static String refusal(HttpMethod method, boolean changes, String... headers) {
        HttpRequest request = new DefaultHttpRequest(HttpVersion.HTTP_1_1, method, "/");
        for (int i = 0; i < headers.length; i += 2) {
            request.headers().set(headers[i], headers[i + 1]);
        }
        try {
            CsrfGuard.check(request, false, "db1"::equals, changes);
            return null;
        } catch (HttpException refused) {
            return refused.getMessage();
        }
    }

    @Test
    void namesThatCanBeMadeToPointHereAreRefused() {
        for (String good : new String[] {
            "127.0.0.1:7101", "localhost", "LocalHost:80", "[::1]:7101", "10.1.2.3:7101", "db1:7101", "DB1"
        }) {
            assertThat(refusal(HttpMethod.GET, false, "Host", good)).as(good).isNull();
        }
        for (String bad : new String[] {
            "evil.example:7101",
            "127.0.0.1.evil.example",
            "localhost.evil.example",
            "db1.evil.example",
            "[evil]",
            "1.2.3"
        }) {
            assertThat(refusal(HttpMethod.GET, false, "Host", bad)).as(bad).contains("is not called");
        }
    }

    @Test
    void pagesOfOtherSitesMayNeitherReadNorWrite() {
        String host = "127.0.0.1:7101";
        for (String site : new String[] {"cross-site", "same-site"}) {
            assertThat(refusal(HttpMethod.GET, false, "Host", host, "Sec-Fetch-Site", site))
                    .contains("Pages of other sites");
        }
        for (String origin : new String[] {"http://evil.example", "null", "http://127.0.0.1:8000", "https://" + host}) {
            assertThat(refusal(HttpMethod.POST, true, "Host", host, "Origin", origin))
                    .as(origin)
                    .contains("Pages of other sites");
        }
        assertThat(refusal(HttpMethod.POST, true, "Host", host, "Origin", "http://" + host, "User-Agent", BROWSER))
                .isNull();
        assertThat(refusal(HttpMethod.GET, true, "Host", host, "Sec-Fetch-Site", "none", "User-Agent", BROWSER))
                .isNull();
    }

    @Test
    void whatABrowserFetchesAheadMayOnlyRead() {
        String[][] ahead = {
            {"Sec-Purpose", "prefetch"},
            {"Sec-Purpose", "prefetch;prerender"},
            {"Purpose", "prefetch"},
            {"X-Moz", "prefetch"},
            {"X-Purpose", "preview"}
        };
        for (String[] header : ahead) {
            assertThat(refusal(HttpMethod.GET, true, header)).as(header[0]).contains("prefetch");
            assertThat(refusal(HttpMethod.GET, false, header)).as(header[0]).isNull();
        }
    }

    @Test
    void aLinkOfAnotherPageMayBeFollowedToWhatOnlyReads() {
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
        assertThat(refusal(HttpMethod.GET, false, click)).isNull();
        assertThat(refusal(HttpMethod.GET, true, click)).contains("Pages of other sites");
        assertThat(refusal(HttpMethod.POST, false, click)).contains("Pages of other sites");
        click[7] = "iframe";
        assertThat(refusal(HttpMethod.GET, false, click)).contains("Pages of other sites");
    }

    @Test
    void browserThatDoesNotTellWhoAsksChangesNothingByAnAddress() {
        assertThat(refusal(HttpMethod.GET, true, "Host", "127.0.0.1", "User-Agent", BROWSER))
                .contains("only POST may change");
        assertThat(refusal(HttpMethod.GET, false, "Host", "127.0.0.1", "User-Agent", BROWSER))
                .isNull();
        assertThat(refusal(HttpMethod.GET, true, "Host", "127.0.0.1", "User-Agent", "curl/8"))
                .isNull();
    }
}
