package kvctl.node.external;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * Hands each write to a program at most once. kvctl's client repeats a write at other nodes until it has an answer, and a program
 * would take each repeat for a new one; so a repeat only waits for the first answer. For the stage's thread.
 */
final class WriteDeduplicator {
    /** Far more than clients send while they repeat one. */
    private static final int REMEMBERED = 1 << 17;

    private record Name(long sessionMs, long sessionRandom, long seq) {}

    private static final class Sent {
        private final List<Consumer<Response>> waiting = new ArrayList<>(1);
        private Response response;
    }

    private final Map<Name, Sent> sent = new LinkedHashMap<>();

    /**
     * @param answer gets the response, once
     * @param program is asked, unless one was before, and calls what it is given once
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
                sent.remove(name); // It has not happened, so another node may try.
            }
            first.waiting.forEach(each -> each.accept(response));
            first.waiting.clear();
        });
    }
}
