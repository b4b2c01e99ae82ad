package kvctl.node.http;

import static io.netty.handler.codec.http.HttpMethod.DELETE;
import static io.netty.handler.codec.http.HttpMethod.GET;
import static io.netty.handler.codec.http.HttpMethod.HEAD;
import static io.netty.handler.codec.http.HttpMethod.POST;
import static io.netty.handler.codec.http.HttpMethod.PUT;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.stream.Collectors.joining;

import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The complete list of a node's HTTP routes, with their paths and methods. */
enum Route {
    GET_KEY("/get", GET, HEAD),
    SET_KEY("/set", GET, POST),
    APPEND_TO_KEY("/append", GET, POST),
    DELETE_KEY("/delete", GET, POST),
    INCR_KEY("/incr", GET, POST),
    EXPIRE_KEY("/expire", GET, POST),
    PERSIST_KEY("/persist", GET, POST),
    KEY("/v1/kv/", GET, HEAD, PUT, POST, DELETE),
    LIST("/v1/keys", GET, HEAD),
    TXN("/v1/txn", POST),
    WATCH("/v1/watch", GET),
    STATUS("/v1/status", GET, HEAD),
    CONFIG("/v1/config", GET, HEAD),
    EVENTS("/v1/events", GET),
    OPENAPI("/v1/openapi.yaml", GET, HEAD),
    METRICS("/metrics", GET, HEAD),
    HEALTH("/healthz", GET, HEAD),
    READINESS("/readyz", GET, HEAD),
    HOME("/", GET, HEAD),
    ASSET("/picture/", GET, HEAD);

    private static final List<Route> ALL = List.of(values());

    private final String path;
    private final List<HttpMethod> methods;

    Route(String path, HttpMethod... methods) {
        this.path = path;
        this.methods = List.of(methods);
    }

    /** Returns the route that serves the request's path, whatever its method, or null if there is none. */
    static @Nullable Route of(HttpRequest request) throws HttpException {
        String requested = decodePath(request);
        for (Route route : ALL) {
            if (route.hasPathParameter() ? requested.startsWith(route.path) : requested.equals(route.path)) {
                return route;
            }
        }
        return null;
    }

    /** Returns the request's path, with one character for each byte. */
    private static String decodePath(HttpRequest request) throws HttpException {
        try {
            return new QueryStringDecoder(request.uri(), ISO_8859_1).path();
        } catch (IllegalArgumentException e) {
            throw HttpException.badRequest("The URL can't be decoded: " + e.getMessage());
        }
    }

    /** Returns the path, or the part that precedes the path parameter if the route has one. */
    String path() {
        return path;
    }

    List<HttpMethod> methods() {
        return methods;
    }

    boolean hasPathParameter() {
        return this == KEY || this == ASSET;
    }

    /** Returns the rest of the request's path, which is a key or a file name. */
    String pathParameter(HttpRequest request) throws HttpException {
        return decodePath(request).substring(path.length());
    }

    /** Rejects a method that the route does not support. */
    void checkMethod(HttpMethod method) throws HttpException {
        if (!methods.contains(method)) {
            String allowed = methods.stream().map(HttpMethod::name).collect(joining(", "));
            throw new HttpException(
                            HttpResponseStatus.METHOD_NOT_ALLOWED,
                            method + " is not allowed here; use " + allowed + ".")
                    .withHeader(HttpHeaderNames.ALLOW, allowed);
        }
    }

    /** Returns whether a request may modify data. A route counts as a write until it is listed here. */
    boolean isWrite(HttpMethod method) {
        return switch (this) {
            case KEY -> !method.equals(GET) && !method.equals(HEAD);
            case GET_KEY, LIST, WATCH, STATUS, CONFIG, EVENTS, OPENAPI, METRICS, HEALTH, READINESS, HOME, ASSET ->
                false;
            default -> true;
        };
    }

    /** Returns whether the route shows no keys, and is served to other users and at the limit on connections. */
    boolean isMonitoring() {
        return this == METRICS || this == STATUS || this == CONFIG;
    }
}
