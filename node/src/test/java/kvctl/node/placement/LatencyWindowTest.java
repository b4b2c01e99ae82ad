package kvctl.node.placement;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** Tests the latency that a reply is given. */
class LatencyWindowTest {
    private static final int ROUND_MS = 20;

    @Test
    void M17_replyThatTakesLongerThanTheWindowIsLate() {
        LatencyWindow window = new LatencyWindow();
        int rounds = 2 * LatencyWindow.SIZE;
        for (int round = 1; round <= rounds; round++) {
            window.recordProbe(round, (long) round * ROUND_MS);
        }
        assertThat(window.recordReply(1, 0, (rounds + 1L) * ROUND_MS)).isEqualTo(LatencyWindow.SIZE * ROUND_MS);
    }
}
