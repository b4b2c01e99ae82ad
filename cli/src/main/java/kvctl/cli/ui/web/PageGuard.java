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
 * Lets in who has the page's address: a secret is in it, for the page may do what its owner may. Other users of the machine
 * don't know it, nor do pages of other sites; these are also refused by what only browsers can tell, as the nodes' own HTTP
 * does it.
 */
final class PageGuard {
    private static final int SECRET_BYTES = 12;

    /** People copy it from a projector. */
    private static final int GUESTS_SECRET_BYTES = 5;

    private static final Set<String> OWN_NAMES = Set.of("127.0.0.1", "localhost", "[::1]");

    private final String secret;
    private final boolean isForGuests;
    private final Supplier<List<String>> names;

    /**
     * @param isForGuests they only watch, from other machines, which know this one by any name
     * @param names of proxies before the page, which may speak TLS to the browser
     */
    PageGuard(boolean isForGuests, Supplier<List<String>> names) {
        this.names = names;
        this.isForGuests = isForGuests;
        byte[] bytes = new byte[isForGuests ? GUESTS_SECRET_BYTES : SECRET_BYTES];
        new SecureRandom().nextBytes(bytes);
        secret = HexFormat.of().formatHex(bytes);
    }

    /** Every path begins with it. */
    String prefix() {
        return "/" + secret + "/";
    }

    /** Why a request is refused; null if it is not. */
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

    /** Takes as long for every wrong secret, so that it can't be guessed piece by piece. */
    private boolean isKnown(String path) {
        String whole = path + "/"; // People leave it out when they type the address.
        String shown = whole.substring(0, Math.min(whole.length(), prefix().length()));
        return MessageDigest.isEqual(bytes(shown), bytes(prefix()));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
