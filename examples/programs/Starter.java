import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * A starting point for your own replicated key-value store, using the Maelstrom protocol. It needs only a JDK.
 *
 * <pre>
 * javac -d classes Starter.java
 * kvctl verify --program 'java -cp classes Starter {data}'
 * </pre>
 *
 * <p>The first node keeps all data in memory, and the other nodes refuse requests. Nothing is replicated or saved, so
 * the store passes only the scenarios Startup, Operations and Concurrent.
 */
public final class Starter {
    private static final long TICK_MS = 50;

    // Maelstrom's error codes. Each of these guarantees that the request had no effect.
    private static final int NOT_SUPPORTED = 10;
    private static final int TEMPORARILY_UNAVAILABLE = 11;
    private static final int KEY_DOES_NOT_EXIST = 20;
    private static final int PRECONDITION_FAILED = 22;

    /** The event loop. All handlers run on its single thread, so they need no locks. */
    private final ScheduledExecutorService eventLoop = Executors.newSingleThreadScheduledExecutor();

    /** Files in this directory survive a crash of the node. */
    private final Path dataDir;

    private final Map<Object, Object> store = new HashMap<>();
    private String name;

    /** The names of all nodes, including this one. */
    private List<String> nodes = List.of();

    private Starter(Path dataDir) {
        this.dataDir = dataDir;
    }

    public static void main(String[] args) throws IOException {
        Starter node = new Starter(Path.of(args.length > 0 ? args[0] : "."));
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String json = line;
            node.eventLoop.execute(exitOnException(() -> node.onMessage((Map<?, ?>) Json.parse(json))));
        }
        node.eventLoop.shutdown();
    }

    /** Wraps a handler so that an exception terminates the node. The event loop would otherwise hide it. */
    private static Runnable exitOnException(Runnable handler) {
        return () -> {
            try {
                handler.run();
            } catch (RuntimeException | Error e) {
                e.printStackTrace();
                System.exit(1);
            }
        };
    }

    /** Sends a message to a node or a client. Messages between nodes can be lost, delayed or reordered. */
    private void send(String dest, Map<?, ?> body) {
        System.out.println(Json.format(Map.of("src", name, "dest", dest, "body", body)));
        System.out.flush();
    }

    private void reply(Map<?, ?> request, Map<?, ?> body) {
        Map<Object, Object> reply = new LinkedHashMap<>(body);
        reply.put("in_reply_to", ((Map<?, ?>) request.get("body")).get("msg_id"));
        send((String) request.get("src"), reply);
    }

    private static Map<?, ?> error(int code, String text) {
        return Map.of("type", "error", "code", code, "text", text);
    }

    private void onMessage(Map<?, ?> message) {
        String sender = (String) message.get("src");
        Map<?, ?> body = (Map<?, ?>) message.get("body");
        switch ((String) body.get("type")) {
            case "init" -> {
                name = (String) body.get("node_id");
                nodes = ((List<?>) body.get("node_ids"))
                        .stream().map(String.class::cast).toList();
                System.err.println(name + " has started"); // Standard output is reserved for messages.
                reply(message, Map.of("type", "init_ok"));
                eventLoop.scheduleWithFixedDelay(
                        exitOnException(this::onTick), TICK_MS, TICK_MS, TimeUnit.MILLISECONDS);
            }
            case "read", "write", "cas" -> {
                boolean isFirstNode = name.equals(nodes.get(0));
                reply(message, isFirstNode ? execute(body) : error(TEMPORARILY_UNAVAILABLE, "try another node"));
            }
            default -> {
                if (nodes.contains(sender)) {
                    onPeerMessage(sender, body);
                } else {
                    reply(message, error(NOT_SUPPORTED, "unknown type"));
                }
            }
        }
    }

    /** Handles a message from another node. Add your own message types here. */
    private void onPeerMessage(String sender, Map<?, ?> body) {}

    /** Runs about every {@code TICK_MS} after init. Compare your deadlines with {@code System.nanoTime()} here. */
    private void onTick() {}

    /** Applies a read, write or cas to the store, and returns the reply. */
    private Map<?, ?> execute(Map<?, ?> request) {
        Object type = request.get("type");
        Object key = request.get("key");
        if (!type.equals("write") && !store.containsKey(key)) {
            return error(KEY_DOES_NOT_EXIST, "no such key");
        } else if (type.equals("read")) {
            return Map.of("type", "read_ok", "value", store.get(key));
        } else if (type.equals("cas") && !Objects.equals(store.get(key), request.get("from"))) {
            return error(PRECONDITION_FAILED, "the key holds another value");
        }
        store.put(key, request.get(type.equals("cas") ? "to" : "value"));
        return Map.of("type", type + "_ok");
    }

    /** Converts between valid JSON text and Map, List, String, Long, Double, Boolean and null. */
    private static final class Json {
        private final String text;
        private int position;

        private Json(String text) {
            this.text = text;
        }

        static Object parse(String text) {
            return new Json(text).readValue();
        }

        static String format(Object value) {
            if (value instanceof Map<?, ?> map) {
                StringJoiner fields = new StringJoiner(",", "{", "}");
                map.forEach((key, field) -> fields.add(format(key.toString()) + ":" + format(field)));
                return fields.toString();
            } else if (value instanceof List<?> list) {
                StringJoiner elements = new StringJoiner(",", "[", "]");
                list.forEach(element -> elements.add(format(element)));
                return elements.toString();
            } else if (value instanceof String string) {
                StringBuilder quoted = new StringBuilder("\"");
                for (char c : string.toCharArray()) {
                    boolean isPlain = c >= ' ' && c <= '~' && c != '"' && c != '\\';
                    quoted.append(isPlain ? String.valueOf(c) : String.format("\\u%04x", (int) c));
                }
                return quoted.append('"').toString();
            }
            return String.valueOf(value);
        }

        private Object readValue() {
            if (consume('{')) {
                Map<Object, Object> map = new LinkedHashMap<>();
                while (!consume('}')) {
                    map.put(readValue(), readValue());
                }
                return map;
            } else if (consume('[')) {
                List<Object> list = new ArrayList<>();
                while (!consume(']')) {
                    list.add(readValue());
                }
                return list;
            }
            return consume('"') ? readString() : readLiteral();
        }

        /** Skips white space and separators, and then the next character if it is the expected one. */
        private boolean consume(char expected) {
            while (" \t\r\n,:".indexOf(text.charAt(position)) >= 0) {
                position++;
            }
            boolean matches = text.charAt(position) == expected;
            position += matches ? 1 : 0;
            return matches;
        }

        private String readString() {
            StringBuilder string = new StringBuilder();
            for (char c = text.charAt(position++); c != '"'; c = text.charAt(position++)) {
                if (c != '\\') {
                    string.append(c);
                } else if (text.charAt(position) == 'u') {
                    string.append((char) Integer.parseInt(text, position + 1, position + 5, 16));
                    position += 5;
                } else {
                    string.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(text.charAt(position++))));
                }
            }
            return string.toString();
        }

        private Object readLiteral() {
            int start = position;
            while (position < text.length() && " \t\r\n,]}".indexOf(text.charAt(position)) < 0) {
                position++;
            }
            String literal = text.substring(start, position);
            return switch (literal) {
                case "null" -> null;
                case "true", "false" -> Boolean.valueOf(literal);
                default -> literal.matches("-?\\d+") ? (Object) Long.valueOf(literal) : Double.valueOf(literal);
            };
        }
    }
}
