package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.random.RandomGenerator;
import kvctl.check.Call;
import kvctl.check.Operation;
import kvctl.node.topology.Topology;

/**
 * A RESP or HTTP connection that sends requests as one pipeline and turns the replies into history operations for the
 * linearizability and connection order checkers.
 */
final class PipelineConnection implements AutoCloseable {
    private static final int TIMEOUT_MS = 60_000;

    private final Protocol protocol;
    private final Socket socket;
    private final DataInputStream in;
    private boolean closedByServer;

    enum Protocol {
        RESP,
        HTTP
    }

    /** The RESP commands that can perform a put. Each one exercises a different code path in the node. */
    private enum RespPutVariant {
        SET,
        SETEX,
        GETSET,
        MULTI
    }

    PipelineConnection(Protocol protocol, Topology.Node node) throws IOException {
        this.protocol = protocol;
        socket = new Socket(node.host(), node.port());
        socket.setSoTimeout(TIMEOUT_MS);
        socket.setTcpNoDelay(true);
        in = new DataInputStream(new BufferedInputStream(socket.getInputStream()));
    }

    boolean isClosedByServer() {
        return closedByServer;
    }

    /** Sends gets, puts and appends as one pipeline, and returns the resulting history operations in the same order. */
    List<Operation> executePipeline(List<Call> calls, RandomGenerator random) throws IOException {
        List<RespPutVariant> puts = new ArrayList<>();
        StringBuilder requests = new StringBuilder();
        for (Call call : calls) {
            RespPutVariant put = random.nextBoolean() ? RespPutVariant.SET : RespPutVariant.values()[random.nextInt(4)];
            puts.add(put);
            requests.append(protocol == Protocol.HTTP ? formatHttpRequest(call) : formatRespCommand(call, put));
        }
        socket.getOutputStream().write(requests.toString().getBytes(US_ASCII));
        List<Operation> operations = new ArrayList<>();
        for (int i = 0; i < calls.size(); i++) {
            if (closedByServer) {
                operations.add(calls.get(i).failed(System.nanoTime()));
            } else if (protocol == Protocol.HTTP) {
                operations.add(readHttpResponse(calls.get(i)));
            } else {
                operations.addAll(readRespReply(calls.get(i), puts.get(i)));
            }
        }
        return operations;
    }

    private static String formatRespCommand(Call call, RespPutVariant put) {
        String command = switch (call.kind()) {
            case GET -> "GET %s";
            case APPEND -> "APPEND %s %s";
            default ->
                switch (put) {
                    case SET, GETSET -> put + " %s %s";
                    case SETEX -> "SETEX %s 3600 %s";
                    case MULTI -> "MULTI\r\nSET %s %s\r\nEXEC";
                };
        };
        return command.formatted(call.key(), call.argument()) + "\r\n";
    }

    private List<Operation> readRespReply(Call call, RespPutVariant put) throws IOException {
        boolean isPut = call.kind() == Operation.Kind.PUT;
        if (isPut && put == RespPutVariant.MULTI) {
            assertThat(List.of(readLine(), readLine())).containsExactly("+OK", "+QUEUED");
        }
        String line = readLine();
        if (line.startsWith("-")) {
            assertThat(line).matches("-(UNKNOWN|TRYAGAIN|CLUSTERDOWN) .*");
            return List.of(line.startsWith("-UNKNOWN") ? call.unknown() : call.failed(System.nanoTime()));
        }
        boolean hasSecondLine = line.startsWith("*") || line.startsWith("$") && !line.equals("$-1");
        String value = hasSecondLine ? readLine() : null;
        if (isPut && put == RespPutVariant.GETSET) {
            return List.of(
                    toCompletedOperation(Call.get(call.process(), call.key(), call.startNs()), value),
                    toCompletedOperation(call, null));
        }
        return List.of(toCompletedOperation(call, value));
    }

    private static String formatHttpRequest(Call call) {
        String method = switch (call.kind()) {
            case GET -> "GET";
            case APPEND -> "POST";
            default -> "PUT";
        };
        String body = call.argument() == null ? "" : call.argument();
        return method + " /v1/kv/" + URLEncoder.encode(call.key(), US_ASCII) + "?route=proxy HTTP/1.1\r\n"
                + "Host: localhost\r\nContent-Length: " + body.length() + "\r\n\r\n" + body;
    }

    private Operation readHttpResponse(Call call) throws IOException {
        int status = Integer.parseInt(readLine().substring("HTTP/1.1 ".length(), "HTTP/1.1 200".length()));
        int length = 0;
        for (String line = readLine(); !line.isEmpty(); line = readLine()) {
            String header = line.toLowerCase(Locale.ROOT);
            closedByServer |= header.equals("connection: close");
            if (header.startsWith("content-length: ")) {
                length = Integer.parseInt(header.substring("content-length: ".length()));
            }
        }
        String body = new String(in.readNBytes(length), US_ASCII);
        return switch (status) {
            case 200 -> toCompletedOperation(call, body);
            case 404 -> toCompletedOperation(call, null);
            case 424 -> call.unknown();
            case 503 -> call.failed(System.nanoTime());
            default -> throw new AssertionError(call + " got the unexpected response " + status + " " + body);
        };
    }

    private static Operation toCompletedOperation(Call call, String value) {
        return call.kind() == Operation.Kind.GET
                ? call.read(System.nanoTime(), value, Operation.NOT_TOLD)
                : call.written(System.nanoTime(), Operation.NOT_TOLD);
    }

    private String readLine() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.readUnsignedByte(); next != '\n'; next = in.readUnsignedByte()) {
            line.append((char) next);
        }
        return line.toString().stripTrailing();
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
