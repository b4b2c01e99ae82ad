package kvctl.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Tests the chunk sizes that {@link ChunkSizer} chooses on links with a given round trip and bandwidth. */
class ChunkSizerTest {
    private static final int MIN_BYTES = 64 << 10;
    private static final int MAX_BYTES = 1 << 20;

    private final ChunkSizer sizer = new ChunkSizer(MIN_BYTES, MAX_BYTES);

    /** Transfers chunks over a link, and returns the size of the largest one. */
    private int transfer(int chunks, int roundTripMs, int bytesPerMs) {
        return IntStream.range(0, chunks)
                .map(i -> {
                    int bytes = sizer.chunkBytes();
                    sizer.onAcknowledged(bytes, roundTripMs + bytes / bytesPerMs);
                    return bytes;
                })
                .max()
                .orElseThrow();
    }

    @Test
    void chunksDoubleUpToMaximumIfRoundTripIsLong() {
        assertThat(transfer(5, 120, 100_000)).isEqualTo(MAX_BYTES);
        assertThat(transfer(100, 120, 100_000)).isEqualTo(MAX_BYTES);
    }

    @Test
    void chunksStaySmallIfRoundTripIsShort() {
        assertThat(transfer(100, 2, 100_000)).isEqualTo(MIN_BYTES);
    }

    @Test
    void chunksStaySmallIfBandwidthIsLow() {
        assertThat(transfer(100, 60, 1_000)).isLessThanOrEqualTo(2 * MIN_BYTES);
        assertThat(transfer(1, 60, 100)).isLessThanOrEqualTo(2 * MIN_BYTES);
        assertThat(transfer(100, 60, 100)).isEqualTo(MIN_BYTES);
    }

    @Test
    void chunksShrinkWhenBandwidthFalls() {
        transfer(10, 120, 100_000);
        transfer(4, 120, 1_000);
        assertThat(sizer.chunkBytes()).isLessThanOrEqualTo(2 * MIN_BYTES);
    }

    @Test
    void retransmissionHalvesChunks() {
        transfer(10, 120, 100_000);
        sizer.onRetransmitted();
        assertThat(sizer.chunkBytes()).isEqualTo(MAX_BYTES / 2);
    }

    @Test
    void chunksThatAreNotFullCauseNoGrowth() {
        IntStream.range(0, 10).forEach(i -> sizer.onAcknowledged(100, 120));
        assertThat(sizer.chunkBytes()).isEqualTo(MIN_BYTES);
    }
}
