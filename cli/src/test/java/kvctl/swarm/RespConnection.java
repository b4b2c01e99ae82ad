package kvctl.swarm;

import java.io.IOException;
import java.util.List;

/** Executes requests through the Redis protocol. */
final class RespConnection extends SocketConnection {
    RespConnection(SwarmCluster cluster, int nodeIndex, boolean readsSlowly) {
        super(cluster, nodeIndex, readsSlowly);
    }

    @Override
    void greet() throws IOException {
        writeCommand("PING", List.of());
        flush();
        String reply = readLine();
        if (!reply.equals("+PONG")) {
            throw new IOException(reply);
        }
    }

    @Override
    void writeRequest(Request request) throws IOException {
        List<Write> writes = request.writes;
        switch (request.operation) {
            case PUT -> {
                switch (request.condition) {
                    case NONE -> writeCommand("SET", writes);
                    case ABSENT -> writeCommand("SET", writes, "NX");
                    case PRESENT -> writeCommand("SET", writes, "XX");
                }
            }
            case TTL -> writeCommand("SET", writes, "PX", Long.toString(writes.get(0).ttlMs));
            case APPEND -> writeCommand("APPEND", writes);
            // MSET is atomic within one shard.
            case TRANSACTION -> writeCommand(request.condition == Condition.NONE ? "MSET" : "MSETNX", writes);
            case GET -> writeCommand("GET", List.of(), request.key);
            case DELETE -> writeCommand("DEL", List.of(), request.key);
            case SCAN -> writeCommand("SCAN", List.of(), "0", "COUNT", "100");
            case WATCH -> throw new IllegalArgumentException("A watch is not a request.");
        }
    }

    /** Writes a command whose arguments are the key and value of each write, followed by {@code arguments}. */
    private void writeCommand(String name, List<Write> writes, String... arguments) throws IOException {
        write("*" + (1 + 2 * writes.size() + arguments.length) + "\r\n" + bulkString(name));
        for (Write write : writes) {
            write(bulkString(write.key) + "$" + write.length + "\r\n");
            writeValue(write);
            write("\r\n");
        }
        for (String argument : arguments) {
            write(bulkString(argument));
        }
    }

    private static String bulkString(String text) {
        return "$" + text.length() + "\r\n" + text + "\r\n";
    }

    @Override
    boolean readResponse(Request request) throws IOException {
        String line = readLine();
        if (line.startsWith("-")) {
            request.complete(classifyError(line), line);
            return true;
        }
        if (request.operation != Operation.GET) {
            skipRestOfReply(line);
        } else if (line.equals("$-1")) {
            request.checkAbsent();
        } else {
            request.checkValue(Values.parse(in, Integer.parseInt(line.substring(1))));
            readLine();
        }
        boolean isUnmet = request.condition != Condition.NONE && (line.equals("$-1") || line.equals(":0"));
        request.complete(isUnmet ? Outcome.CONDITION_FAILED : Outcome.OK, "");
        return true;
    }

    private void skipRestOfReply(String firstLine) throws IOException {
        if (firstLine.startsWith("*")) {
            for (int count = Integer.parseInt(firstLine.substring(1)); count > 0; count--) {
                skipRestOfReply(readLine());
            }
        } else if (firstLine.startsWith("$") && !firstLine.equals("$-1")) {
            in.skipNBytes(Long.parseLong(firstLine.substring(1)) + 2);
        }
    }

    private static Outcome classifyError(String line) {
        return switch (line.split(" ", 2)[0]) {
            case "-TRYAGAIN", "-CLUSTERDOWN", "-BUSY", "-OOM" -> Outcome.REFUSED;
            case "-UNKNOWN" -> Outcome.UNKNOWN;
            default -> Outcome.INVALID;
        };
    }
}
