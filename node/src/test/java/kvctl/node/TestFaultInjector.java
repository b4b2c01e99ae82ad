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
final class TestFaultInjector implements AutoCloseable {
    private final TestCluster cluster;
    private final Map<Integer, RawClient> clients = new HashMap<>();

    /**
     * The sequence number of the last link probe (a test message between two nodes). It starts at the current time so
     * that it exceeds the probe numbers of earlier injectors, which the nodes may still remember.
     */
    private long lastProbeNumber = System.currentTimeMillis();

    TestFaultInjector(TestCluster cluster) {
        this.cluster = cluster;
    }

    Response sendRequest(int nodeId, Request request) throws IOException, ProtocolException {
        if (!clients.containsKey(nodeId)) {
            clients.put(nodeId, RawClient.connect(cluster.node(nodeId)));
        }
        return clients.get(nodeId).call(request);
    }

    /**
     * Injects a fault with no time limit. The fault is active on all affected running nodes when this method returns.
     */
    void inject(String id, String... rules) throws IOException, ProtocolException {
        injectWithDuration(0, id, rules);
    }

    void injectWithDuration(long durationMs, String id, String... rules) throws IOException, ProtocolException {
        for (int nodeId : cluster.runningNodeIds()) {
            injectOnNode(nodeId, durationMs, id, rules);
        }
    }

    /**
     * Injects a fault into a single node without notifying the other nodes.
     *
     * @return the faults that are active on that node afterwards, or an empty list if none of the rules affects the
     *     node
     */
    List<FaultStatus> injectOnNode(int nodeId, long durationMs, String id, String... rules)
            throws IOException, ProtocolException {
        List<Fault> relevantRules = Arrays.stream(rules)
                .map(rule ->
                        Fault.parse(rule, name -> cluster.topology.node(name).id()))
                .filter(rule -> rule.concerns(nodeId))
                .toList();
        if (relevantRules.isEmpty()) {
            return List.of();
        }
        Response response =
                sendRequest(nodeId, new Request.InjectFault(id, "of a test", relevantRules, durationMs, 42));
        List<FaultStatus> faults = ((Response.FaultsReply) response).faults();
        assertThat(faults).extracting(FaultStatus::id).contains(id);
        return faults;
    }

    /**
     * Heals a fault on all running nodes.
     *
     * @param id the id of the fault, or an empty string to heal all faults
     */
    void heal(String id) throws IOException, ProtocolException {
        for (int nodeId : cluster.runningNodeIds()) {
            Response.FaultsReply remaining = (Response.FaultsReply) sendRequest(nodeId, new Request.HealFaults(id));
            assertThat(remaining.faults()).extracting(FaultStatus::id).doesNotContain(id);
        }
    }

    List<FaultStatus> listFaults(int nodeId) throws IOException, ProtocolException {
        return ((Response.FaultsReply) sendRequest(nodeId, new Request.ListFaults())).faults();
    }

    long faultHitCount(int nodeId, String id) throws IOException, ProtocolException {
        return listFaults(nodeId).stream()
                .filter(fault -> fault.id().equals(id))
                .mapToLong(FaultStatus::hits)
                .sum();
    }

    /** Makes one node send a probe message to another and returns the probe's sequence number. */
    long sendProbe(int from, int to) throws IOException, ProtocolException {
        lastProbeNumber++;
        assertThat(sendRequest(from, new Request.SendProbe(to, lastProbeNumber)))
                .isInstanceOf(Response.Ok.class);
        return lastProbeNumber;
    }

    /**
     * Returns the sequence numbers of the probes that node {@code to} recently received from node {@code from}, in
     * order of arrival.
     */
    List<Long> receivedProbes(int from, int to) throws IOException, ProtocolException {
        List<Long> numbers = new ArrayList<>();
        for (Response.Probe probe : ((Response.ProbesReply) sendRequest(to, new Request.GetProbes())).probes()) {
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
    void awaitLinkUp(int from, int to) {
        long before = lastProbeNumber;
        await().atMost(Duration.ofSeconds(40)).pollInterval(fibonacci()).until(() -> {
            sendProbe(from, to);
            return receivedProbes(from, to).stream().anyMatch(number -> number > before);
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
