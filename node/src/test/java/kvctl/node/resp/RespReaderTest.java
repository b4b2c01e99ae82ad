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
    private static List<String> read(String bytes, int piece) throws RespException {
        RespReader reader = new RespReader();
        List<String> commands = new ArrayList<>();
        ByteBuf in = Unpooled.buffer();
        for (int at = 0; at < bytes.length(); at += piece) {
            in.writeCharSequence(bytes.substring(at, Math.min(bytes.length(), at + piece)), ISO_8859_1);
            byte[][] command;
            while ((command = reader.read(in)) != null || reader.missing() > 0) {
                if (command == null) {
                    reader.allow(reader.missing());
                } else {
                    commands.add(reader.problem() != null ? "problem" : String.join("|", texts(command)));
                }
            }
        }
        return commands;
    }

    private static List<String> texts(byte[][] words) {
        return Arrays.stream(words).map(word -> new String(word, ISO_8859_1)).toList();
    }

    @Test
    void commandsComeInAnyPieces() throws RespException {
        String bytes = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$4\r\n1\r\n2\r\n" + "*0\r\n" + "\r\n" + "  PING  \n" + "*-1\r\n"
                + "set 'a \\'b' \"\\x41\\n\\\"\" plain\r\n" + "*1\r\n$0\r\n\r\n" + "*2\r\n$4\r\nECHO\r\n$20000\r\n"
                + "x".repeat(20_000) + "\r\n";
        List<String> expected =
                List.of("SET|a|1\r\n2", "PING", "set|a 'b|A\n\"|plain", "", "ECHO|" + "x".repeat(20_000));
        for (int piece : new int[] {1, 2, 3, 7, 1000, bytes.length()}) {
            assertThat(read(bytes, piece)).as("pieces of %d", piece).isEqualTo(expected);
        }
    }

    @Test
    void whatIsNoCommandSaysWhy() {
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
            assertThatThrownBy(() -> read(bad[0], 1 << 20)).as(bad[0]).hasMessage(bad[1]);
        }
    }

    @Test
    void A1_tooLargeValueIsPassedOverAndTheNextCommandIsRead() throws RespException {
        int size = Limits.MAX_VALUE_BYTES + 1;
        String bytes =
                "*4\r\n$4\r\nMSET\r\n$1\r\na\r\n$" + size + "\r\n" + "x".repeat(size) + "\r\n$1\r\nb\r\nPING\r\n";
        assertThat(read(bytes, 100_000)).containsExactly("problem", "PING");
    }

    @Test
    void A1_aCommandHoldsNoMoreThanItIsAllowed() throws RespException {
        RespReader reader = new RespReader();
        ByteBuf in = Unpooled.buffer();
        in.writeCharSequence("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1000000\r\nxyz", ISO_8859_1);
        assertThat(reader.read(in)).isNull();
        assertThat(reader.missing()).isBetween(1_000_000 - RespReader.SMALL_BYTES, 1_000_100);
        assertThat(in.readableBytes()).isEqualTo(3);

        reader.giveUp("no room");
        in.writeBytes(new byte[999_997]).writeCharSequence("\r\nPING\r\n", ISO_8859_1);
        assertThat(texts(reader.read(in))).containsExactly("SET", "a");
        assertThat(reader.problem()).isEqualTo("no room");
        assertThat(texts(reader.read(in))).containsExactly("PING");
        assertThat(reader.problem()).isNull();
    }

    @Test
    void randomBytesGiveCommandsOrAnErrorAndNothingElse() {
        Random random = new Random(1);
        String alphabet = "*$0123456789\r\n\"'\\x -";
        for (int i = 0; i < 20_000; i++) {
            StringBuilder bytes = new StringBuilder();
            for (int length = random.nextInt(40); length > 0; length--) {
                bytes.append(alphabet.charAt(random.nextInt(alphabet.length())));
            }
            try {
                read(bytes.toString(), 1 + random.nextInt(40));
            } catch (RespException expected) {
                assertThat(expected).hasMessageNotContaining("null");
            }
        }
    }
}
