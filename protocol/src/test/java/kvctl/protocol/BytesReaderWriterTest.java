package kvctl.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

/** Tests varint encoding and the rejection of malformed input by {@link BytesWriter} and {@link BytesReader}. */
class BytesReaderWriterTest {
    @Test
    void varintRoundTripPreservesAll64Bits() throws Exception {
        BytesWriter out = new BytesWriter(1);
        for (int shift = 0; shift < 64; shift++) {
            out.varint(1L << shift);
            out.varint((1L << shift) - 1);
        }
        out.varint(-1);
        BytesReader in = new BytesReader(out.toBytes());
        for (int shift = 0; shift < 64; shift++) {
            assertThat(in.varint()).isEqualTo(1L << shift);
            assertThat(in.varint()).isEqualTo((1L << shift) - 1);
        }
        assertThat(in.varint()).isEqualTo(-1);
        in.end();
    }

    @Test
    void rejectsOverlongOrTruncatedVarints() {
        assertVarintRejected(0x80, 0x00);
        assertVarintRejected(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02);
        assertVarintRejected(0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x81, 0x00);
        assertVarintRejected(0x80);
    }

    @Test
    void rejectsLengthBeyondRemainingInputBeforeAllocating() {
        BytesWriter out = new BytesWriter();
        out.varint(Integer.MAX_VALUE);
        BytesReader in = new BytesReader(out.toBytes());
        assertThatThrownBy(in::bytes)
                .isInstanceOf(ProtocolException.class)
                .hasMessage("2147483647 items announced, 0 bytes left");
    }

    @Test
    void rejectsInvalidUtf8String() {
        BytesReader in = new BytesReader(new byte[] {1, (byte) 0xff});
        assertThatThrownBy(in::string).isInstanceOf(ProtocolException.class);
    }

    private static void assertVarintRejected(int... bytes) {
        byte[] array = new byte[bytes.length];
        for (int i = 0; i < bytes.length; i++) {
            array[i] = (byte) bytes[i];
        }
        assertThatThrownBy(() -> new BytesReader(array).varint()).isInstanceOf(ProtocolException.class);
    }
}
