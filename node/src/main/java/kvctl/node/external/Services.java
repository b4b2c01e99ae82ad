package kvctl.node.external;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Maelstrom's built-in services, which external programs call as if they were nodes. All three key-value stores are
 * linearizable, although {@code seq-kv} and {@code lww-kv} would be allowed to be weaker. The services live in the
 * program host's memory and are not affected by faults.
 */
final class Services {
    private static final String TIMESTAMPS = "lin-tso";

    static final List<String> NAMES = List.of("lin-kv", "seq-kv", "lww-kv", TIMESTAMPS);

    private final Map<String, Map<JsonNode, JsonNode>> stores = new HashMap<>();
    private long timestamp;

    /** Handles a request to a Maelstrom service and returns the body of the reply. */
    ObjectNode answer(String service, JsonNode request) {
        String type = request.path("type").asText();
        ObjectNode reply = service.equals(TIMESTAMPS) ? timestamp(type) : key(service, type, request);
        return request.has("msg_id") ? reply.set("in_reply_to", request.get("msg_id")) : reply;
    }

    private ObjectNode timestamp(String type) {
        return type.equals("ts") ? MaelstromMessage.body("ts_ok").put("ts", timestamp++) : unknown(TIMESTAMPS, type);
    }

    private ObjectNode key(String service, String type, JsonNode request) {
        if (!List.of("read", "write", "cas").contains(type)) {
            return unknown(service, type);
        }
        Map<JsonNode, JsonNode> store = stores.computeIfAbsent(service, each -> new HashMap<>());
        JsonNode key = request.get("key");
        JsonNode held = store.get(key);
        boolean creates =
                type.equals("write") || request.path("create_if_not_exists").asBoolean();
        if (held == null && (!creates || type.equals("read"))) {
            return error(LinKv.NO_SUCH_KEY, "there is no such key");
        } else if (type.equals("read")) {
            return MaelstromMessage.body("read_ok").set("value", held);
        } else if (type.equals("cas") && held != null && !held.equals(request.get("from"))) {
            return error(LinKv.PRECONDITION_FAILED, "the key holds " + held);
        }
        JsonNode value = request.get(type.equals("cas") ? "to" : "value");
        if (value == null) {
            return error(LinKv.MALFORMED, "the new value is missing");
        }
        store.put(key, value);
        return MaelstromMessage.body(type + "_ok");
    }

    private static ObjectNode unknown(String service, String type) {
        return error(LinKv.NOT_SUPPORTED, service + " has no '" + type + "'");
    }

    private static ObjectNode error(int code, String text) {
        return MaelstromMessage.body("error").put("code", code).put("text", text);
    }
}
