package kvctl.node.http;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.NetUtil;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import kvctl.node.topology.Topology;

/**
 * Protects against cross-site request forgery (CSRF). Any web page can make a browser request
 * {@code http://127.0.0.1:7101/set?key=...}. Only the browser knows where a request comes from, so this class checks
 * the headers that browsers send:
 *
 * <ul>
 * <li>{@code Sec-Fetch-Site} and {@code Origin} identify the page that made the request. Another port on the same host
 *     counts as another site. Links from other sites may be followed to read-only endpoints.
 * <li>{@code Host} is the name by which the browser knows this node. Without this check, a site that points its own
 *     name at this node (DNS rebinding) would pass as the same origin. IP addresses and localhost cannot be rebound, so
 *     they are accepted with any port, since the client may have connected through a tunnel.
 * <li>{@code Sec-Purpose} and its predecessors mark prefetches of links and partly typed URLs, which the user has not
 *     asked for. Such requests may only read.
 * </ul>
 */
final class CsrfGuard {
    private static final String FETCH_SITE_HEADER = "Sec-Fetch-Site";

    /** The headers with which browsers mark prefetch requests. All but the first are legacy headers. */
    private static final List<String> PREFETCH_HEADERS = List.of("Sec-Purpose", "Purpose", "X-Moz", "X-Purpose");

    private CsrfGuard() {}

    /**
     * Rejects a request that a browser may have sent on behalf of another site.
     *
     * @param isNodeHost tests whether a host name belongs to a node of the cluster
     * @param isWrite whether the request modifies data, regardless of its HTTP method
     * @throws HttpException if the request may originate from another site
     */
    static void check(HttpRequest request, boolean tls, Predicate<String> isNodeHost, boolean isWrite)
            throws HttpException {
        HttpHeaders headers = request.headers();
        String host = headers.get(HttpHeaderNames.HOST, "");
        String name = parseHostName(host);
        if (!host.isEmpty() && !isLocalhostOrIpAddress(name) && !isNodeHost.test(name)) {
            throw forbidden("This node does not accept the host name '" + name
                    + "'. Use its address or a token, or list the name under 'names' in the topology.");
        }
        if (isWrite && PREFETCH_HEADERS.stream().anyMatch(purpose -> isPrefetch(headers.get(purpose, "")))) {
            throw forbidden("A browser may not prefetch a request that changes something.");
        }
        String site = headers.get(FETCH_SITE_HEADER);
        boolean sameSite = site == null || site.equals("same-origin") || site.equals("none");
        if (!sameSite && (isWrite || !isLinkNavigation(request))) {
            throw forbidden("Pages of other sites may not use this node (" + FETCH_SITE_HEADER + ": " + site + ").");
        }
        String origin = headers.get(HttpHeaderNames.ORIGIN);
        if (origin != null && !origin.equalsIgnoreCase((tls ? "https://" : "http://") + host)) {
            throw forbidden("Pages of other sites may not use this node (Origin: " + origin + ").");
        }
        String agent = headers.get(HttpHeaderNames.USER_AGENT, "");
        boolean isBrowser = agent.startsWith("Mozilla/") && !agent.contains("PowerShell/") && !agent.contains("Siege/");
        if (isWrite
                && isBrowser
                && site == null
                && origin == null
                && request.method().equals(HttpMethod.GET)) {
            throw forbidden(
                    "This browser does not say which page sends the request, so only POST may change something.");
        }
    }

    private static boolean isPrefetch(String purpose) {
        return purpose.startsWith("prefetch") || purpose.startsWith("preview");
    }

    /**
     * Returns whether the user followed a link from another page. The user then sees the response, but that page cannot
     * read it.
     */
    private static boolean isLinkNavigation(HttpRequest request) {
        return request.method().equals(HttpMethod.GET)
                && request.headers().get("Sec-Fetch-Mode", "").equals("navigate")
                && request.headers().get("Sec-Fetch-Dest", "").equals("document");
    }

    /**
     * Returns whether the client addressed this node by its address in the shard map, and so can presumably reach the
     * other nodes at theirs. This is false for a client that came through a proxy, a tunnel or a container's published
     * port.
     */
    static boolean usesAdvertisedAddress(HttpRequest request, Topology.Node node) {
        String host = request.headers().get(HttpHeaderNames.HOST, node.address());
        String loopback = host.replaceFirst("(?i)^localhost:", "127.0.0.1:");
        return host.equalsIgnoreCase(node.address())
                || loopback.equals(node.address().replaceFirst("^localhost:", "127.0.0.1:"));
    }

    /** Returns the value of a Host header in lower case and without the port. */
    private static String parseHostName(String host) {
        int end = host.startsWith("[") ? host.indexOf(']') + 1 : host.lastIndexOf(':');
        return (end > 0 ? host.substring(0, end) : host).toLowerCase(Locale.ROOT);
    }

    private static boolean isLocalhostOrIpAddress(String name) {
        return name.equals("localhost")
                || NetUtil.isValidIpV4Address(name)
                || name.startsWith("[") && name.endsWith("]") && NetUtil.isValidIpV6Address(name);
    }

    private static HttpException forbidden(String message) {
        return new HttpException(HttpResponseStatus.FORBIDDEN, message);
    }
}
