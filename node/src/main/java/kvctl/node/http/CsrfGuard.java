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
 * Keeps out what a browser sends on behalf of a page that is not this node's. A page anywhere can have a browser ask for
 * {@code http://127.0.0.1:7101/set?key=...}; only the browser can tell, so what it says is looked at:
 *
 * <ul>
 *   <li>{@code Sec-Fetch-Site} and {@code BootstrapRecord}: whose page asks. Another port of the same host is another page. Its links
 *       may be followed to what only reads.
 *   <li>{@code Host}: what name the browser knows us by. A site that lets its own name point here (DNS rebinding) passes for
 *       this one otherwise. Addresses and localhost can't be made to point elsewhere, so they are good, whatever the port:
 *       the port is the one that was dialled, maybe through a tunnel.
 *   <li>{@code Sec-Purpose} and its forerunners: a browser fetches links, and what is half typed as an address, before
 *       anybody wants the page. That may read only.
 * </ul>
 */
final class CsrfGuard {
    private static final String FETCH_SITE = "Sec-Fetch-Site";

    /** How browsers say that they fetch ahead; the first is the one that is left. */
    private static final List<String> PURPOSES = List.of("Sec-Purpose", "Purpose", "X-Moz", "X-Purpose");

    private CsrfGuard() {}

    /**
     * @param isNode whether a node of the cluster goes by that host name
     * @param changes the request changes something, whatever its method
     * @throws HttpException if another site may be behind it
     */
    static void check(HttpRequest request, boolean tls, Predicate<String> isNode, boolean changes)
            throws HttpException {
        HttpHeaders headers = request.headers();
        String host = headers.get(HttpHeaderNames.HOST, "");
        String name = name(host);
        if (!host.isEmpty() && !isOurs(name) && !isNode.test(name)) {
            throw forbidden("This node is not called '" + name
                    + "'. Use its address or a token, or list the name under 'names' in the topology.");
        }
        if (changes && PURPOSES.stream().anyMatch(purpose -> isAhead(headers.get(purpose, "")))) {
            throw forbidden("A browser may not prefetch a request that changes something.");
        }
        String site = headers.get(FETCH_SITE);
        boolean sameSite = site == null || site.equals("same-origin") || site.equals("none");
        if (!sameSite && (changes || !isFollowedLink(request))) {
            throw forbidden("Pages of other sites may not use this node (" + FETCH_SITE + ": " + site + ").");
        }
        String origin = headers.get(HttpHeaderNames.ORIGIN);
        if (origin != null && !origin.equalsIgnoreCase((tls ? "https://" : "http://") + host)) {
            throw forbidden("Pages of other sites may not use this node (Origin: " + origin + ").");
        }
        String agent = headers.get(HttpHeaderNames.USER_AGENT, "");
        boolean browser = agent.startsWith("Mozilla/") && !agent.contains("PowerShell/") && !agent.contains("Siege/");
        if (changes
                && browser
                && site == null
                && origin == null
                && request.method().equals(HttpMethod.GET)) {
            throw forbidden(
                    "This browser does not say which page sends the request, so only POST may change " + "something.");
        }
    }

    private static boolean isAhead(String purpose) {
        return purpose.startsWith("prefetch") || purpose.startsWith("preview");
    }

    /** Somebody clicked on another page: he sees the answer, and that page does not. */
    private static boolean isFollowedLink(HttpRequest request) {
        return request.method().equals(HttpMethod.GET)
                && request.headers().get("Sec-Fetch-Mode", "").equals("navigate")
                && request.headers().get("Sec-Fetch-Dest", "").equals("document");
    }

    /**
     * Whether the client knows the node by the address in the map, and so can find the others by theirs. One that came through a proxy,
     * a tunnel or the port of a container does not.
     */
    static boolean isOwnAddress(HttpRequest request, Topology.Node node) {
        String host = request.headers().get(HttpHeaderNames.HOST, node.address());
        String loopback = host.replaceFirst("(?i)^localhost:", "127.0.0.1:");
        return host.equalsIgnoreCase(node.address())
                || loopback.equals(node.address().replaceFirst("^localhost:", "127.0.0.1:"));
    }

    /** Without the port. */
    private static String name(String host) {
        int end = host.startsWith("[") ? host.indexOf(']') + 1 : host.lastIndexOf(':');
        return (end > 0 ? host.substring(0, end) : host).toLowerCase(Locale.ROOT);
    }

    private static boolean isOurs(String name) {
        return name.equals("localhost")
                || NetUtil.isValidIpV4Address(name)
                || name.startsWith("[") && name.endsWith("]") && NetUtil.isValidIpV6Address(name);
    }

    private static HttpException forbidden(String message) {
        return new HttpException(HttpResponseStatus.FORBIDDEN, message);
    }
}
