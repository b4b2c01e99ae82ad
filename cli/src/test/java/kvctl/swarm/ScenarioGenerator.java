package kvctl.swarm;

import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Stream;
import kvctl.protocol.Limits;

/**
 * Derives a {@link Scenario} from a seed. It picks subsets of features and extreme parameters instead of a uniform
 * mixture. A value that is listed more than once is picked more often.
 */
final class ScenarioGenerator {
    private static final int MAX_KEYS_PER_PHASE = 50_000;
    private static final int MAX_PIPELINED_REQUESTS = 4096;

    /** A deeper pipeline could fill the socket buffers in both directions while the client is still sending. */
    private static final int MAX_GATEWAY_PIPELINE_DEPTH = 64;

    /** The amount of work that a cluster on two cores completes in a few seconds. */
    private static final long MAX_OUTSTANDING_BYTES = 128L << 20;

    /** A new JVM encrypts so slowly that a phase with TLS is never oversubscribed, and has less work outstanding. */
    private static final long MAX_OUTSTANDING_TLS_BYTES = 16L << 20;

    /** The number of plain connections that a node with the default heap guarantees. Half may be HTTP watches. */
    private static final int GUARANTEED_CONNECTIONS = 10_000;

    /** An allowance for the connections of the probe, the monitor, the jobs, slow readers and other nodes. */
    private static final int OTHER_CONNECTIONS = 100;

    /** More handshakes would take most of a seed's time. */
    private static final int MAX_TLS_CONNECTIONS = 2_400;

    /** Limit on prefix watches times shards. With the key watches, it stays below the guaranteed 100,000 watches. */
    private static final int MAX_WATCHED_SHARDS = 64_000;

    /** A leak of a few bytes per event exceeds the reserve of {@link HeapChecker} only after millions of writes. */
    private static final int MAX_BUSY_WRITES = 10_000_000;

    private static final int MIN_LARGE_VALUE_BYTES = 100_000;
    private static final int SHORT_TTL_MS = 1_000;
    private static final int LONG_TTL_MS = 3_600_000;

    private final SplittableRandom random;
    private final List<Phase> phases = new ArrayList<>();
    private final Scenario.Layout layout;
    private final KeySpace keySpace;

    private ScenarioGenerator(long seed) {
        random = new SplittableRandom(seed);
        int defaultHeap = Scenario.Layout.DEFAULT_HEAP_MIB;
        layout = new Scenario.Layout(
                pick(1, 3, 3, 3, 3),
                pick(1, 1, 2, 2, 5, 16),
                pick(1, 16, 16, 64, 256),
                pick(32, 128, defaultHeap, defaultHeap),
                random.nextInt(6) == 0,
                random.nextInt(4) == 0);
        KeySpace.Shape shape = pickFrom(List.of(KeySpace.Shape.values()));
        keySpace = new KeySpace(shape, shape == KeySpace.Shape.PREFIXES ? pick(1, 1, 4) : pick(1, 1024, 1024));
    }

    static Scenario generate(long seed) {
        return new ScenarioGenerator(seed).build(seed);
    }

    private Scenario build(long seed) {
        int phaseCount = pick(2, 2, 3);
        if (random.nextBoolean()) {
            phases.add(pickPreload());
            phases.add(pickSmallWrites());
        }
        boolean hasLargeValues = random.nextInt(3) > 0;
        while (phases.size() < phaseCount) {
            phases.add(pickPhase(hasLargeValues));
            // Most phases contrast with the previous one, because the transitions are corners too.
            hasLargeValues ^= random.nextInt(4) > 0;
        }
        BackgroundOperation background = pickFrom(Stream.of(BackgroundOperation.values())
                .filter(operation -> operation.isPossibleIn(layout))
                .flatMap(operation -> Collections.nCopies(
                        operation.isReadOnly() || operation == BackgroundOperation.RESTART_ALL ? 2 : 1, operation)
                        .stream())
                .toList());
        // New parameters are drawn last, so that a seed keeps its other parameters.
        return new Scenario(
                seed,
                layout,
                keySpace,
                List.copyOf(phases),
                random.nextInt(4) == 0 ? Fleet.NONE : pickFleet(),
                random.nextInt(3) == 0 ? pickJobs() : Scenario.Jobs.NONE,
                random.nextInt(5) == 0 ? BackgroundOperation.NONE : background,
                random.nextInt(phases.get(0).isPreload() ? 1 : 0, phases.size()),
                pick(0, 90, 100, 100),
                random.nextInt(3) == 0 ? pickBusyPeriods() : Scenario.BusyPeriods.NONE,
                random.nextInt(3) == 0 ? pickIdempotentWrites() : Scenario.IdempotentWrites.NONE);
    }

    /** Picks a phase that stores large values without overloading the cluster, so that later phases find them. */
    private Phase pickPreload() {
        List<Integer> sizes = pickLargeSizes();
        Phase.KeyRange keys = new Phase.KeyRange(0, pickKeys(sizes).count(), true);
        Operation operation = pickFrom(List.of(Operation.PUT, Operation.TTL, Operation.TTL));
        Phase.Clients clients = new Phase.Clients(pickProtocol(), 2, 1, 0, false);
        return new Phase(EnumSet.of(operation), sizes, LONG_TTL_MS, keys, clients, false, true);
    }

    /** Picks a phase with one kind of small write, because a mixture would soon replace the preloaded values. */
    private Phase pickSmallWrites() {
        Operation write = pickFrom(
                List.of(Operation.PUT, Operation.PUT, Operation.APPEND, Operation.APPEND, Operation.TRANSACTION));
        Set<Operation> operations = EnumSet.of(write);
        if (random.nextInt(3) == 0) {
            operations.add(pickFrom(List.of(Operation.GET, Operation.SCAN, Operation.WATCH)));
        }
        return buildPhase(operations, List.of(pick(0, 100, 100)));
    }

    private Phase pickPhase(boolean hasLargeValues) {
        return buildPhase(
                pickOperations(), hasLargeValues ? pickLargeSizes() : List.of(pick(0, 100, 100, 10_000, 10_000)));
    }

    private Phase buildPhase(Set<Operation> operations, List<Integer> sizes) {
        Protocol protocol = pickProtocol();
        if (protocol == Protocol.HTTP) {
            operations.remove(Operation.SCAN); // The HTTP API has no scans.
        }
        Phase.KeyRange keys = pickKeys(sizes);
        long ttlMs = pick(SHORT_TTL_MS, LONG_TTL_MS);
        Phase.Clients clients = pickClients(protocol, operations, sizes, keys);
        boolean canHaveConditions = operations.contains(Operation.PUT) || operations.contains(Operation.TRANSACTION);
        return new Phase(operations, sizes, ttlMs, keys, clients, canHaveConditions && random.nextBoolean(), false);
    }

    private Protocol pickProtocol() {
        return pickFrom(List.of(Protocol.NATIVE, Protocol.NATIVE, Protocol.HTTP, Protocol.RESP));
    }

    /** Picks one operation that stores values and, in two thirds of the phases, a subset of all others. */
    private Set<Operation> pickOperations() {
        Set<Operation> operations = EnumSet.of(pickFrom(
                Stream.of(Operation.values()).filter(Operation::storesValue).toList()));
        if (random.nextInt(3) > 0) {
            Stream.of(Operation.values()).filter(each -> random.nextInt(3) == 0).forEach(operations::add);
        }
        if (!phases.isEmpty() && random.nextInt(8) == 0) {
            operations.removeIf(Operation::storesValue);
            operations.add(Operation.GET);
        }
        return operations;
    }

    private List<Integer> pickLargeSizes() {
        int arbitrary = random.nextInt(MIN_LARGE_VALUE_BYTES, Limits.MAX_VALUE_BYTES);
        List<Integer> sizes = random.nextInt(7) == 0
                ? List.of(0, 100, 10_000, 1_000_000, Limits.MAX_VALUE_BYTES)
                : List.of(pick(
                        MIN_LARGE_VALUE_BYTES, 1_000_000, 1_000_000, arbitrary, arbitrary, Limits.MAX_VALUE_BYTES));
        return sizes.stream()
                .map(size -> (int) Math.min(size, layout.maxLiveBytes() / 2))
                .toList();
    }

    /** Picks the keys of the previous phase, a range that includes the first keys, or keys that are still unused. */
    private Phase.KeyRange pickKeys(List<Integer> sizes) {
        long rowBytes = sizes.stream().mapToLong(size -> size).sum() / sizes.size()
                + keySpace.key(0).length()
                + Model.ROW_OVERHEAD_BYTES;
        int many = (int) Math.max(1, Math.min(MAX_KEYS_PER_PHASE, layout.maxLiveBytes() / rowBytes));
        int few = Math.min(many, pick(1, 2, 4, 8));
        int count = rowBytes < MIN_LARGE_VALUE_BYTES ? pick(few, many, many, many) : pick(few, many);
        boolean isAscending = random.nextBoolean();
        if (phases.isEmpty()) {
            return new Phase.KeyRange(0, count, isAscending);
        }
        Phase.KeyRange previous = phases.get(phases.size() - 1).keys();
        if (random.nextBoolean()) {
            return new Phase.KeyRange(previous.first(), Math.min(previous.count(), many), isAscending);
        }
        int firstUnused =
                phases.stream().mapToInt(phase -> phase.keys().end()).max().orElseThrow();
        return new Phase.KeyRange(pick(0, firstUnused, firstUnused), count, isAscending);
    }

    private Phase.Clients pickClients(
            Protocol protocol, Set<Operation> operations, List<Integer> sizes, Phase.KeyRange keys) {
        int count = pick(1, 1, 4, 4, 16, 64, 256, layout.usesTls() ? 256 : 1000);
        long requestBytes = estimateRequestBytes(operations, Collections.max(sizes), keys);
        long maxOutstandingBytes = layout.usesTls() ? MAX_OUTSTANDING_TLS_BYTES : MAX_OUTSTANDING_BYTES;
        if (layout.usesTls()) {
            count = (int) Math.max(1, Math.min(count, maxOutstandingBytes / requestBytes));
        }
        long roundBytes = count * requestBytes;
        long maxDepth = Math.min(MAX_PIPELINED_REQUESTS / count, maxOutstandingBytes / roundBytes);
        int depth = Collections.max(sizes) < MIN_LARGE_VALUE_BYTES ? pick(1, 16, 1024, 1024) : pick(1, 1, 16);
        if (protocol != Protocol.NATIVE) {
            depth = Math.min(depth, MAX_GATEWAY_PIPELINE_DEPTH);
        }
        int slowReaders = pick(0, 0, 0, 0, 1, protocol == Protocol.NATIVE ? 8 : 20);
        return new Phase.Clients(
                protocol,
                count,
                (int) Math.max(1, Math.min(depth, maxDepth)),
                slowReaders,
                roundBytes > maxOutstandingBytes);
    }

    /** Estimates the work of the most expensive request of a phase, as the size of an equally expensive put. */
    private long estimateRequestBytes(Set<Operation> operations, int valueBytes, Phase.KeyRange keys) {
        int storedBytes = phases.stream()
                .filter(phase -> phase.keys().first() < keys.end()
                        && keys.first() < phase.keys().end())
                .mapToInt(phase -> estimateStoredBytes(phase.operations(), phase.maxValueBytes(), phase.keys()))
                .reduce(estimateStoredBytes(operations, valueBytes, keys), Math::max);
        long rowBytes = (long) valueBytes + keySpace.key(0).length() + Model.ROW_OVERHEAD_BYTES;
        return operations.stream()
                .mapToLong(operation -> switch (operation) {
                    case GET, APPEND -> Math.max(rowBytes, storedBytes / 4);
                    case TRANSACTION -> rowBytes * RequestGenerator.maxTransactionWrites(valueBytes);
                    case SCAN -> Math.max(4L * storedBytes, layout.shards() * 16_000L);
                    default -> rowBytes;
                })
                .max()
                .orElseThrow();
    }

    /** Estimates the size that a value reaches during a phase. */
    private static int estimateStoredBytes(Set<Operation> operations, int valueBytes, Phase.KeyRange keys) {
        long appendsPerKey = operations.contains(Operation.APPEND) ? MAX_PIPELINED_REQUESTS / keys.count() : 0;
        return (int) Math.min(Limits.MAX_VALUE_BYTES, valueBytes * (1 + appendsPerKey));
    }

    /** Picks a fleet that, together with the clients of any phase, is within the guarantees for the default heap. */
    private Fleet pickFleet() {
        int nodes = pick(1, layout.nodes());
        int loadClients =
                phases.stream().mapToInt(phase -> phase.clients().count()).max().orElseThrow();
        int maxSockets = layout.usesTls()
                ? MAX_TLS_CONNECTIONS
                : Math.min(GUARANTEED_CONNECTIONS, nodes * (GUARANTEED_CONNECTIONS - OTHER_CONNECTIONS - loadClients));
        int httpWatches = Math.min(pickFleetCount(), nodes * (GUARANTEED_CONNECTIONS / 2 - OTHER_CONNECTIONS));
        int subscribers = pickFleetCount();
        int idleConnections = pickFleetCount();
        int divisor = Math.max(maxSockets, httpWatches + subscribers + idleConnections);
        Fleet.Sockets sockets = new Fleet.Sockets(
                httpWatches * maxSockets / divisor,
                subscribers * maxSockets / divisor,
                idleConnections * maxSockets / divisor,
                nodes,
                idleConnections > 0 && random.nextBoolean());
        return new Fleet(
                pickFleetCount(),
                Math.min(pickFleetCount(), MAX_WATCHED_SHARDS / layout.shards()),
                sockets,
                pick(1, 16, 10_000),
                random.nextBoolean());
    }

    private int pickFleetCount() {
        return pick(0, 0, 0, 20, 20, 1_000, 10_000);
    }

    private Scenario.Jobs pickJobs() {
        Protocol protocol = pickProtocol();
        int burst = protocol == Protocol.NATIVE ? pick(1, ShortJobs.LARGE_BURST, ShortJobs.LARGE_BURST) : pick(1, 16);
        return new Scenario.Jobs(2_000, protocol, burst);
    }

    /** Picks periods that are short, or that fill the event history of a node without or with a watch. */
    private Scenario.BusyPeriods pickBusyPeriods() {
        int writes = pick(40_000, 40_000, 140_000, BusyKey.WRITES_PER_TRANSACTION);
        return new Scenario.BusyPeriods(
                Math.min(layout.shards() * 2, MAX_BUSY_WRITES / writes),
                writes,
                writes > 40_000 || random.nextBoolean());
    }

    private Scenario.IdempotentWrites pickIdempotentWrites() {
        Protocol protocol = random.nextInt(4) == 0 ? Protocol.HTTP : Protocol.NATIVE;
        return new Scenario.IdempotentWrites(protocol == Protocol.NATIVE ? 400_000 : 2_000, protocol, pick(1, 15, 15));
    }

    private int pick(int... values) {
        return values[random.nextInt(values.length)];
    }

    private <T> T pickFrom(List<T> values) {
        return values.get(random.nextInt(values.size()));
    }
}
