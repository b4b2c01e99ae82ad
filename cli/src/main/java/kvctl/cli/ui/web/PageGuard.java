package kvctl.cli.ui.web;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpExchange;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Access control for the web UI. The UI acts with its owner's rights, so every URL must contain a random secret, which
 * other users of the machine and other websites do not know. As in the nodes' own HTTP API, cross-site requests are
 * also rejected based on the headers that browsers set.
 */
final class PageGuard {
    private static final int SECRET_BYTES = 12;

    /** The secret in the spectators' URL is short, because people copy it from a projector. */
    private static final int GUESTS_SECRET_BYTES = 5;

    private static final Set<String> OWN_NAMES = Set.of("127.0.0.1", "localhost", "[::1]");

    private final String secret;
    private final boolean isForGuests;
    private final Supplier<List<String>> names;

    /**
     * Creates a guard with a new random secret.
     *
     * @param isReadOnly whether the server is for spectators, who connect from other machines and may therefore use any
     *     host name
     * @param proxyHostNames supplies the host names of reverse proxies in front of the web UI, which may terminate TLS
     */
    PageGuard(boolean isForGuests, Supplier<List<String>> names) {
        this.names = names;
        this.isForGuests = isForGuests;
        byte[] bytes = new byte[isForGuests ? GUESTS_SECRET_BYTES : SECRET_BYTES];
        new SecureRandom().nextBytes(bytes);
        secret = HexFormat.of().formatHex(bytes);
    }

    /** Returns the secret prefix that every request path must start with. */
    String prefix() {
        return "/" + secret + "/";
    }

    /** Returns the reason to reject the request, or null if the request is allowed. */
    String problem(HttpExchange exchange) {
        Headers headers = exchange.getRequestHeaders();
        String host = String.valueOf(headers.getFirst("Host"));
        String name = host.replaceFirst(":\\d+$", "").toLowerCase(Locale.ROOT);
        boolean isProxied =
                !isForGuests && !OWN_NAMES.contains(name) && names.get().contains(name);
        if (!isForGuests && !OWN_NAMES.contains(name) && !isProxied) {
            return "The address has the wrong host name: use the address that 'kvctl ui' printed, or list the name under 'names' in the topology.";
        }
        String origin = headers.getFirst("Origin");
        String site = headers.getFirst("Sec-Fetch-Site");
        boolean isOwn = site == null || site.equals("same-origin") || site.equals("none");
        boolean isLink = exchange.getRequestMethod().equals("GET")
                && "navigate".equals(headers.getFirst("Sec-Fetch-Mode"))
                && "document".equals(headers.getFirst("Sec-Fetch-Dest"));
        boolean isOwnOrigin = origin == null
                || origin.equalsIgnoreCase("http://" + host)
                || isProxied && origin.equalsIgnoreCase("https://" + host);
        if (!isOwnOrigin || !isOwn && !isLink) {
            return "Pages of other sites can't use this one.";
        }
        return isKnown(exchange.getRequestURI().getPath())
                ? null
                : "The address lacks its secret part: use the address that 'kvctl ui' printed.";
    }

    /** Returns whether the path starts with the secret. Compares in constant time to prevent timing attacks. */
    private boolean isKnown(String path) {
        String whole = path + "/"; // Users often omit the trailing slash when they type the URL.
        String shown = whole.substring(0, Math.min(whole.length(), prefix().length()));
        return MessageDigest.isEqual(bytes(shown), bytes(prefix()));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
