package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import kvctl.protocol.Limits;
import org.junit.jupiter.api.Test;

/** Tests the decoding of RESP commands from fragmented, oversized and malformed input. */
final class RespReaderTest {
    /**
     * Feeds the input to a reader in chunks of {@code chunkSize} bytes, and returns each command with its arguments
     * joined by {@code |}.
     */
    private static List<String> readCommands(String bytes, int chunkSize) throws RespException {
        RespReader reader = new RespReader();
        List<String> commands = new ArrayList<>();
        ByteBuf in = Unpooled.buffer();
        for (int at = 0; at < bytes.length(); at += chunkSize) {
            in.writeCharSequence(bytes.substring(at, Math.min(bytes.length(), at + chunkSize)), ISO_8859_1);
            byte[][] command;
            while ((command = reader.read(in)) != null || reader.additionalBytesNeeded() > 0) {
                if (command == null) {
                    reader.grantBufferBytes(reader.additionalBytesNeeded());
                } else {
                    commands.add(reader.commandSkipReason() != null ? "problem" : String.join("|", toStrings(command)));
                }
            }
        }
        return commands;
    }

    private static List<String> toStrings(byte[][] args) {
        return Arrays.stream(args).map(arg -> new String(arg, ISO_8859_1)).toList();
    }

    @Test
    void commandsAreDecodedRegardlessOfChunkSize() throws RespException {
        String bytes = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\n1\r\n2\r\n" + "*0\r\n" + "\r\n" + "  PING  \n" + "*-1\r\n"
                + "set 'a \\'b' \"\\x41\\n\\\"\" plain\r\n" + "*1\r\n$0\r\n\r\n" + "*2\r\n$4\r\nECHO\r\n$20000\r\n"
                + "x".repeat(20_000) + "\r\n";
        List<String> expected =
                List.of("SET|a|1\r\n2", "PING", "set|a 'b|A\n\"|plain", "", "ECHO|" + "x".repeat(20_000));
        for (int chunkSize : new int[] {1, 2, 3, 7, 1000, bytes.length()}) {
            assertThat(readCommands(bytes, chunkSize))
                    .as("chunks of %d", chunkSize)
                    .isEqualTo(expected);
        }
    }

    @Test
    void malformedInputIsRejectedWithReason() {
        for (String[] bad : new String[][] {
            {"*1\r\n:5\r\n", "expected '$', got ':'"},
            {"*x\r\n", "invalid multibulk length"},
            {"*99999999999999\r\n", "invalid multibulk length"},
            {"*2\r\n$4\r\nECHO\r\n$-1\r\n", "invalid bulk length"},
            {"*2\r\n$4\r\nECHO\r\n$999999999999\r\n", "invalid bulk length"},
            {"*1\r\n$5000000\r\n", "invalid bulk length"},
            {"*1\r\n$1\r\nabc", "expected the end of a string"},
            {"get 'a\r\n", "unbalanced quotes in request"},
            {"get \"a\"b\r\n", "unbalanced quotes in request"},
            {"x".repeat(70_000), "too big inline request"}
        }) {
            assertThatThrownBy(() -> readCommands(bad[0], 1 << 20)).as(bad[0]).hasMessage(bad[1]);
        }
    }

    @Test
    void A1_oversizedValueIsSkippedAndNextCommandIsRead() throws RespException {
        int size = Limits.MAX_VALUE_BYTES + 1;
        String bytes =
                "*4\r\n$4\r\nMSET\r\n$1\r\na\r\n$" + size + "\r\n" + "x".repeat(size) + "\r\n$1\r\nb\r\nPING\r\n";
        assertThat(readCommands(bytes, 100_000)).containsExactly("problem", "PING");
    }

    @Test
    void A1_commandBuffersNoMoreThanGrantedMemory() throws RespException {
        RespReader reader = new RespReader();
        ByteBuf in = Unpooled.buffer();
        in.writeCharSequence("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1000000\r\nxyz", ISO_8859_1);
        assertThat(reader.read(in)).isNull();
        assertThat(reader.additionalBytesNeeded()).isBetween(1_000_000 - RespReader.INITIAL_GRANT_BYTES, 1_000_100);
        assertThat(in.readableBytes()).isEqualTo(3);

        reader.skipCommand("no room");
        in.writeBytes(new byte[999_997]).writeCharSequence("\r\nPING\r\n", ISO_8859_1);
        assertThat(toStrings(reader.read(in))).containsExactly("SET", "a");
        assertThat(reader.commandSkipReason()).isEqualTo("no room");
        assertThat(toStrings(reader.read(in))).containsExactly("PING");
        assertThat(reader.commandSkipReason()).isNull();
    }

    @Test
    void randomInputYieldsOnlyCommandsOrProtocolErrors() {
        Random random = new Random(1);
        String alphabet = "*$0123456789\r\n\"'\\x -";
        for (int i = 0; i < 20_000; i++) {
            StringBuilder bytes = new StringBuilder();
            for (int length = random.nextInt(40); length > 0; length--) {
                bytes.append(alphabet.charAt(random.nextInt(alphabet.length())));
            }
            try {
                readCommands(bytes.toString(), 1 + random.nextInt(40));
            } catch (RespException expected) {
                assertThat(expected).hasMessageNotContaining("null");
            }
        }
    }
}
