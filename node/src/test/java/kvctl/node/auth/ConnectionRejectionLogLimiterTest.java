package kvctl.node.auth;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Tests that {@link ConnectionRejectionLogLimiter} bounds both the log output and its own memory use. */
final class ConnectionRejectionLogLimiterTest {
    private final ConnectionRejectionLogLimiter limiter = new ConnectionRejectionLogLimiter();
    private final List<String> lines = new ArrayList<>();

    @Test
    void eachRejectedPeerIsLoggedOnceAndThenEveryTenMinutes() {
        for (long nowMs = 0; nowMs <= 2 * ConnectionRejectionLogLimiter.REPEAT_INTERVAL_MS; nowMs += 2000) {
            lines.add(limiter.recordRejection("n2", nowMs));
            lines.add(limiter.recordRejection("n3", nowMs + ConnectionRejectionLogLimiter.MIN_LOG_INTERVAL_MS));
        }
        String count = " (300 times in 10 minutes)";
        assertThat(lines)
                .filteredOn(Objects::nonNull)
                .containsExactly("n2", "n3", "n2" + count, "n3" + count, "n2" + count, "n3" + count);
    }

    @Test
    void manyDistinctReasonsDoNotFloodLogOrMemory() {
        for (int i = 0; i < 500; i++) {
            lines.add(limiter.recordRejection("cluster " + i, i * ConnectionRejectionLogLimiter.MIN_LOG_INTERVAL_MS));
        }
        assertThat(lines).filteredOn(Objects::nonNull).hasSize(ConnectionRejectionLogLimiter.MAX_REASONS + 1);
        assertThat(limiter.recordRejection("one more", 100_000 + ConnectionRejectionLogLimiter.REPEAT_INTERVAL_MS))
                .endsWith("with other reasons)");
        assertThat(limiter.recordRejection("n2", 3 * ConnectionRejectionLogLimiter.REPEAT_INTERVAL_MS))
                .isEqualTo("n2");
    }
}
