package kvctl.node.external;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.BitSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;

/**
 * Tracks the requests of the virtual Maelstrom clients {@code c1}, {@code c2}, ... that external programs see. As in
 * Maelstrom, each client has at most one request in flight. Every {@code msg_id} is unique within a cluster. Confined
 * to the program host's thread.
 */
final class Clients {
    /**
     * Number of finished requests to remember, because replies can arrive late or be duplicated by faults and programs.
     */
    private static final int REMEMBERED = 1 << 16;

    /**
     * A client request that is waiting for its reply.
     *
     * @param callback receives the reply and its parsed body, or null for both if the request times out or is abandoned
     */
    private record Asked(int client, long deadlineMs, BiConsumer<MaelstromMessage, JsonNode> reply) {}

    private final Map<Long, Asked> open = new HashMap<>();
    private final Map<Long, Integer> over = new LinkedHashMap<>();
    private final BitSet busy = new BitSet();
    private long forgottenId;

    /**
     * Registers a request with the first idle client and returns the message to send.
     *
     * @param callback receives the reply as described in {@link Asked}
     */
    MaelstromMessage ask(
            long id, String node, ObjectNode body, long deadlineMs, BiConsumer<MaelstromMessage, JsonNode> reply) {
        int client = busy.nextClearBit(1);
        busy.set(client);
        open.put(id, new Asked(client, deadlineMs, reply));
        return MaelstromMessage.of("c" + client, node, body.put("msg_id", id));
    }

    /**
     * Matches a reply to its request and completes the request. Duplicate and late replies are ignored.
     *
     * @return a phrase that explains why the reply is invalid, to be appended to a sentence, or null if it is valid
     */
    String replied(MaelstromMessage reply) {
        JsonNode body = reply.tree();
        if (!body.path("in_reply_to").isIntegralNumber()) {
            return "without \"in_reply_to\", which must repeat the \"msg_id\" of the request";
        }
        long id = body.get("in_reply_to").asLong();
        Asked asked = open.get(id);
        Integer client = asked == null ? over.get(id) : Integer.valueOf(asked.client);
        if (client == null || !reply.dest().equals("c" + client)) {
            return client == null && id > 0 && id <= forgottenId
                    ? null
                    : "in reply to " + id + ", but " + reply.dest() + " has sent no request with that \"msg_id\"";
        }
        if (asked != null) {
            end(id).reply.accept(reply, body);
        }
        return null;
    }

    /** Abandons all requests whose deadline has passed. */
    void expire(long nowMs) {
        List<Long> late = open.keySet().stream()
                .filter(id -> open.get(id).deadlineMs <= nowMs)
                .toList();
        late.forEach(this::giveUp);
    }

    /** Completes a request without a reply. Does nothing if the request has already finished. */
    void giveUp(long id) {
        if (open.containsKey(id)) {
            end(id).reply.accept(null, null);
        }
    }

    private Asked end(long id) {
        Asked asked = open.remove(id);
        busy.clear(asked.client);
        over.put(id, asked.client);
        if (over.size() > REMEMBERED) {
            long oldest = over.keySet().iterator().next();
            over.remove(oldest);
            forgottenId = Math.max(forgottenId, oldest);
        }
        return asked;
    }

    /**
     * Accepts replies to all ids up to {@code id} without reporting an error. An earlier program host issued those ids,
     * and a program may still have them in its log.
     */
    void beginAt(long id) {
        forgottenId = id;
    }
}
