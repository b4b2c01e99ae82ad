package kvctl.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.awaitility.pollinterval.FibonacciPollInterval.fibonacci;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.ProtocolException;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * Injects faults into a {@link TestCluster} and heals them. Like the CLI, it sends each node only the rules that affect
 * that node.
 */
final class Breaker implements AutoCloseable {
    private final TestCluster cluster;
    private final Map<Integer, RawClient> clients = new HashMap<>();

    /**
     * The number of the last probe sent. It starts at the current time so that it exceeds the probe numbers of earlier
     * injectors, which the nodes may still remember.
     */
    private long lastProbe = System.currentTimeMillis();

    Breaker(TestCluster cluster) {
        this.cluster = cluster;
    }

    Response ask(int nodeId, Request request) throws IOException, ProtocolException {
        if (!clients.containsKey(nodeId)) {
            clients.put(nodeId, RawClient.to(cluster.node(nodeId)));
        }
        return clients.get(nodeId).call(request);
    }

    /**
     * Injects a fault with no time limit. The fault is active on all affected running nodes when this method returns.
     */
    void inject(String id, String... rules) throws IOException, ProtocolException {
        injectFor(0, id, rules);
    }

    void injectFor(long forMs, String id, String... rules) throws IOException, ProtocolException {
        for (int nodeId : cluster.running()) {
            injectAt(nodeId, forMs, id, rules);
        }
    }

    /**
     * Injects a fault into a single node without notifying the other nodes.
     *
     * @return the faults that are active on that node afterwards, or an empty list if none of the rules affects the
     *     node
     */
    List<FaultStatus> injectAt(int nodeId, long forMs, String id, String... rules)
            throws IOException, ProtocolException {
        List<Fault> here = Arrays.stream(rules)
                .map(rule ->
                        Fault.parse(rule, name -> cluster.topology.node(name).id()))
                .filter(rule -> rule.concerns(nodeId))
                .toList();
        if (here.isEmpty()) {
            return List.of();
        }
        Response answer = ask(nodeId, new Request.InjectFault(id, "of a test", here, forMs, 42));
        List<FaultStatus> faults = ((Response.FaultsReply) answer).faults();
        assertThat(faults).extracting(FaultStatus::id).contains(id);
        return faults;
    }

    /**
     * Heals a fault on all running nodes.
     *
     * @param id the id of the fault, or an empty string to heal all faults
     */
    void heal(String id) throws IOException, ProtocolException {
        for (int nodeId : cluster.running()) {
            Response.FaultsReply left = (Response.FaultsReply) ask(nodeId, new Request.HealFaults(id));
            assertThat(left.faults()).extracting(FaultStatus::id).doesNotContain(id);
        }
    }

    List<FaultStatus> list(int nodeId) throws IOException, ProtocolException {
        return ((Response.FaultsReply) ask(nodeId, new Request.ListFaults())).faults();
    }

    long hits(int nodeId, String id) throws IOException, ProtocolException {
        return list(nodeId).stream()
                .filter(fault -> fault.id().equals(id))
                .mapToLong(FaultStatus::hits)
                .sum();
    }

    /** Makes one node send a probe message to another and returns the probe's sequence number. */
    long probe(int from, int to) throws IOException, ProtocolException {
        lastProbe++;
        assertThat(ask(from, new Request.SendProbe(to, lastProbe))).isInstanceOf(Response.Ok.class);
        return lastProbe;
    }

    /**
     * Returns the sequence numbers of the probes that node {@code to} recently received from node {@code from}, in
     * order of arrival.
     */
    List<Long> arrived(int from, int to) throws IOException, ProtocolException {
        List<Long> numbers = new ArrayList<>();
        for (Response.Probe probe : ((Response.ProbesReply) ask(to, new Request.GetProbes())).probes()) {
            if (probe.fromNodeId() == from) {
                numbers.add(probe.number());
            }
        }
        return numbers;
    }

    /**
     * Waits up to 40 s for a link to work by sending probes until one arrives. The interval between probes grows,
     * because a node remembers only a few of them.
     */
    void awaitLink(int from, int to) {
        long before = lastProbe;
        await().atMost(Duration.ofSeconds(40)).pollInterval(fibonacci()).until(() -> {
            probe(from, to);
            return arrived(from, to).stream().anyMatch(number -> number > before);
        });
    }

    @Override
    public void close() throws IOException {
        for (RawClient client : clients.values()) {
            client.close();
        }
        clients.clear(); // The injector stays usable: the next request to a node opens a new connection.
    }
}
