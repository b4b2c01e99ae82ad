package kvctl.node.http;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kvctl.client.Reads;
import kvctl.client.RequestId;
import kvctl.protocol.Ack;
import kvctl.protocol.DurationText;
import kvctl.protocol.Txn;

/**
 * An operation on a single key, parsed from the request line, the headers and possibly the body of an HTTP request.
 * Keys and values are binary: percent-encoded bytes in the URL are decoded exactly, without any character set
 * conversion.
 *
 * @param key the key, or null if it has yet to be read from a form in the body
 * @param value the value, or null if the body is the value or the operation has none
 * @param expectedVersions the precondition of a write, as returned by {@link Conditions#parseExpectedVersions}
 * @param allowsRedirect whether the client is redirected to the leader; otherwise this node proxies the request
 * @param consistency the requested read and acknowledgement modes
 * @param id the idempotency key with which the client can retry the write, or null if there is none
 * @param parameters the raw parameters from which the other components were parsed
 */
record KeyRequest(
        Verb verb,
        byte[] key,
        byte[] value,
        List<Long> expected,
        boolean redirects,
        Promises promises,
        String id,
        Map<String, String> said) {
    private static final String KEYS = "/v1/kv/";

    /**
     * Matches a request id that a node generated and reported through an {@link HttpException}. Such an id starts with
     * a timestamp.
     */
    private static final Pattern TOLD = Pattern.compile("[0-9a-f]{11}-[0-9a-f]{1,16}-[1-9a-f][0-9a-f]{0,14}");

    private static final int MAX_PARAMETERS = 16;
    private static final List<String> PARAMETERS =
            List.of("key", "value", "route", "read", "ack", "request-id", "ttl", "by");

    /**
     * The operations on a key. Each one is available at a path with its name, such as {@code /set}, where the HTTP
     * method does not select the operation.
     */
    enum Verb {
        GET,
        SET,
        APPEND,
        DELETE,
        INCR,
        EXPIRE,
        PERSIST;

        private final String path = "/" + name().toLowerCase(Locale.ROOT);

        /** Returns the operation that is served at the given path, or null if there is none. */
        static Verb at(String path) {
            return Stream.of(values())
                    .filter(verb -> verb.path.equals(path))
                    .findFirst()
                    .orElse(null);
        }

        boolean writes() {
            return this != GET;
        }

        boolean hasValue() {
            return this == SET || this == APPEND;
        }
    }

    /** The read and acknowledgement modes of a request. A null component means that the topology's default applies. */
    record Promises(Reads reads, Ack ack) {}

    boolean changes() {
        return verb.writes();
    }

    /**
     * Parses the request line and headers.
     *
     * @return the request, or null if the path is not that of a key operation
     * @throws HttpException if the request is invalid
     */
    static KeyRequest of(HttpRequest request) throws HttpException {
        QueryStringDecoder line = new QueryStringDecoder(request.uri(), ISO_8859_1, true, MAX_PARAMETERS, true);
        String path;
        Map<String, String> said = new TreeMap<>();
        try {
            path = line.path();
            add(line, said, PARAMETERS);
        } catch (IllegalArgumentException e) {
            throw HttpException.bad("The address can't be decoded: " + e.getMessage());
        }
        boolean byPath = path.startsWith(KEYS);
        Verb verb = byPath ? ofMethod(request.method()) : ofPath(path, request.method());
        if (verb == null) {
            return null;
        }
        if (byPath) {
            add("key", path.substring(KEYS.length()), said);
        }
        addId(request, said);
        String key = said.get("key");
        boolean mayFollow = !byPath && request.method().equals(HttpMethod.POST);
        if (key == null && !mayFollow || key != null && key.isEmpty()) {
            throw HttpException.bad(
                    "The key is missing. Try " + path.replaceAll("/$", "") + (byPath ? "/city" : "?key=city"));
        }
        if (said.get("value") == null && verb.hasValue() && !byPath && !mayFollow) {
            throw HttpException.bad("The value is missing. Try " + path + "?key=city&value=Delhi");
        }
        if (verb.writes()) {
            checkBody(request.headers());
        }
        return of(verb, said, verb.writes() ? Conditions.ofWrite(request.headers(), verb) : List.of());
    }

    /**
     * Parses the query parameters of a request and rejects any that are not in {@code allowed}. If {@code request-id}
     * is allowed, it may also come from a header.
     */
    static Map<String, String> parameters(HttpRequest request, List<String> known) throws HttpException {
        Map<String, String> said = new TreeMap<>();
        try {
            add(new QueryStringDecoder(request.uri(), ISO_8859_1, true, MAX_PARAMETERS, true), said, known);
        } catch (IllegalArgumentException e) {
            throw HttpException.bad("The address can't be decoded: " + e.getMessage());
        }
        if (known.contains("request-id")) {
            addId(request, said);
        }
        return said;
    }

    private static void addId(HttpRequest request, Map<String, String> said) throws HttpException {
        for (String header : List.of(HttpException.REQUEST_ID, "Idempotency-Key")) {
            String id = request.headers().get(header);
            if (id != null) {
                add("request-id", id, said);
            }
        }
    }

    /** Rejects a body that is partial or compressed, because it would be stored unchanged as the whole value. */
    static void checkBody(HttpHeaders headers) throws HttpException {
        if (headers.contains(HttpHeaderNames.CONTENT_RANGE)) {
            throw HttpException.bad(
                    "Send the whole value, without Content-Range: writing a part of it is not supported.");
        }
        if (!isOnly("identity", Conditions.items(headers, HttpHeaderNames.CONTENT_ENCODING))) {
            throw new HttpException(
                            HttpResponseStatus.UNSUPPORTED_MEDIA_TYPE,
                            "Send the value without Content-Encoding: it would be stored in its compressed form.")
                    .with(HttpHeaderNames.ACCEPT_ENCODING, "identity");
        }
        if (!isOnly("chunked", Conditions.items(headers, HttpHeaderNames.TRANSFER_ENCODING))) {
            throw new HttpException(
                    HttpResponseStatus.NOT_IMPLEMENTED, "The only Transfer-Encoding that works is chunked.");
        }
    }

    private static boolean isOnly(String coding, List<String> items) {
        return items.stream().allMatch(each -> each.isEmpty() || each.equalsIgnoreCase(coding));
    }

    private static KeyRequest of(Verb verb, Map<String, String> said, List<Long> expected) throws HttpException {
        String key = said.get("key");
        String value = said.get("value");
        if (value != null && !verb.hasValue()) {
            throw HttpException.bad(
                    "A request that reads or deletes can't have a value, nor one that counts or sets an end: nothing was done.");
        }
        String route = said.get("route");
        if (route != null && !route.equals("proxy") && !route.equals("redirect")) {
            throw HttpException.bad("route must be proxy or redirect, not " + route);
        }
        String id = said.get("request-id");
        if (id != null && id.isEmpty()) {
            throw HttpException.bad("The request-id is empty.");
        }
        return new KeyRequest(
                        verb,
                        key == null ? null : key.getBytes(ISO_8859_1),
                        value == null ? null : value.getBytes(ISO_8859_1),
                        expected,
                        route == null ? !verb.writes() : route.equals("redirect"),
                        new Promises(reads(said.get("read")), ack(said.get("ack"))),
                        id,
                        said)
                .withNumbersChecked();
    }

    private static Verb ofMethod(HttpMethod method) throws HttpException {
        return switch (method.name()) {
            case "GET", "HEAD" -> Verb.GET;
            case "PUT" -> Verb.SET;
            case "POST" -> Verb.APPEND;
            case "DELETE" -> Verb.DELETE;
            default -> throw notAllowed(method, "GET, HEAD, PUT, POST, DELETE");
        };
    }

    private static Verb ofPath(String path, HttpMethod method) throws HttpException {
        Verb verb = Verb.at(path);
        if (verb != null
                && !method.equals(HttpMethod.GET)
                && !method.equals(verb.writes() ? HttpMethod.POST : HttpMethod.HEAD)) {
            throw notAllowed(method, verb.writes() ? "GET, POST" : "GET, HEAD");
        }
        return verb;
    }

    static HttpException notAllowed(HttpMethod method, String allowed) {
        return new HttpException(
                        HttpResponseStatus.METHOD_NOT_ALLOWED, method + " is not allowed here; use " + allowed + ".")
                .with(HttpHeaderNames.ALLOW, allowed);
    }

    private static void add(QueryStringDecoder line, Map<String, String> said, List<String> known)
            throws HttpException {
        for (Map.Entry<String, List<String>> each : line.parameters().entrySet()) {
            if (!known.contains(each.getKey())) {
                throw HttpException.bad(
                        "There is no parameter '" + each.getKey() + "'; use " + String.join(", ", known) + ".");
            }
            for (String value : each.getValue()) {
                add(each.getKey(), value, said);
            }
        }
    }

    private static void add(String name, String value, Map<String, String> said) throws HttpException {
        if (said.putIfAbsent(name, value) != null) {
            throw HttpException.bad("There is more than one " + name + ".");
        }
    }

    private static Reads reads(String said) throws HttpException {
        Reads reads = said == null ? null : Reads.of(said);
        if (said != null && reads == null) {
            throw HttpException.bad("read must be linearizable, lease, stale or stale:500ms, not " + said);
        }
        return reads;
    }

    private static Ack ack(String said) throws HttpException {
        Ack ack = said == null ? null : Ack.of(said);
        if (said != null && ack == null) {
            throw HttpException.bad("ack must be quorum or leader, not " + said);
        }
        return ack;
    }

    /**
     * Converts the client's idempotency key to a {@link RequestId}, or returns null if there is none. An id that an
     * earlier response reported is used unchanged. Any other text is hashed together with the key, and combined with a
     * fingerprint of the operation.
     *
     * @param epochMs the current time
     */
    RequestId requestId(long epochMs) {
        if (id == null) {
            return null;
        }
        // The fingerprint of existing operations must stay the same across releases, because a retry may arrive after
        // an upgrade.
        HashStream64 what = Hashing.xxh3_64()
                .hashStream()
                .putString(verb.name())
                .putLong(expected.isEmpty() ? -1 : expected.get(0));
        if (value != null) {
            what.putByteArray(value);
        }
        Stream.of("ttl", "by").filter(said::containsKey).map(said::get).forEach(what::putString);
        return requestId(id, key, what.getAsLong(), epochMs);
    }

    /** Converts an idempotency key to the request id of any write that is routed by the given key. */
    static RequestId requestId(String id, byte[] key, long what, long epochMs) {
        if (TOLD.matcher(id).matches()) {
            return RequestId.parse(id);
        }
        return RequestId.named(
                Hashing.xxh3_64().hashStream().putString(id).putByteArray(key).getAsLong(), what, epochMs);
    }

    /** Returns the requested TTL in milliseconds, or 0 if none was given. */
    long ttlMs() {
        return said.containsKey("ttl") ? DurationText.parseMsDefaultSeconds(said.get("ttl")) : 0;
    }

    /** Returns the amount that an increment adds, or null if the {@code by} parameter is not an integer. */
    Long by() {
        return Txn.integer(said.getOrDefault("by", "1").getBytes(ISO_8859_1));
    }

    private KeyRequest withNumbersChecked() throws HttpException {
        if (said.containsKey("ttl") && verb != Verb.SET && verb != Verb.EXPIRE
                || said.containsKey("by") && verb != Verb.INCR) {
            throw HttpException.bad("ttl belongs to /set, PUT and /expire, and by to /incr: nothing was done.");
        } else if (said.containsKey("ttl") && ttlMs() < 1) {
            throw HttpException.bad("ttl must be a time such as 500ms, 30s or 2h, not " + said.get("ttl"));
        } else if (by() == null) {
            throw HttpException.bad("by must be an integer, not " + said.get("by"));
        }
        return this;
    }

    /**
     * Returns this request completed with the form fields or the value in the body.
     *
     * @param hasFormContentType whether the body is declared to be a form, which {@code curl -d} also does for a plain
     *     value
     */
    KeyRequest with(byte[] body, boolean form) throws HttpException {
        String text = form ? new String(body, ISO_8859_1) : "";
        boolean fields = form && (key == null || !verb.hasValue() || isForm(text));
        if (value != null && body.length > 0 && !fields) {
            throw HttpException.bad("There is a value in the address and another one in the body.");
        }
        KeyRequest whole = fields ? withFields(text) : this;
        if (whole.key == null || whole.key.length == 0) {
            throw HttpException.bad("The key is missing: put it into the address or the form.");
        }
        if (verb == Verb.EXPIRE && whole.ttlMs() == 0) {
            throw HttpException.bad("The ttl is missing. Try /expire?key=city&ttl=30s");
        }
        if (whole.value != null || !verb.hasValue()) {
            return whole;
        }
        if (fields) {
            throw HttpException.bad("The value is missing in the form: key=city&value=Delhi");
        }
        return new KeyRequest(verb, key, body, expected, redirects, promises, id, said);
    }

    /** Guesses whether a body is a form rather than a plain value, which can contain the same characters. */
    private boolean isForm(String text) {
        String first = text.substring(0, Math.max(0, text.indexOf('=')));
        return first.equals("value") || PARAMETERS.contains(first) && (value != null || text.contains("&value="));
    }

    private KeyRequest withFields(String text) throws HttpException {
        Map<String, String> all = new TreeMap<>(said);
        String encoded = text.replace("#", "%23"); // The decoder treats the text as a URL, which would end at a '#'.
        try {
            add(new QueryStringDecoder(encoded, ISO_8859_1, false, MAX_PARAMETERS, true), all, PARAMETERS);
        } catch (IllegalArgumentException e) {
            throw HttpException.bad("The form can't be decoded (a % is written %25): " + e.getMessage());
        }
        return of(verb, all, expected);
    }

    /** Returns the key in quotes for use in messages. */
    String shownKey() {
        return "'" + new String(key, UTF_8) + "'";
    }
}
