package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import kvctl.node.resp.command.RedisCommand;

/**
 * A fuzzing harness that parses the bytes of a RESP connection without executing any command. It is used by
 * {@code kvctl.fuzz}, and lives in this package to access package-private classes.
 */
public final class RespCommands {
    /** The memory granted to one command in this harness. On a real node it depends on the free memory budget. */
    private static final int MOST_BYTES = 64 << 10;

    private RespCommands() {}

    /**
     * Checks that the input decodes to the same commands when it is read at once, read byte by byte, and re-encoded as
     * RESP arrays.
     */
    public static void read(byte[] input) {
        List<byte[][]> commands = commands(input, input.length);
        same(commands, commands(input, 1));
        ByteBuf arrays = Unpooled.buffer();
        for (byte[][] words : commands) {
            RedisCommand verb = RedisCommand.fromName(words[0]);
            if (verb != null && verb.acceptsArgCount(words.length)) {
                verb.extractKeys(words);
            }
            new Glob(words[0]).matches(words[words.length - 1]);
            write(arrays, words);
        }
        byte[] written = new byte[arrays.readableBytes()];
        arrays.readBytes(written);
        same(commands, commands(written, Math.max(1, written.length)));
    }

    /**
     * Decodes the input in chunks and returns the commands up to the first protocol error, which would close a
     * connection.
     */
    private static List<byte[][]> commands(byte[] input, int pieceBytes) {
        List<byte[][]> commands = new ArrayList<>();
        RespReader reader = new RespReader();
        ByteBuf in = Unpooled.buffer();
        try {
            for (int at = 0; at < input.length; at += pieceBytes) {
                in.writeBytes(input, at, Math.min(pieceBytes, input.length - at));
                readAll(reader, in, commands);
            }
        } catch (RespException e) {
            return commands;
        }
        return commands;
    }

    private static void readAll(RespReader reader, ByteBuf in, List<byte[][]> commands) throws RespException {
        int allowed = 0;
        while (true) {
            byte[][] words = reader.read(in);
            if (words != null) {
                if (reader.skipReason() == null) {
                    commands.add(words);
                }
                allowed = 0;
            } else if (reader.neededBytes() == 0) {
                return;
            } else if (allowed + reader.neededBytes() <= MOST_BYTES) {
                allowed += reader.neededBytes();
                reader.grantBytes(reader.neededBytes());
            } else {
                reader.skipCommand("no room");
            }
        }
    }

    private static void write(ByteBuf out, byte[][] words) {
        out.writeCharSequence("*" + words.length + "\r\n", US_ASCII);
        for (byte[] word : words) {
            out.writeCharSequence("$" + word.length + "\r\n", US_ASCII);
            out.writeBytes(word);
            out.writeCharSequence("\r\n", US_ASCII);
        }
    }

    private static void same(List<byte[][]> some, List<byte[][]> others) {
        if (!Arrays.deepEquals(some.toArray(), others.toArray())) {
            String came = Arrays.deepToString(others.toArray());
            throw new AssertionError(Arrays.deepToString(some.toArray()) + " came back as " + came);
        }
    }
}
