package kvctl.e2e.fault;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import redis.clients.jedis.Jedis;

/**
 * A workload that increments counters in a loop through a third-party RESP or HTTP client. It never retries a request.
 * When a connection fails, it connects to the next node.
 */
final class CounterWorkload {
    /** Request timeout, longer than any node takes to respond even on a busy machine. */
    private static final int REQUEST_TIMEOUT_MS = 30_000;

    /** Pause between requests. The test is about the outcome of each request, not about throughput. */
    private static final long PAUSE_NS = 30_000_000;

    /** Number of counter keys, enough to cover all groups. */
    static final int KEY_COUNT = 8;

    /** A connection to one node. */
    interface Connection extends AutoCloseable {
        /**
         * Increments the counter. Throws if the node responds with an error, which becomes the exception message, or if
         * no response arrives.
         */
        void increment(String key) throws Exception;

        @Override
        void close();
    }

    /** Opens connections to a local port with one particular client library. */
    interface ConnectionFactory {
        Connection connect(int port) throws Exception;
    }

    /** Signals an HTTP error response. */
    private static final class ErrorResponseException extends Exception {
        private static final long serialVersionUID = 1;

        ErrorResponseException(String message) {
            super(message);
        }
    }

    final String name;
    final AtomicInteger acknowledged = new AtomicInteger();

    /** Number of requests for which the node reported an unknown outcome. */
    final AtomicInteger unknown = new AtomicInteger();

    /** Number of requests that received no response. */
    final AtomicInteger unanswered = new AtomicInteger();

    private final ConnectionFactory connectionFactory;
    private final int basePort;
    private final int nodeCount;
    private volatile boolean stopped;
    private CompletableFuture<Void> worker;

    /** Creates a workload for a cluster whose nodes listen on consecutive ports, starting at {@code basePort}. */
    CounterWorkload(String name, ConnectionFactory connectionFactory, int basePort, int nodeCount) {
        this.name = name;
        this.connectionFactory = connectionFactory;
        this.basePort = basePort;
        this.nodeCount = nodeCount;
    }

    String counterKey(int number) {
        return name + number;
    }

    void start() {
        stopped = false;
        worker = CompletableFuture.runAsync(this::runLoop, task -> new Thread(task, name).start());
    }

    void stop() {
        stopped = true;
        worker.join();
    }

    private void runLoop() {
        for (int node = 0; !stopped; node++) {
            try (Connection connection = connectionFactory.connect(basePort + node % nodeCount)) {
                for (int i = 0; !stopped; i++) {
                    incrementAndRecordOutcome(connection, counterKey(i % KEY_COUNT));
                    LockSupport.parkNanos(PAUSE_NS);
                }
            } catch (Exception e) {
                Thread.onSpinWait(); // The node is down, so try the next one.
            }
        }
    }

    private void incrementAndRecordOutcome(Connection connection, String key) throws Exception {
        try {
            connection.increment(key);
            acknowledged.incrementAndGet();
        } catch (Exception e) {
            String errorMessage = String.valueOf(e.getMessage());
            if (errorMessage.matches("(?s)(UNKNOWN|\\d+ Unknown outcome).*")) {
                unknown.incrementAndGet();
            } else if (!errorMessage.matches("(?s)(TRYAGAIN|CLUSTERDOWN|503) .*")) {
                // A refused connection means that nothing was sent.
                unanswered.addAndGet(e instanceof ConnectException ? 0 : 1);
                throw e;
            }
        }
    }

    static Connection connectJedis(int port) {
        Jedis jedis = new Jedis("127.0.0.1", port, REQUEST_TIMEOUT_MS);
        jedis.connect();
        return new Connection() {
            @Override
            public void increment(String key) {
                jedis.incr(key);
            }

            @Override
            public void close() {
                jedis.close();
            }
        };
    }

    /**
     * Connects with Lettuce. Automatic reconnection is disabled because it would resend the unanswered requests of a
     * lost connection.
     */
    static Connection connectLettuce(int port) {
        RedisClient client = RedisClient.create(RedisURI.builder()
                .withHost("127.0.0.1")
                .withPort(port)
                .withTimeout(Duration.ofMillis(REQUEST_TIMEOUT_MS))
                .build());
        client.setOptions(ClientOptions.builder().autoReconnect(false).build());
        try {
            StatefulRedisConnection<String, String> connection = client.connect();
            return new Connection() {
                @Override
                public void increment(String key) {
                    connection.sync().incr(key);
                }

                @Override
                public void close() {
                    client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
                }
            };
        } catch (RuntimeException e) {
            client.shutdown(Duration.ZERO, Duration.ofSeconds(1));
            throw e;
        }
    }

    /** Connects over HTTP. Each increment appends one character, so the length of the value is the count. */
    static Connection connectHttp(int port) {
        HttpClient client = HttpClient.newHttpClient();
        return new Connection() {
            @Override
            public void increment(String key) throws IOException, InterruptedException, ErrorResponseException {
                URI uri = URI.create("http://127.0.0.1:%d/v1/kv/%s?route=proxy".formatted(port, key));
                HttpRequest request = HttpRequest.newBuilder(uri)
                        .timeout(Duration.ofMillis(REQUEST_TIMEOUT_MS))
                        .POST(HttpRequest.BodyPublishers.ofString("."))
                        .build();
                HttpResponse<String> response = client.send(request, HttpResponse.BodyHandlers.ofString());
                if (response.statusCode() != 200) {
                    throw new ErrorResponseException(response.statusCode() + " " + response.body());
                }
            }

            @Override
            public void close() {
                // HttpClient closes its connections automatically.
            }
        };
    }
}
