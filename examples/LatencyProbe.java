import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.LongStream;

/**
 * Measures the latency of small requests while {@code benchmark.sh busy} runs its jobs. It sends 200 requests per second
 * over RESP, half gets and half puts of 100 keys. Latency counts from the time for which a request was scheduled.
 *
 * <p>The argument is the port of a local node. An empty line on standard input starts a measurement. Any other line
 * ends the measurement, and is printed with the results.
 */
public final class LatencyProbe {
    private static final long INTERVAL_NS = 5_000_000;
    private static final int CONNECTIONS = 64;
    private static final int KEYS = 100;
    private static final int TIMEOUT_MS = 10_000;

    private final long startNs = System.nanoTime();
    private final Map<Long, CompletableFuture<Sample>> samples = new ConcurrentHashMap<>();

    private record Sample(double latencyMs, boolean hasFailed) {}

    public static void main(String[] args) throws IOException {
        LatencyProbe probe = new LatencyProbe();
        LongStream.range(0, CONNECTIONS).forEach(first -> {
            Thread thread = new Thread(() -> probe.sendRequests(Integer.parseInt(args[0]), first));
            thread.setDaemon(true);
            thread.start();
        });
        System.out.println("job\tops_per_s\tseconds\tp50_ms\tp99_ms\tmax_ms\terrors");
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, UTF_8));
        long firstRequest = 0;
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            long currentRequest = (System.nanoTime() - probe.startNs) / INTERVAL_NS;
            if (!line.isEmpty()) {
                probe.printRow(line, firstRequest, currentRequest);
            }
            firstRequest = currentRequest;
        }
    }

    private void sendRequests(int port, long firstRequest) {
        for (long request = firstRequest; ; request += CONNECTIONS) {
            try (Socket socket = new Socket("127.0.0.1", port)) {
                socket.setSoTimeout(TIMEOUT_MS);
                BufferedReader in = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
                for (; ; request += CONNECTIONS) {
                    awaitScheduledTime(request);
                    String key = "hot:" + request / 2 % KEYS;
                    String command = request % 2 == 0 ? "GET " + key : "SET " + key + " " + request;
                    socket.getOutputStream().write((command + "\r\n").getBytes(UTF_8));
                    String reply = in.readLine();
                    if (reply != null && reply.startsWith("$") && !reply.equals("$-1")) {
                        reply = in.readLine();
                    }
                    recordSample(request, reply == null || reply.startsWith("-"));
                }
            } catch (IOException e) {
                awaitScheduledTime(request);
                recordSample(request, true);
            }
        }
    }

    private long nanosSinceScheduled(long request) {
        return System.nanoTime() - startNs - request * INTERVAL_NS;
    }

    private void awaitScheduledTime(long request) {
        while (nanosSinceScheduled(request) < 0) {
            LockSupport.parkNanos(-nanosSinceScheduled(request));
        }
    }

    private void recordSample(long request, boolean hasFailed) {
        sampleOf(request).complete(new Sample(nanosSinceScheduled(request) / 1e6, hasFailed));
    }

    private CompletableFuture<Sample> sampleOf(long request) {
        return samples.computeIfAbsent(request, ignored -> new CompletableFuture<>());
    }

    private void printRow(String label, long firstRequest, long lastRequest) {
        List<Sample> measured = LongStream.rangeClosed(firstRequest, lastRequest)
                .mapToObj(request -> sampleOf(request).join())
                .toList();
        double[] ms = measured.stream().mapToDouble(Sample::latencyMs).sorted().toArray();
        System.out.printf(
                "%s\t%.1f\t%.1f\t%.0f\t%.0f\t%d%n",
                label,
                ms.length * INTERVAL_NS / 1e9,
                ms[ms.length / 2],
                ms[ms.length * 99 / 100],
                ms[ms.length - 1],
                measured.stream().filter(Sample::hasFailed).count());
    }
}
