package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** What Redis 7.2 answers. */
final class PartsTest {
    private static final byte[] HELLO = "Hello World".getBytes(ISO_8859_1);

    private static String range(long first, long last) {
        return new String(Parts.range(HELLO, first, last), ISO_8859_1);
    }

    @Test
    void placesCountFromBothEnds() {
        assertThat(range(0, 3)).isEqualTo("Hell");
        assertThat(range(0, -1)).isEqualTo("Hello World");
        assertThat(range(-4, -1)).isEqualTo("orld");
        assertThat(range(5, 3)).isEmpty();
        assertThat(range(-1, -3)).isEmpty();
        assertThat(range(5, 5000)).isEqualTo(" World");
        assertThat(range(-5000, 10_000)).isEqualTo("Hello World");
        assertThat(range(0, -5000)).isEqualTo("H");
        assertThat(range(Long.MIN_VALUE, Long.MAX_VALUE)).isEqualTo("Hello World");
        assertThat(range(11, 20)).isEmpty();
        assertThat(Parts.range(null, 0, -1)).isEmpty();
    }

    @Test
    void whatIsWrittenBehindTheEndHasZerosBefore() {
        assertThat(Parts.overwritten(HELLO, 6, "Redis".getBytes(ISO_8859_1)))
                .isEqualTo("Hello Redis".getBytes(ISO_8859_1));
        assertThat(Parts.overwritten(null, 2, new byte[] {'x'})).containsExactly(0, 0, 'x');
    }

    @Test
    void bitsBeginWithTheHighestOne() {
        byte[] one = Parts.withBit(null, 9, true);
        assertThat(one).containsExactly(0, 0x40);
        assertThat(Parts.bit(one, 9)).isOne();
        assertThat(Parts.bit(one, 8)).isZero();
        assertThat(Parts.bit(one, 5000)).isZero();
        assertThat(Parts.withBit(one, 9, false)).containsExactly(0, 0);
    }

    private static String sum(String before, String by) {
        return Parts.text(Parts.decimal(before).add(Parts.decimal(by)));
    }

    @Test
    void numbersWithDecimalsAreWrittenInFull() {
        assertThat(sum("1", "-1.1")).isEqualTo("-0.1");
        assertThat(sum("5.0e3", "2.0e2")).isEqualTo("5200");
        assertThat(sum("1.5", "1.5")).isEqualTo("3");
        assertThat(sum("0.02439024390243902", "-0.024390243902439025")).isEqualTo("0");
        assertThat(Parts.decimal(" 1")).isNull();
        assertThat(Parts.decimal("nan")).isNull();
        assertThat(Parts.decimal("1e1000000000")).isNull();
        assertThat(Parts.decimal("1".repeat(5000))).isNull();
    }
}
