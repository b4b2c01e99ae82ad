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
final class MaelstromServices {
    private static final String TIMESTAMP_SERVICE = "lin-tso";

    static final List<String> SERVICE_NAMES = List.of("lin-kv", "seq-kv", "lww-kv", TIMESTAMP_SERVICE);

    private final Map<String, Map<JsonNode, JsonNode>> stores = new HashMap<>();
    private long nextTimestamp;

    /** Handles a request to a Maelstrom service and returns the body of the reply. */
    ObjectNode handleRequest(String service, JsonNode request) {
        String type = request.path("type").asText();
        ObjectNode reply = service.equals(TIMESTAMP_SERVICE)
                ? handleTimestampRequest(type)
                : handleKeyValueRequest(service, type, request);
        return request.has("msg_id") ? reply.set("in_reply_to", request.get("msg_id")) : reply;
    }

    private ObjectNode handleTimestampRequest(String type) {
        return type.equals("ts")
                ? MaelstromMessage.newBody("ts_ok").put("ts", nextTimestamp++)
                : notSupportedError(TIMESTAMP_SERVICE, type);
    }

    private ObjectNode handleKeyValueRequest(String service, String type, JsonNode request) {
        if (!List.of("read", "write", "cas").contains(type)) {
            return notSupportedError(service, type);
        }
        Map<JsonNode, JsonNode> store = stores.computeIfAbsent(service, each -> new HashMap<>());
        JsonNode key = request.get("key");
        JsonNode current = store.get(key);
        boolean mayCreateKey =
                type.equals("write") || request.path("create_if_not_exists").asBoolean();
        if (current == null && (!mayCreateKey || type.equals("read"))) {
            return errorBody(LinKvCodec.NO_SUCH_KEY, "there is no such key");
        } else if (type.equals("read")) {
            return MaelstromMessage.newBody("read_ok").set("value", current);
        } else if (type.equals("cas") && current != null && !current.equals(request.get("from"))) {
            return errorBody(LinKvCodec.PRECONDITION_FAILED, "the key holds " + current);
        }
        JsonNode value = request.get(type.equals("cas") ? "to" : "value");
        if (value == null) {
            return errorBody(LinKvCodec.MALFORMED, "the new value is missing");
        }
        store.put(key, value);
        return MaelstromMessage.newBody(type + "_ok");
    }

    private static ObjectNode notSupportedError(String service, String type) {
        return errorBody(LinKvCodec.NOT_SUPPORTED, service + " does not support '" + type + "'");
    }

    private static ObjectNode errorBody(int code, String text) {
        return MaelstromMessage.newBody("error").put("code", code).put("text", text);
    }
}
