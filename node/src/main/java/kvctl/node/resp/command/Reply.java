package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import kvctl.client.KvException;

/**
 * The reply to a Redis command. It is encoded only when it is written to the connection, after the replies to earlier
 * commands.
 */
public interface Reply {
    Reply OK = simple("OK");
    Reply NIL = new Nil();

    /** The error for a command whose reply does not fit in the memory budget. */
    Reply FULL = error("TRYAGAIN too many answers are waiting to be read");

    Reply TOO_MUCH = error("ERR the values in one answer can have 8 MiB at most: ask for fewer keys at a time");
    String NO_ROOM = "TRYAGAIN too many large requests are being processed";

    void to(RespWriter out);

    /**
     * Returns the approximate number of bytes that this reply retains until it is written, or 0 if that is negligible.
     */
    default int bytes() {
        return 0;
    }

    static Reply number(long number) {
        return new Whole(number);
    }

    /** Returns the integer reply 1 for true or 0 for false. */
    static Reply flag(boolean isTrue) {
        return number(isTrue ? 1 : 0);
    }

    static Reply simple(String text) {
        return new Simple(text);
    }

    static Reply text(String text) {
        return bulk(text.getBytes(UTF_8));
    }

    /** Returns a bulk string reply, or the nil reply if {@code value} is null. */
    static Reply bulk(byte[] value) {
        return value == null ? NIL : new Bulk(value);
    }

    /** The RESP nil reply, which stands for a missing value. */
    record Nil() implements Reply {
        @Override
        public void to(RespWriter out) {
            out.nil();
        }
    }

    /** A RESP integer reply. */
    record Whole(long number) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.number(number);
        }
    }

    /** A RESP simple string reply, used for a status such as OK. */
    record Simple(String text) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.simple(text);
        }
    }

    /** A RESP bulk string reply, which holds arbitrary bytes. */
    record Bulk(byte[] value) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.bulk(value);
        }

        @Override
        public int bytes() {
            return value.length;
        }
    }

    /** A RESP array of replies. */
    record All(List<? extends Reply> items) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.array(items.size());
            items.forEach(item -> item.to(out));
        }

        @Override
        public int bytes() {
            return (int) Math.min(
                    Integer.MAX_VALUE, items.stream().mapToLong(Reply::bytes).sum());
        }
    }

    /** A RESP error reply: the command failed, or its outcome is unknown. */
    record Failure(String message) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.error(message);
        }
    }

    /**
     * Returns an error reply.
     *
     * @param message the error text, starting with an upper-case error code that clients know, such as ERR
     */
    static Reply error(String message) {
        return new Failure(message);
    }

    static Reply wrongNumber(RedisCommand verb) {
        return error("ERR wrong number of arguments for '" + verb.lower() + "' command");
    }

    /**
     * Converts a client exception to an error reply. The error code distinguishes failures that had no effect and can
     * be retried ({@code TRYAGAIN}, {@code CLUSTERDOWN}) from an unknown outcome ({@code UNKNOWN}), which no client
     * retries automatically.
     */
    static Reply of(KvException failure) {
        String kind = switch (failure.code()) {
            case BAD_REQUEST, INTERNAL, FORBIDDEN -> "ERR ";
            case UNKNOWN -> "UNKNOWN ";
            case BUSY, CONFLICT, TOO_OLD -> "TRYAGAIN ";
            case NO_LEADER, NO_QUORUM, TIMED_OUT, UNREACHABLE, WRONG_CLUSTER, CLOSED -> "CLUSTERDOWN ";
        };
        return error(kind + failure.getMessage());
    }
}
