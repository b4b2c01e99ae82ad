package kvctl.node;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * Keeps HTTP connections open. On a busy machine, opening thousands of them takes longer than the idle timeout.
 * The responses stay unread.
 */
final class IdleHttpConnections {
    private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(20);
    private static final byte[] REQUEST = "GET /v1/kv/k HTTP/1.1\r\nHost: localhost\r\n\r\n".getBytes(US_ASCII);

    private final List<RawClient> connections = new ArrayList<>();
    private long lastRefreshNs = System.nanoTime();

    synchronized void add(RawClient connection) throws IOException {
        connections.add(connection);
        refreshIfDue();
    }

    synchronized void refreshIfDue() throws IOException {
        if (System.nanoTime() - lastRefreshNs > REFRESH_INTERVAL.toNanos()) {
            for (RawClient each : connections) {
                each.sendBytes(REQUEST);
            }
            lastRefreshNs = System.nanoTime();
        }
    }

    /** Stops using the connections, and returns them. */
    synchronized List<RawClient> takeAll() {
        List<RawClient> taken = List.copyOf(connections);
        connections.clear();
        return taken;
    }
}
