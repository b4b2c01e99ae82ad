package kvctl.node.sim;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Collectors;
import kvctl.check.TxnOperation;
import kvctl.protocol.KeyEvent;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/** Formats requests, responses and watch events as short readable text for simulation traces. */
final class TraceFormatter {
    private static final int MAX_CHARS = 200;
    private static final int MAX_VALUE_CHARS = 24;

    private TraceFormatter() {}

    static String format(Request request) {
        if (request instanceof Request.Transact transact) {
            return truncate(TxnOperation.tagOf(decodeUtf8(request.key())) + " " + TxnOperation.text(transact.txn()));
        }
        if (request instanceof Request.Watch watch) {
            return "watch shard " + watch.shardId()
                    + (watch.afterVersion() == Request.Watch.NOW ? " from now" : " after v" + watch.afterVersion());
        }
        if (request instanceof Request.PollStream poll) {
            return truncate("%s watch stream of g%d, +%d -%d targets%s"
                    .formatted(
                            poll.token() == Request.PollStream.NO_TOKEN ? "open" : "poll",
                            poll.groupId(),
                            poll.addedTargets().size(),
                            poll.removedTargets().size(),
                            poll.addedShards().stream()
                                    .map(shard -> ", shard " + shard.shardId() + " after v" + shard.afterVersion())
                                    .collect(Collectors.joining())));
        }
        if (request.key() == null) {
            return truncate(request.toString());
        }
        String opAndKey = request.op().word() + " " + decodeUtf8(request.key());
        if (!request.op().hasValue()) {
            return opAndKey;
        }
        Request.Write write = (Request.Write) request;
        return opAndKey + (write.op() == Op.CAS ? " v" + write.expectedVersion() : "") + " "
                + quoteValue(write.value());
    }

    static String format(Response response) {
        if (response instanceof Response.Value value) {
            return quoteValue(value.value()) + " v" + value.version()
                    + (value.ttlMs() == 0 ? "" : ", " + value.ttlMs() + " ms left");
        }
        if (response instanceof Response.Events found) {
            return truncate("up to v" + found.shardVersion() + " " + format(found.events()));
        }
        if (response instanceof Response.StreamUpdate update) {
            return truncate(update.ranges().stream()
                            .map(range -> "shard %d v%d..v%d %s "
                                    .formatted(
                                            range.shardId(),
                                            range.afterVersion(),
                                            range.upToVersion(),
                                            format(range.events())))
                            .collect(Collectors.joining())
                    + (update.movedShards().isEmpty() ? "" : "moved " + update.movedShards() + " ")
                    + (update.token() == Request.PollStream.NO_TOKEN ? "(closed)" : "(open)"));
        }
        return truncate(response.toString());
    }

    static List<String> format(List<KeyEvent> events) {
        return events.stream()
                .map(event ->
                        (event.kind().word() + " " + decodeUtf8(event.key()) + " " + decodeUtf8(event.value())).strip())
                .toList();
    }

    private static String decodeUtf8(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }

    private static String quoteValue(byte[] bytes) {
        String text = decodeUtf8(bytes);
        return '"' + (text.length() <= MAX_VALUE_CHARS ? text : text.substring(0, MAX_VALUE_CHARS) + "...") + '"';
    }

    private static String truncate(String text) {
        return text.length() <= MAX_CHARS ? text : text.substring(0, MAX_CHARS);
    }
}
