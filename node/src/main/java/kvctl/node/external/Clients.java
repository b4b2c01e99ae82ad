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
 * The clients {@code c1}, {@code c2}, ... as programs see them. Each has one request under way, as in Maelstrom, and no two
 * requests of a cluster have the same {@code msg_id}. For the stage's thread.
 */
final class Clients {
    /** So many requests are known when they are over: faults and programs repeat replies, and some come late. */
    private static final int REMEMBERED = 1 << 16;

    /** @param reply gets the message and its body; null for both when the time is over */
    private record Asked(int client, long deadlineMs, BiConsumer<MaelstromMessage, JsonNode> reply) {}

    private final Map<Long, Asked> open = new HashMap<>();
    private final Map<Long, Integer> over = new LinkedHashMap<>();
    private final BitSet busy = new BitSet();
    private long forgottenId;

    /** The message that is to be sent. @param reply see {@link Asked} */
    MaelstromMessage ask(
            long id, String node, ObjectNode body, long deadlineMs, BiConsumer<MaelstromMessage, JsonNode> reply) {
        int client = busy.nextClearBit(1);
        busy.set(client);
        open.put(id, new Asked(client, deadlineMs, reply));
        return MaelstromMessage.of("c" + client, node, body.put("msg_id", id));
    }

    /** @return what is wrong with it, as the end of a sentence; null if nothing is */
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

    /** Ends the requests whose time is over. */
    void expire(long nowMs) {
        List<Long> late = open.keySet().stream()
                .filter(id -> open.get(id).deadlineMs <= nowMs)
                .toList();
        late.forEach(this::giveUp);
    }

    /** Ends a request, unless it is over. */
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

    /** No id below this one is known to be wrong: an earlier stage gave it, and a program may still have it in its log. */
    void beginAt(long id) {
        forgottenId = id;
    }
}
