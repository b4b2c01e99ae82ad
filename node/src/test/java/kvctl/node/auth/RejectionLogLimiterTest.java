package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Tests that {@link RejectionLogLimiter} bounds both the log output and its own memory use. */
final class RejectionLogLimiterTest {
    private final RejectionLogLimiter refusals = new RejectionLogLimiter();
    private final List<String> lines = new ArrayList<>();

    @Test
    void peersThatTakeTurnsAreLoggedOnceAndThenEveryTenMinutes() {
        for (long nowMs = 0; nowMs <= 2 * RejectionLogLimiter.AGAIN_MS; nowMs += 2000) {
            lines.add(refusals.line("n2", nowMs));
            lines.add(refusals.line("n3", nowMs + RejectionLogLimiter.APART_MS));
        }
        String count = " (300 times in 10 minutes)";
        assertThat(lines)
                .filteredOn(Objects::nonNull)
                .containsExactly("n2", "n3", "n2" + count, "n3" + count, "n2" + count, "n3" + count);
    }

    @Test
    void everNewReasonsFillNeitherTheLogNorTheMemory() {
        for (int i = 0; i < 500; i++) {
            lines.add(refusals.line("cluster " + i, i * RejectionLogLimiter.APART_MS));
        }
        assertThat(lines).filteredOn(Objects::nonNull).hasSize(RejectionLogLimiter.REASONS_MAX + 1);
        assertThat(refusals.line("one more", 100_000 + RejectionLogLimiter.AGAIN_MS))
                .endsWith("with other reasons)");
        assertThat(refusals.line("n2", 3 * RejectionLogLimiter.AGAIN_MS)).isEqualTo("n2");
    }
}
