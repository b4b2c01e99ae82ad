import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import java.util.Vector;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import org.HdrHistogram.ConcurrentHistogram;
import site.ycsb.ByteIterator;
import site.ycsb.DB;
import site.ycsb.Status;
import site.ycsb.WorkloadException;
import site.ycsb.measurements.Measurements;
import site.ycsb.workloads.CoreWorkload;

/**
 * Runs YCSB's core workloads against a kvctl cluster, and prints one tab-separated row for each. All of them run in one
 * JVM, so that the client stays warm. A record of ten 100-byte fields is one value, which an update replaces.
 *
 * <p>{@code benchmark.sh} starts this program. Its arguments are a node's address, the number of records, and the
 * seconds of each warm-up and each measurement.
 */
public final class YcsbBenchmark extends DB {
    private static final int THREADS = 32;
    private static final int RECORD_BYTES = 1000;

    private final KvClient client;
    private final int recordCount;
    private final LongAdder failures = new LongAdder();

    private YcsbBenchmark(KvClient client, int recordCount) {
        this.client = client;
        this.recordCount = recordCount;
    }

    public static void main(String[] args) throws InterruptedException, WorkloadException {
        try (KvClient client = KvClient.connect(args[0])) {
            new YcsbBenchmark(client, Integer.parseInt(args[1]))
                    .runAll(Integer.parseInt(args[2]), Integer.parseInt(args[3]));
        }
    }

    /** Returns the settings of the workloads. Those that insert records come last, as YCSB recommends. */
    private static Map<String, String> workloadSettings() {
        Map<String, String> settings = new LinkedHashMap<>();
        settings.put("A", "readproportion=0.5 updateproportion=0.5");
        settings.put("B", "readproportion=0.95 updateproportion=0.05");
        settings.put("C", "readproportion=1");
        settings.put("C-uniform", "readproportion=1 requestdistribution=uniform");
        settings.put("F", "readproportion=0.5 readmodifywriteproportion=0.5");
        settings.put("D", "readproportion=0.95 insertproportion=0.05 requestdistribution=latest");
        settings.put("E", "scanproportion=0.95 insertproportion=0.05 maxscanlength=100");
        return settings;
    }

    private void runAll(int warmupSeconds, int durationSeconds) throws InterruptedException, WorkloadException {
        System.out.println("workload\tops_per_s\tp50_us\tp99_us\terrors");
        CoreWorkload loader = createWorkload("");
        AtomicLong remaining = new AtomicLong(recordCount);
        measure("load", () -> remaining.decrementAndGet() >= 0, () -> loader.doInsert(this, null));
        for (Map.Entry<String, String> each : workloadSettings().entrySet()) {
            CoreWorkload workload = createWorkload(each.getValue());
            runOnAllThreads(isWithin(warmupSeconds), () -> workload.doTransaction(this, null));
            measure(each.getKey(), isWithin(durationSeconds), () -> workload.doTransaction(this, null));
        }
    }

    private CoreWorkload createWorkload(String settings) throws WorkloadException {
        String defaults = "readproportion=0 updateproportion=0 requestdistribution=zipfian writeallfields=true"
                + " operationcount=100000 recordcount=" + recordCount;
        Properties properties = new Properties();
        for (String pair : (defaults + " " + settings).split(" ")) {
            properties.setProperty(pair.split("=")[0], pair.split("=")[1]);
        }
        Measurements.setProperties(properties);
        CoreWorkload workload = new CoreWorkload();
        workload.init(properties);
        return workload;
    }

    private static BooleanSupplier isWithin(int seconds) {
        long endNs = System.nanoTime() + seconds * 1_000_000_000L;
        return () -> System.nanoTime() - endNs < 0;
    }

    /** Prints the result of a workload. Its errors include those of its warm-up. */
    private void measure(String name, BooleanSupplier shouldContinue, Runnable operation) throws InterruptedException {
        long startNs = System.nanoTime();
        ConcurrentHistogram latenciesUs = runOnAllThreads(shouldContinue, operation);
        System.out.printf(
                "%s\t%.0f\t%d\t%d\t%d%n",
                name,
                latenciesUs.getTotalCount() * 1e9 / (System.nanoTime() - startNs),
                latenciesUs.getValueAtPercentile(50),
                latenciesUs.getValueAtPercentile(99),
                failures.sumThenReset());
    }

    private static ConcurrentHistogram runOnAllThreads(BooleanSupplier shouldContinue, Runnable operation)
            throws InterruptedException {
        ConcurrentHistogram latenciesUs = new ConcurrentHistogram(600_000_000L, 3);
        List<Thread> threads = new ArrayList<>();
        for (int i = 0; i < THREADS; i++) {
            threads.add(new Thread(() -> {
                while (shouldContinue.getAsBoolean()) {
                    long startNs = System.nanoTime();
                    operation.run();
                    latenciesUs.recordValue(Math.max(1, (System.nanoTime() - startNs) / 1000));
                }
            }));
        }
        threads.forEach(Thread::start);
        for (Thread thread : threads) {
            thread.join();
        }
        return latenciesUs;
    }

    @Override
    public Status read(String table, String key, Set<String> fields, Map<String, ByteIterator> result) {
        return countFailure(() -> client.get(key.getBytes(UTF_8)).done());
    }

    @Override
    public Status scan(
            String table, String from, int limit, Set<String> fields, Vector<HashMap<String, ByteIterator>> result) {
        return countFailure(() -> {
            int rows = client.scan(new byte[0], from.getBytes(UTF_8), limit)
                    .rest()
                    .handle((found, thrown) -> thrown == null ? found.size() : 0)
                    .join();
            return rows >= 1 && rows <= limit;
        });
    }

    @Override
    public Status insert(String table, String key, Map<String, ByteIterator> fields) {
        ByteBuffer value = ByteBuffer.allocate(RECORD_BYTES);
        new TreeMap<>(fields).values().forEach(field -> value.put(field.toArray()));
        return countFailure(() -> client.put(key.getBytes(UTF_8), value.array()).done());
    }

    @Override
    public Status update(String table, String key, Map<String, ByteIterator> fields) {
        return insert(table, key, fields);
    }

    /** No core workload deletes a record. */
    @Override
    public Status delete(String table, String key) {
        return Status.NOT_IMPLEMENTED;
    }

    /** Runs a request, which has failed if it returns false or throws. */
    private Status countFailure(BooleanSupplier request) {
        try {
            if (request.getAsBoolean()) {
                return Status.OK;
            }
        } catch (KvException e) {
            if (failures.sum() == 0) {
                System.err.println("A request failed: " + e.getMessage());
            }
        }
        failures.increment();
        return Status.ERROR;
    }
}
