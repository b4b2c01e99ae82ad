package kvctl.node.external.tcp;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelPipeline;
import io.netty.handler.codec.redis.ArrayRedisMessage;
import io.netty.handler.codec.redis.ErrorRedisMessage;
import io.netty.handler.codec.redis.FullBulkStringRedisMessage;
import io.netty.handler.codec.redis.IntegerRedisMessage;
import io.netty.handler.codec.redis.RedisArrayAggregator;
import io.netty.handler.codec.redis.RedisBulkStringAggregator;
import io.netty.handler.codec.redis.RedisDecoder;
import io.netty.handler.codec.redis.RedisEncoder;
import io.netty.handler.codec.redis.RedisMessage;
import io.netty.handler.codec.redis.SimpleStringRedisMessage;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import kvctl.node.external.ProgramDriver.Answers;
import kvctl.protocol.Op;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.Response.Code;
import kvctl.protocol.Role;
import kvctl.text.Bytes;

/**
 * Accesses an external program over version 2 of the Redis protocol (RESP), using the commands GET, SET, APPEND, DEL
 * and ROLE.
 */
final class RespDialect implements Dialect {
    private static final String UNKNOWN_COMMAND = "ERR unknown command";

    /** Limit on the length of array replies. Only the ROLE command returns an array. */
    private static final int ARRAY_ITEMS = 1024;

    private static final int ARRAY_DEPTH = 8;

    @Override
    public String name() {
        return "RESP";
    }

    @Override
    public boolean has(Op op) {
        return op == Op.GET || op == Op.PUT || op == Op.APPEND || op == Op.DELETE;
    }

    @Override
    public boolean keepsConnections() {
        return true;
    }

    @Override
    public void equip(ChannelPipeline pipeline) {
        pipeline.addLast(
                new RedisEncoder(),
                new RedisDecoder(),
                new RedisBulkStringAggregator(),
                new RedisArrayAggregator(ARRAY_ITEMS, ARRAY_DEPTH));
    }

    @Override
    public Object message(Request request, InetSocketAddress program) {
        if (request instanceof Request.Write write) {
            return write.op() == Op.DELETE
                    ? command("DEL", write.key())
                    : command(write.op() == Op.PUT ? "SET" : "APPEND", write.key(), write.value());
        }
        return command("GET", ((Request.Get) request).key());
    }

    static Object command(String verb, byte[]... arguments) {
        List<RedisMessage> words = new ArrayList<>();
        words.add(new FullBulkStringRedisMessage(Unpooled.wrappedBuffer(Bytes.of(verb))));
        for (byte[] argument : arguments) {
            words.add(new FullBulkStringRedisMessage(Unpooled.wrappedBuffer(argument)));
        }
        return new ArrayRedisMessage(words);
    }

    @Override
    public Response response(Request request, Object reply) {
        if (reply instanceof ErrorRedisMessage error) {
            return Answers.refused(code(error.content()), error.content());
        } else if (request instanceof Request.Put put) {
            return "OK".equals(text(reply)) ? Answers.written(put.value().length) : null;
        } else if (request instanceof Request.Append && reply instanceof IntegerRedisMessage length) {
            return Answers.written((int) Math.max(0, Math.min(length.value(), Integer.MAX_VALUE)));
        } else if (request instanceof Request.Delete && reply instanceof IntegerRedisMessage deleted) {
            return deleted.value() == 0 ? Answers.unchanged(false) : Answers.written(0);
        } else if (request instanceof Request.Get && reply instanceof FullBulkStringRedisMessage value) {
            return value.isNull() ? Answers.NOT_FOUND : Answers.value(ByteBufUtil.getBytes(value.content()));
        }
        return null;
    }

    /**
     * Maps a Redis error to a response code. A generic ERR is treated as an unknown outcome, because a store may use it
     * to report a timeout, after which the write may still have taken effect.
     */
    private static Code code(String error) {
        return switch (error.split(" ", 2)[0]) {
            case "READONLY", "LOADING", "MASTERDOWN", "NOREPLICAS", "MOVED" -> Code.NOT_LEADER;
            case "WRONGTYPE", "NOAUTH", "NOPERM", "OOM", "MISCONF" -> Code.BAD_REQUEST;
            default -> error.startsWith(UNKNOWN_COMMAND) ? Code.BAD_REQUEST : Code.LOST_LEADERSHIP;
        };
    }

    static boolean isUnknownCommand(Object reply) {
        return reply instanceof ErrorRedisMessage error && error.content().startsWith(UNKNOWN_COMMAND);
    }

    /** Parses the reply to a ROLE command. */
    static Role role(Object reply) {
        String word =
                reply instanceof ArrayRedisMessage array && !array.children().isEmpty()
                        ? text(array.children().get(0))
                        : "";
        return switch (word) {
            case "master" -> Role.LEADER;
            case "slave", "replica" -> Role.FOLLOWER;
            default -> Role.UNTOLD;
        };
    }

    private static String text(Object reply) {
        if (reply instanceof FullBulkStringRedisMessage bulk) {
            return bulk.content().toString(StandardCharsets.UTF_8);
        }
        return reply instanceof SimpleStringRedisMessage simple ? simple.content() : "";
    }
}
