package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import kvctl.client.KvException;

/** The answer to a command, written when its turn has come. */
public interface Reply {
    Reply OK = simple("OK");
    Reply NIL = new Nil();

    /** The refusal of a reply that does not fit into the memory budget. */
    Reply FULL = error("TRYAGAIN too many answers are waiting to be read");

    Reply TOO_MUCH = error("ERR the values in one answer can have 8 MiB at most: ask for fewer keys at a time");
    String NO_ROOM = "TRYAGAIN too many large requests are being processed";

    void to(RespWriter out);

    /** About how many bytes it keeps in memory until then, if they are many. */
    default int bytes() {
        return 0;
    }

    static Reply number(long number) {
        return new Whole(number);
    }

    /** 1 or 0. */
    static Reply flag(boolean isTrue) {
        return number(isTrue ? 1 : 0);
    }

    static Reply simple(String text) {
        return new Simple(text);
    }

    static Reply text(String text) {
        return bulk(text.getBytes(UTF_8));
    }

    /** @param value null: nil */
    static Reply bulk(byte[] value) {
        return value == null ? NIL : new Bulk(value);
    }

    /** No value. */
    record Nil() implements Reply {
        @Override
        public void to(RespWriter out) {
            out.nil();
        }
    }

    /** An integer. */
    record Whole(long number) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.number(number);
        }
    }

    /** A status, such as OK. */
    record Simple(String text) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.simple(text);
        }
    }

    /** Bytes. */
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

    /** Replies in an array. */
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

    /** The command was not done, or maybe not. */
    record Failure(String message) implements Reply {
        @Override
        public void to(RespWriter out) {
            out.error(message);
        }
    }

    /** @param message begins with a word in capitals that clients know, such as ERR */
    static Reply error(String message) {
        return new Failure(message);
    }

    static Reply wrongNumber(RedisCommand verb) {
        return error("ERR wrong number of arguments for '" + verb.lower() + "' command");
    }

    /**
     * Tells "it did not happen, try again" ({@code TRYAGAIN}, {@code CLUSTERDOWN}) from "nobody knows" ({@code UNKNOWN}),
     * which no client repeats by itself.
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
