package kvctl.swarm;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.Response;

/** Compares the whole store with the model after the load, and deletes the scenario's share of the keys. */
final class FinalState {
    /**
     * The data that remains in the store.
     *
     * @param bytes the size of all keys and values, and of the sessions of idempotency keys
     */
    record LiveData(long bytes, boolean hasKeysWithTtl) {}

    private static final int DELETE_BATCH_SIZE = 1024;

    /** A key that expires within this time does not count as live data. */
    private static final long MAX_SHORT_TTL_MS = 10_000;

    private final RunContext context;
    private final Model model;

    /** The size of the key and value of each live row. */
    private final Map<String, Integer> rowBytes = new TreeMap<>();

    private boolean hasKeysWithTtl;

    FinalState(RunContext context) {
        this.context = context;
        this.model = context.model();
    }

    /** Scans all keys and checks them against the model. Returns false if the scan did not complete. */
    boolean verify() {
        long startNs = System.nanoTime();
        Set<String> absentKeys = new HashSet<>(model.keys());
        rowBytes.clear();
        hasKeysWithTtl = false;
        try (KvClient client = context.cluster().newClient()) {
            for (Response.Row row : client.scan("")) {
                String key = row.keyAsString();
                absentKeys.remove(key);
                if (Model.covers(key)) {
                    model.checkValue(key, startNs, Values.parse(row.value()));
                }
                if (row.ttlMs() == 0 || row.ttlMs() > MAX_SHORT_TTL_MS) {
                    rowBytes.put(key, row.key().length + row.value().length);
                    hasKeysWithTtl |= row.ttlMs() > 0;
                }
            }
        } catch (KvException e) {
            context.violations().add(Property.PROGRESS, "the scan of all keys failed: " + e.getMessage());
            return false;
        }
        absentKeys.forEach(key -> model.checkAbsent(key, startNs));
        return true;
    }

    /** Deletes a random share of the keys that {@link #verify} found. Returns false if the deletes did not complete. */
    boolean deleteKeys(SplittableRandom random) {
        Deque<String> pending = rowBytes.keySet().stream()
                .filter(Model::covers)
                .filter(key -> random.nextInt(100) < context.scenario().deletedPercent())
                .collect(Collectors.toCollection(ArrayDeque::new));
        long deadlineNs = System.nanoTime() + 2 * Connection.CLIENT_TIMEOUT.toNanos();
        try (ConnectionFactory factory = context.newConnectionFactory()) {
            Connection connection = factory.open(Protocol.NATIVE);
            while (!pending.isEmpty() && !context.isAborted()) {
                List<Request> batch = new ArrayList<>();
                while (batch.size() < DELETE_BATCH_SIZE && !pending.isEmpty()) {
                    batch.add(Request.delete(model, pending.poll()));
                }
                connection.execute(batch);
                batch.forEach(request -> context.checkOutcome(request, false));
                batch.stream()
                        .filter(request -> request.outcome() != Outcome.OK)
                        .forEach(request -> pending.add(request.key));
                if (!pending.isEmpty() && System.nanoTime() > deadlineNs) {
                    context.violations().add(Property.PROGRESS, pending.size() + " keys could not be deleted");
                    break;
                }
            }
        }
        return pending.isEmpty();
    }

    /** Returns the data that the latest {@link #verify} found, plus the sessions, which a scan does not show. */
    LiveData liveData(long sessionBytes) {
        long keyBytes = rowBytes.values().stream().mapToLong(bytes -> bytes).sum();
        return new LiveData(keyBytes + sessionBytes, hasKeysWithTtl);
    }
}
