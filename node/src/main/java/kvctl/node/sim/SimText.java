package kvctl.node.sim;

import java.nio.charset.StandardCharsets;
import java.util.List;
import kvctl.check.TxnOperation;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/** Formats requests, responses and watch events as short readable text for simulation traces. */
final class SimText {
    private static final int LONGEST = 200;
    private static final int VALUE_LONGEST = 24;

    private SimText() {}

    static String of(Request request) {
        if (request instanceof Request.Transact transact) {
            return cut(TxnOperation.tagOf(text(request.key())) + " " + TxnOperation.text(transact.txn()));
        }
        if (request instanceof Request.Watch watch) {
            return "watch shard " + watch.shardId()
                    + (watch.afterVersion() == Request.Watch.NOW ? " from now" : " after v" + watch.afterVersion());
        }
        if (request.key() == null) {
            return cut(request.toString());
        }
        String asked = request.op().word() + " " + text(request.key());
        if (!request.op().hasValue()) {
            return asked;
        }
        Request.Write write = (Request.Write) request;
        return asked + (write.op() == Op.CAS ? " v" + write.expectedVersion() : "") + " " + quoted(write.value());
    }

    static String of(Response response) {
        if (response instanceof Response.Value value) {
            return quoted(value.value()) + " v" + value.version()
                    + (value.ttlMs() == 0 ? "" : ", " + value.ttlMs() + " ms left");
        }
        if (response instanceof Response.Events found) {
            return cut("up to v" + found.shardVersion() + " " + of(found.events()));
        }
        return cut(response.toString());
    }

    static List<String> of(List<KeyEvent> events) {
        return events.stream()
                .map(event -> (event.kind().word() + " " + text(event.key()) + " " + text(event.value())).strip())
                .toList();
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }

    private static String quoted(byte[] bytes) {
        String text = text(bytes);
        return '"' + (text.length() <= VALUE_LONGEST ? text : text.substring(0, VALUE_LONGEST) + "...") + '"';
    }

    private static String cut(String text) {
        return text.length() <= LONGEST ? text : text.substring(0, LONGEST);
    }
}
