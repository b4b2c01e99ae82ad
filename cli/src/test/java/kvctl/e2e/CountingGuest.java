package kvctl.e2e;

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
final class CountingGuest {
    /** Request timeout, longer than any node takes to respond even on a busy machine. */
    private static final int PATIENCE_MS = 30_000;

    /** Pause between requests. The test is about the outcome of each request, not about throughput. */
    private static final long PAUSE_NS = 30_000_000;

    /** Number of counter keys, enough to cover all groups. */
    static final int KEYS = 8;

    /** A connection to one node. */
    interface Connection extends AutoCloseable {
        /**
         * Increments the counter. Throws if the node responds with an error, which becomes the exception message, or if
         * no response arrives.
         */
        void count(String key) throws Exception;

        @Override
        void close();
    }

    /** Opens connections to a local port with one particular client library. */
    interface Program {
        Connection connect(int port) throws Exception;
    }

    /** Signals an HTTP error response. */
    private static final class Refused extends Exception {
        private static final long serialVersionUID = 1;

        Refused(String message) {
            super(message);
        }
    }

    final String name;
    final AtomicInteger acknowledged = new AtomicInteger();

    /** Number of requests for which the node reported an unknown outcome. */
    final AtomicInteger unknown = new AtomicInteger();

    /** Number of requests that received no response. */
    final AtomicInteger lost = new AtomicInteger();

    private final Program program;
    private final int basePort;
    private final int nodes;
    private volatile boolean stopped;
    private CompletableFuture<Void> work;

    /** Creates a workload for a cluster whose nodes listen on consecutive ports, starting at {@code basePort}. */
    CountingGuest(String name, Program program, int basePort, int nodes) {
        this.name = name;
        this.program = program;
        this.basePort = basePort;
        this.nodes = nodes;
    }

    String key(int number) {
        return name + number;
    }

    void start() {
        stopped = false;
        work = CompletableFuture.runAsync(this::work, task -> new Thread(task, name).start());
    }

    void stop() {
        stopped = true;
        work.join();
    }

    private void work() {
        for (int node = 0; !stopped; node++) {
            try (Connection connection = program.connect(basePort + node % nodes)) {
                for (int i = 0; !stopped; i++) {
                    count(connection, key(i % KEYS));
                    LockSupport.parkNanos(PAUSE_NS);
                }
            } catch (Exception e) {
                Thread.onSpinWait(); // The node is down, so try the next one.
            }
        }
    }

    private void count(Connection connection, String key) throws Exception {
        try {
            connection.count(key);
            acknowledged.incrementAndGet();
        } catch (Exception e) {
            String answer = String.valueOf(e.getMessage());
            if (answer.matches("(?s)(UNKNOWN|\\d+ Unknown outcome).*")) {
                unknown.incrementAndGet();
            } else if (!answer.matches("(?s)(TRYAGAIN|CLUSTERDOWN|503) .*")) {
                // A refused connection means that nothing was sent.
                lost.addAndGet(e instanceof ConnectException ? 0 : 1);
                throw e;
            }
        }
    }

    static Connection jedis(int port) {
        Jedis jedis = new Jedis("127.0.0.1", port, PATIENCE_MS);
        jedis.connect();
        return new Connection() {
            @Override
            public void count(String key) {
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
    static Connection lettuce(int port) {
        RedisClient client = RedisClient.create(RedisURI.builder()
                .withHost("127.0.0.1")
                .withPort(port)
                .withTimeout(Duration.ofMillis(PATIENCE_MS))
                .build());
        client.setOptions(ClientOptions.builder().autoReconnect(false).build());
        try {
            StatefulRedisConnection<String, String> connection = client.connect();
            return new Connection() {
                @Override
                public void count(String key) {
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
    static Connection http(int port) {
        HttpClient client = HttpClient.newHttpClient();
        return new Connection() {
            @Override
            public void count(String key) throws IOException, InterruptedException, Refused {
                URI uri = URI.create("http://127.0.0.1:%d/v1/kv/%s?route=proxy".formatted(port, key));
                HttpRequest request = HttpRequest.newBuilder(uri)
                        .timeout(Duration.ofMillis(PATIENCE_MS))
                        .POST(HttpRequest.BodyPublishers.ofString("."))
                        .build();
                HttpResponse<String> answer = client.send(request, HttpResponse.BodyHandlers.ofString());
                if (answer.statusCode() != 200) {
                    throw new Refused(answer.statusCode() + " " + answer.body());
                }
            }

            @Override
            public void close() {
                // HttpClient closes its connections automatically.
            }
        };
    }
}
