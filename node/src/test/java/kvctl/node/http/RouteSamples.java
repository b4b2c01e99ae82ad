package kvctl.node.http;

import java.util.List;
import java.util.stream.Stream;

/** A request for each method of every {@link Route}, classified by whether the read token allows it. */
public final class RouteSamples {
    public static final List<String> READS = expand(
            "GET,HEAD /get?key=k",
            "GET,HEAD /v1/kv/k",
            "GET,HEAD /v1/keys",
            "GET,HEAD /v1/openapi.yaml",
            "GET /v1/watch?key=k",
            "GET,HEAD /v1/status",
            "GET,HEAD /v1/config",
            "GET /v1/events",
            "GET,HEAD /metrics",
            "GET,HEAD /healthz",
            "GET,HEAD /readyz",
            "GET,HEAD /",
            "GET,HEAD /picture/drawing.js");

    public static final List<String> WRITES = expand(
            "GET,POST /set?key=k&value=2&route=redirect",
            "GET,POST /append?key=k&value=2",
            "GET,POST /delete?key=k",
            "GET,POST /incr?key=k",
            "GET,POST /expire?key=k&ttl=9s",
            "GET,POST /persist?key=k",
            "PUT,POST,DELETE /v1/kv/k?route=redirect",
            "POST /v1/txn");

    private RouteSamples() {}

    /** Returns the method and the URI of one request for each method in the lines. */
    private static List<String> expand(String... lines) {
        return Stream.of(lines)
                .map(line -> line.split(" ", -1))
                .flatMap(parts -> Stream.of(parts[0].split(",", -1)).map(method -> method + " " + parts[1]))
                .toList();
    }
}
