package kvctl.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.io.SequenceInputStream;
import java.nio.charset.Charset;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests encoding detection, error positions and incremental reading in {@link TextDecoder}. */
final class TextDecoderTest {
    /**
     * A text that is longer than the decoder's buffers, so that multi-byte characters are split at buffer boundaries.
     */
    private static final String LONG = "put k \u00fc\u20ac\ud83d\ude00\r\n".repeat(5_000);

    @Test
    void textIsTheSameHoweverItWasSaved() throws IOException {
        for (String text : List.of("", "a", "ab\n", "put a \u20ac", LONG, "x" + LONG)) {
            for (Charset charset : List.of(UTF_8, UTF_16LE, UTF_16BE)) {
                assertThat(read(text.getBytes(charset))).isEqualTo(text);
                assertThat(read(("\ufeff" + text).getBytes(charset))).isEqualTo(text);
            }
        }
    }

    @Test
    void whatIsNoTextIsRefusedWithItsPlace() {
        assertRefused(
                "a\r\nb\rc\n\u00fcber".getBytes(ISO_8859_1),
                4,
                1,
                "the byte 0xFC is not UTF-8: save the text as UTF-8");
        assertRefused((LONG + "Z\u00fcrich").getBytes(ISO_8859_1), 1, 7, "the byte 0xFC");
        assertRefused(
                (new String(LONG.getBytes(UTF_8), ISO_8859_1) + "M\u00fc").getBytes(ISO_8859_1), 5_001, 2, "0xFC");
        assertRefused(new byte[] {(byte) 0xff, (byte) 0xfe, 'a', 0, 'b'}, 1, 2, "the byte 0x62 is not UTF-16");
        assertRefused(new byte[] {0x1f, (byte) 0x8b, 8}, 1, 1, "this file is compressed");
        assertRefused(new byte[] {'P', 'K', 3, 4, 20}, 1, 1, "this is a zip file");
    }

    /**
     * Verifies that a line can be read before more input arrives, because the process that writes to a pipe may wait
     * for the result of its first line.
     */
    @Test
    void aLineOfAPipeIsReadBeforeTheNextOneIsThere() throws IOException {
        try (PipedOutputStream out = new PipedOutputStream();
                BufferedReader lines = new BufferedReader(new TextDecoder(new PipedInputStream(out)))) {
            for (String line : List.of("get a", "get \u20ac")) {
                assertThat(lines.ready()).isFalse();
                out.write((line + "\n").getBytes(UTF_8));
                assertThat(lines.ready()).isTrue();
                assertThat(lines.readLine()).isEqualTo(line);
            }
        }
    }

    private static String read(byte[] bytes) throws IOException {
        int cut = Math.min(1, bytes.length); // Simulate a short read, which any stream may return.
        try (TextDecoder text = new TextDecoder(new SequenceInputStream(
                new ByteArrayInputStream(bytes, 0, cut), new ByteArrayInputStream(bytes, cut, bytes.length - cut)))) {
            StringBuilder all = new StringBuilder();
            for (int c = text.read(); c >= 0; c = text.read()) {
                all.append((char) c);
            }
            return all.toString();
        }
    }

    private static void assertRefused(byte[] bytes, int line, int column, String message) {
        TextDecoder.Unreadable refused = catchThrowableOfType(TextDecoder.Unreadable.class, () -> read(bytes));
        assertThat(refused).hasMessageContaining(message);
        assertThat(List.of(refused.line(), refused.column())).containsExactly(line, column);
    }
}
