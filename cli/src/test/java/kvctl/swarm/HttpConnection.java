package kvctl.swarm;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.io.OutputStream;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** Executes requests through the HTTP API. */
final class HttpConnection extends SocketConnection {
    private record ResponseHead(int status, int bodyBytes, boolean closesConnection) {}

    HttpConnection(SwarmCluster cluster, int nodeIndex, boolean readsSlowly) {
        super(cluster, nodeIndex, readsSlowly);
    }

    @Override
    void greet() throws IOException {
        writeHead("GET /healthz", "", 0);
        flush();
        ResponseHead head = readHead();
        String body = readText(head);
        if (head.closesConnection()) {
            throw new IOException("The node does not accept the connection: " + body);
        }
    }

    @Override
    void writeRequest(Request request) throws IOException {
        String path = "/v1/kv/" + URLEncoder.encode(request.key, US_ASCII) + "?route=proxy";
        switch (request.operation) {
            case PUT -> writeWithValue("PUT " + path, request);
            case TTL -> writeWithValue("PUT " + path + "&ttl=" + request.writes.get(0).ttlMs + "ms", request);
            case APPEND -> writeWithValue("POST " + path, request);
            case GET -> writeHead("GET " + path, "", 0);
            case DELETE -> writeHead("DELETE " + path, "", 0);
            case TRANSACTION -> writeTransaction(request);
            case SCAN, WATCH -> throw new IllegalArgumentException(request.operation + " is not an HTTP request.");
        }
    }

    private void writeHead(String methodAndPath, String headers, long bodyBytes) throws IOException {
        write(methodAndPath + " HTTP/1.1\r\nHost: 127.0.0.1\r\n" + headers + "Content-Length: " + bodyBytes
                + "\r\n\r\n");
    }

    private void writeWithValue(String methodAndPath, Request request) throws IOException {
        String headers = switch (request.condition) {
            case NONE -> "";
            case ABSENT -> "If-None-Match: *\r\n";
            case PRESENT -> "If-Match: *\r\n";
        };
        writeHead(methodAndPath, headers, request.writes.get(0).length);
        writeValue(request.writes.get(0));
    }

    private void writeTransaction(Request request) throws IOException {
        List<Write> writes = request.writes;
        String conditions = writes.stream()
                .filter(write -> request.condition != Condition.NONE)
                .map(write ->
                        "{\"key\":\"" + write.key + "\",\"exists\":" + (request.condition == Condition.PRESENT) + "}")
                .collect(Collectors.joining(","));
        List<String> prefixes = new ArrayList<>();
        String suffix = "\"}]}";
        long bodyBytes = suffix.length();
        for (Write write : writes) {
            String prefix = (prefixes.isEmpty() ? "{\"if\":[" + conditions + "],\"then\":[" : "\"},")
                    + "{\"op\":\"put\",\"key\":\"" + write.key + "\",\"value\":\"";
            prefixes.add(prefix);
            bodyBytes += prefix.length() + write.length;
        }
        writeHead("POST /v1/txn", "", bodyBytes);
        for (int i = 0; i < writes.size(); i++) {
            write(prefixes.get(i));
            writeValue(writes.get(i));
        }
        write(suffix);
    }

    @Override
    boolean readResponse(Request request) throws IOException {
        ResponseHead head = readHead();
        String body = "";
        if (request.operation == Operation.GET && head.status() == 200) {
            request.checkValue(Values.parse(in, head.bodyBytes()));
        } else {
            body = readText(head);
        }
        if (request.operation == Operation.GET && head.status() == 404) {
            request.checkAbsent();
        }
        request.complete(classify(request, head.status()), head.status() + " " + body);
        return !head.closesConnection();
    }

    private ResponseHead readHead() throws IOException {
        int status = Integer.parseInt(readLine().split(" ", -1)[1]);
        int bodyBytes = 0;
        boolean closesConnection = false;
        for (String line = readLine(); !line.isEmpty(); line = readLine()) {
            String header = line.toLowerCase(Locale.ROOT);
            closesConnection |= header.equals("connection: close");
            if (header.startsWith("content-length:")) {
                bodyBytes = Integer.parseInt(
                        header.substring(header.indexOf(':') + 1).strip());
            }
        }
        return new ResponseHead(status, bodyBytes, closesConnection);
    }

    private String readText(ResponseHead head) throws IOException {
        return new String(in.readNBytes(head.bodyBytes()), ISO_8859_1).strip();
    }

    private static Outcome classify(Request request, int status) {
        return switch (status) {
            case 200 -> Outcome.OK;
            case 404 -> request.operation.storesValue() ? Outcome.INVALID : Outcome.OK;
            case 412 -> request.condition == Condition.NONE ? Outcome.INVALID : Outcome.CONDITION_FAILED;
            case 408, 503, 507 -> Outcome.REFUSED;
            case 424, 504 -> Outcome.UNKNOWN;
            default -> Outcome.INVALID;
        };
    }

    /**
     * Adds 1 to a counter, and returns the sum.
     *
     * @throws IOException if the connection fails or the status is not 200
     */
    long increment(String key, String idempotencyKey) throws IOException {
        try {
            connectIfNecessary();
            String path = "/incr?route=proxy&key=" + URLEncoder.encode(key, US_ASCII);
            writeHead("POST " + path, "Idempotency-Key: " + idempotencyKey + "\r\n", 0);
            flush();
            ResponseHead head = readHead();
            String body = readText(head);
            if (head.status() != 200) {
                throw new IOException(head.status() + " " + body);
            }
            return Long.parseLong(body);
        } catch (IOException e) {
            closeSocket();
            throw e;
        }
    }

    /** Watches all keys and discards the events, until either side closes the connection. */
    void watchUntilClosed() {
        try {
            connectIfNecessary();
            writeHead("GET /v1/watch?prefix=" + URLEncoder.encode(KeySpace.PREFIX, US_ASCII), "", 0);
            flush();
            in.transferTo(OutputStream.nullOutputStream());
        } catch (IOException e) {
            // A node may disconnect a watcher that falls behind, and the test does so at the end of a phase.
        } finally {
            closeSocket();
        }
    }
}
