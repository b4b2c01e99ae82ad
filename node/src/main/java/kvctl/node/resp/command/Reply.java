package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import kvctl.client.KvException;
import org.jspecify.annotations.Nullable;

/**
 * The reply to a Redis command. It is encoded only when it is written to the connection, after the replies to earlier
 * commands.
 */
public interface Reply {
    Reply OK = ofSimpleString("OK");
    Reply NIL = new NilReply();

    /** The reply to an {@code EXEC} that was aborted because of a watched key. */
    Reply WATCHED_KEY_CHANGED = RespWriter::writeNilArray;

    /** The error for a command whose reply does not fit in the memory budget. */
    Reply RESPONSE_BUDGET_EXCEEDED = error("TRYAGAIN too many replies are waiting to be read");

    Reply REPLY_TOO_LARGE = error("ERR the values in one reply can total at most 8 MiB: request fewer keys at a time");
    String REQUEST_BUDGET_ERROR = "TRYAGAIN too many large requests are being processed";

    void writeTo(RespWriter out);

    /**
     * Returns the approximate number of bytes that this reply retains until it is written, or 0 if that is negligible.
     */
    default int retainedBytes() {
        return 0;
    }

    static Reply ofInteger(long number) {
        return new IntegerReply(number);
    }

    /** Returns the integer reply 1 for true or 0 for false. */
    static Reply ofBoolean(boolean isTrue) {
        return ofInteger(isTrue ? 1 : 0);
    }

    static Reply ofSimpleString(String text) {
        return new SimpleStringReply(text);
    }

    static Reply ofUtf8BulkString(String text) {
        return ofBulkString(text.getBytes(UTF_8));
    }

    /** Returns a bulk string reply, or the nil reply if {@code value} is null. */
    static Reply ofBulkString(byte @Nullable [] value) {
        return value == null ? NIL : new BulkStringReply(value);
    }

    /** The RESP nil reply, which stands for a missing value. */
    record NilReply() implements Reply {
        @Override
        public void writeTo(RespWriter out) {
            out.writeNil();
        }
    }

    /** A RESP integer reply. */
    record IntegerReply(long number) implements Reply {
        @Override
        public void writeTo(RespWriter out) {
            out.writeInteger(number);
        }
    }

    /** A RESP simple string reply, used for a status such as OK. */
    record SimpleStringReply(String text) implements Reply {
        @Override
        public void writeTo(RespWriter out) {
            out.writeSimpleString(text);
        }
    }

    /** A RESP bulk string reply, which holds arbitrary bytes. */
    record BulkStringReply(byte[] value) implements Reply {
        @Override
        public void writeTo(RespWriter out) {
            out.writeBulkString(value);
        }

        @Override
        public int retainedBytes() {
            return value.length;
        }
    }

    /** A RESP array of replies. */
    record ArrayReply(List<? extends Reply> items) implements Reply {
        @Override
        public void writeTo(RespWriter out) {
            out.writeArrayHeader(items.size());
            items.forEach(item -> item.writeTo(out));
        }

        @Override
        public int retainedBytes() {
            return (int) Math.min(
                    Integer.MAX_VALUE,
                    items.stream().mapToLong(Reply::retainedBytes).sum());
        }
    }

    /** A RESP error reply: the command failed, or its outcome is unknown. */
    record ErrorReply(String message) implements Reply {
        @Override
        public void writeTo(RespWriter out) {
            out.writeError(message);
        }
    }

    /**
     * Returns an error reply.
     *
     * @param message the error text, starting with an upper-case error code that clients know, such as ERR
     */
    static Reply error(String message) {
        return new ErrorReply(message);
    }

    static Reply wrongArgCountError(RedisCommand command) {
        return error("ERR wrong number of arguments for '" + command.lowerCaseName() + "' command");
    }

    /**
     * Converts a client exception to an error reply. The error code distinguishes failures that had no effect and can
     * be retried ({@code TRYAGAIN}, {@code CLUSTERDOWN}) from an unknown outcome ({@code UNKNOWN}), which no client
     * retries automatically.
     */
    static Reply fromException(KvException failure) {
        String errorCode = switch (failure.code()) {
            case BAD_REQUEST, INTERNAL, FORBIDDEN -> "ERR ";
            case UNKNOWN -> "UNKNOWN ";
            case BUSY, CONFLICT, TOO_OLD -> "TRYAGAIN ";
            case NO_LEADER, NO_QUORUM, TIMED_OUT, UNREACHABLE, WRONG_CLUSTER, CLOSED -> "CLUSTERDOWN ";
        };
        return error(errorCode + failure.getMessage());
    }
}
