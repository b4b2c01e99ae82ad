package kvctl.node.external;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * Deduplicates writes so that each one reaches an external program at most once. The kvctl client retries a write on
 * other nodes until it gets a response, and a program would treat each retry as a new write. A retry therefore only
 * waits for the response to the first attempt. Confined to the program host's thread.
 */
final class WriteDeduplicator {
    /** Number of writes to remember. This is far more than clients can send while one write is being retried. */
    private static final int REMEMBERED = 1 << 17;

    private record Name(long sessionMs, long sessionRandom, long seq) {}

    private static final class Sent {
        private final List<Consumer<Response>> waiting = new ArrayList<>(1);
        private Response response;
    }

    private final Map<Name, Sent> sent = new LinkedHashMap<>();

    /**
     * Sends a write unless the same request id was sent before, in which case the first attempt's response is reused.
     *
     * @param callback receives the response exactly once
     * @param sender sends the write to the program, and must call the consumer that it is given exactly once
     */
    void once(Request.Tag tag, Consumer<Response> answer, Consumer<Consumer<Response>> program) {
        Name name = new Name(tag.sessionMs(), tag.sessionRandom(), tag.isNamed() ? tag.what() : tag.seq());
        Sent before = sent.get(name);
        if (before != null && before.response != null) {
            answer.accept(before.response);
            return;
        } else if (before != null) {
            before.waiting.add(answer);
            return;
        }
        Sent first = new Sent();
        first.waiting.add(answer);
        sent.put(name, first);
        if (sent.size() > REMEMBERED) {
            sent.remove(sent.keySet().iterator().next());
        }
        program.accept(response -> {
            first.response = response;
            if (response instanceof Response.Refused refused && refused.code().definite()) {
                sent.remove(name); // The write definitely had no effect, so it may be retried on another node.
            }
            first.waiting.forEach(each -> each.accept(response));
            first.waiting.clear();
        });
    }
}
