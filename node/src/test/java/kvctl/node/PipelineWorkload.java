package kvctl.node;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import kvctl.check.Call;
import kvctl.check.Operation;
import kvctl.node.PipelineConnection.Protocol;
import kvctl.node.topology.Topology;

/**
 * A workload of randomly generated pipelines, sent by one RESP client and one HTTP client per node. Each connection
 * writes its own keys, as {@link ConnectionOrderChecker} requires, and reads the keys of the other connections. All
 * connections also read and write a few shared keys.
 */
final class PipelineWorkload implements AutoCloseable {
    /** The hash tags of a connection's keys. Initially, group g1 owns {2} and {3}, and g2 owns {0} and {1}. */
    static final List<String> HASH_TAGS = List.of("{0}", "{0}", "{1}", "{2}", "{3}");

    private static final String SHARED_KEY_NAME = "shared";

    private final List<Client> clients = new ArrayList<>();
    private final AtomicInteger connections = new AtomicInteger();
    private volatile boolean stopped;

    PipelineWorkload(List<Topology.Node> nodes, SplittableRandom random) {
        for (Topology.Node node : nodes) {
            for (Protocol protocol : Protocol.values()) {
                clients.add(new Client(protocol, node, random.split()));
            }
        }
        clients.forEach(client -> new Thread(client.task, "workload").start());
    }

    static boolean isOnSingleWriterKey(Operation operation) {
        return !operation.key().contains(SHARED_KEY_NAME);
    }

    /** Waits until every client has completed {@code count} more pipelines, successfully or not. */
    void awaitPipelines(int count) {
        List<Integer> before =
                clients.stream().map(client -> client.pipelines.get()).toList();
        for (int i = 0; i < clients.size(); i++) {
            Client client = clients.get(i);
            int target = before.get(i) + count;
            await().atMost(Duration.ofMinutes(2))
                    .pollInterval(Duration.ofMillis(5))
                    .until(() -> client.pipelines.get() >= target || client.task.isDone());
        }
    }

    /**
     * Stops the clients and returns all their operations. The operations of each connection are in the order in which
     * they were sent.
     */
    List<Operation> stopAndCollectHistory() throws ExecutionException, InterruptedException {
        close();
        List<Operation> operations = new ArrayList<>();
        for (Client client : clients) {
            operations.addAll(client.task.get());
        }
        return operations;
    }

    @Override
    public void close() {
        stopped = true;
    }

    private final class Client {
        final AtomicInteger pipelines = new AtomicInteger();
        final FutureTask<List<Operation>> task = new FutureTask<>(this::run);
        private final Protocol protocol;
        private final Topology.Node node;
        private final SplittableRandom random;
        private volatile int connectionId;
        private int writes;

        Client(Protocol protocol, Topology.Node node, SplittableRandom random) {
            this.protocol = protocol;
            this.node = node;
            this.random = random;
        }

        private List<Operation> run() throws IOException {
            List<Operation> operations = new ArrayList<>();
            while (!stopped) {
                connectionId = connections.incrementAndGet();
                try (PipelineConnection connection = new PipelineConnection(protocol, node)) {
                    while (!stopped && !connection.isClosedByServer()) {
                        operations.addAll(connection.executePipeline(generatePipeline(), random));
                        pipelines.incrementAndGet();
                    }
                }
            }
            return operations;
        }

        /**
         * Generates a random pipeline made of sequences of similar operations, because the node batches consecutive
         * reads and consecutive writes.
         */
        private List<Call> generatePipeline() {
            long startNs = System.nanoTime();
            List<Call> calls = new ArrayList<>();
            int runs = protocol == Protocol.HTTP ? 1 : random.nextInt(1, 3);
            for (int run = 0; run < runs; run++) {
                int kind = random.nextInt(10);
                int owner = clients.get(random.nextInt(clients.size())).connectionId;
                for (int left = kind == 0 ? 1 : random.nextInt(2, protocol == Protocol.HTTP ? 4 : 7);
                        left > 0;
                        left--) {
                    if (kind == 0) {
                        calls.add(randomOperationOnSharedKey(startNs));
                    } else if (kind < 4) {
                        calls.add(Call.put(connectionId, randomKey("c" + connectionId), nextValue(), startNs));
                    } else {
                        calls.add(Call.get(connectionId, randomKey("c" + owner), startNs));
                    }
                }
            }
            return calls;
        }

        private Call randomOperationOnSharedKey(long startNs) {
            return switch (random.nextInt(4)) {
                case 0 -> Call.put(connectionId, randomKey(SHARED_KEY_NAME), nextValue(), startNs);
                case 1 -> Call.append(connectionId, randomKey(SHARED_KEY_NAME), nextValue(), startNs);
                default -> Call.get(connectionId, randomKey(SHARED_KEY_NAME), startNs);
            };
        }

        private String randomKey(String owner) {
            int index = random.nextInt(HASH_TAGS.size());
            return HASH_TAGS.get(index) + owner + "-" + index;
        }

        private String nextValue() {
            return "(" + connectionId + "." + ++writes + ")";
        }
    }
}
