package kvctl.node.resp.command;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests that {@link StringOps} returns the same results as Redis 7.2. */
final class StringOpsTest {
    private static final byte[] HELLO = "Hello World".getBytes(ISO_8859_1);

    private static String getRangeOfHelloWorld(long first, long last) {
        return new String(StringOps.getRange(HELLO, first, last), ISO_8859_1);
    }

    @Test
    void rangeAcceptsPositiveAndNegativeOffsets() {
        assertThat(getRangeOfHelloWorld(0, 3)).isEqualTo("Hell");
        assertThat(getRangeOfHelloWorld(0, -1)).isEqualTo("Hello World");
        assertThat(getRangeOfHelloWorld(-4, -1)).isEqualTo("orld");
        assertThat(getRangeOfHelloWorld(5, 3)).isEmpty();
        assertThat(getRangeOfHelloWorld(-1, -3)).isEmpty();
        assertThat(getRangeOfHelloWorld(5, 5000)).isEqualTo(" World");
        assertThat(getRangeOfHelloWorld(-5000, 10_000)).isEqualTo("Hello World");
        assertThat(getRangeOfHelloWorld(0, -5000)).isEqualTo("H");
        assertThat(getRangeOfHelloWorld(Long.MIN_VALUE, Long.MAX_VALUE)).isEqualTo("Hello World");
        assertThat(getRangeOfHelloWorld(11, 20)).isEmpty();
        assertThat(StringOps.getRange(null, 0, -1)).isEmpty();
    }

    @Test
    void writePastEndPadsWithZeros() {
        assertThat(StringOps.withRangeOverwritten(HELLO, 6, "Redis".getBytes(ISO_8859_1)))
                .isEqualTo("Hello Redis".getBytes(ISO_8859_1));
        assertThat(StringOps.withRangeOverwritten(null, 2, new byte[] {'x'})).containsExactly(0, 0, 'x');
    }

    @Test
    void bitOffsetsStartAtMostSignificantBit() {
        byte[] one = StringOps.withBit(null, 9, true);
        assertThat(one).containsExactly(0, 0x40);
        assertThat(StringOps.getBit(one, 9)).isOne();
        assertThat(StringOps.getBit(one, 8)).isZero();
        assertThat(StringOps.getBit(one, 5000)).isZero();
        assertThat(StringOps.withBit(one, 9, false)).containsExactly(0, 0);
    }

    private static String addDecimals(String before, String by) {
        return StringOps.formatDecimal(StringOps.parseDecimal(before).add(StringOps.parseDecimal(by)));
    }

    @Test
    void decimalsAreFormattedWithoutExponent() {
        assertThat(addDecimals("1", "-1.1")).isEqualTo("-0.1");
        assertThat(addDecimals("5.0e3", "2.0e2")).isEqualTo("5200");
        assertThat(addDecimals("1.5", "1.5")).isEqualTo("3");
        assertThat(addDecimals("0.02439024390243902", "-0.024390243902439025")).isEqualTo("0");
        assertThat(StringOps.parseDecimal(" 1")).isNull();
        assertThat(StringOps.parseDecimal("nan")).isNull();
        assertThat(StringOps.parseDecimal("1e1000000000")).isNull();
        assertThat(StringOps.parseDecimal("1".repeat(5000))).isNull();
    }
}
