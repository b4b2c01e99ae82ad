package kvctl.node.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.function.Function;
import kvctl.node.topology.Topology;
import kvctl.protocol.BytesWriter;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultKind;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Feature;
import kvctl.protocol.Frame;
import kvctl.protocol.FrameCodec;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.PlacementTask;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.SlowNode;
import org.junit.jupiter.api.Test;

/** Tests that a client without support for zones receives the same bytes as from a cluster that has none. */
class OlderClientsTest {
    private static byte[] encode(Response response) {
        BytesWriter out = new BytesWriter();
        FrameCodec.write(out, new Frame.Answer(1, response));
        return out.toBytes();
    }

    private static void assertAdapted(Request request, Response response, Response expected) {
        assertThat(encode(response)).isNotEqualTo(encode(expected));
        assertThat(encode(OlderClients.adapt(request, response, Feature.PLACEMENT_REPORTS.version() - 1)))
                .isEqualTo(encode(expected));
        assertThat(encode(OlderClients.adapt(request, response, Feature.PLACEMENT_REPORTS.version())))
                .isEqualTo(encode(response));
    }

    @Test
    void shardMapHasNoZones() {
        assertAdapted(
                new Request.GetMap(),
                new Response.MapReply(
                        Topology.parse("t", "nodes: {n1: {zone: a}}").shardMap()),
                new Response.MapReply(Topology.parse("t", "nodes: 1").shardMap()));
    }

    @Test
    void statusHasNoSlowDiskAndNoPins() {
        NodeStatus.Store store = new NodeStatus.Store(true, 1, 2, 3, 4, 5);
        assertAdapted(
                new Request.GetStatus(),
                new Response.StatusReply(
                        new NodeStatus(1, "n1", 2, 3, 4, 5, 6, store, List.of(), List.of(), true, List.of(1))),
                new Response.StatusReply(new NodeStatus(1, "n1", 2, 3, 4, 5, 6, store, List.of(), List.of())));
    }

    @Test
    void statusHasOnlyKnownSlowNodesButKeepsItsTasks() {
        Function<List<SlowNode>, Response> status = slowNodes -> new Response.StatusReply(new NodeStatus(
                1,
                "n1",
                2,
                3,
                4,
                5,
                6,
                new NodeStatus.Store(true, 1, 2, 3, 4, 5),
                List.of(),
                List.of(),
                true,
                List.of(1),
                List.of(new PlacementTask(1, "waiting", "", 7, false)),
                List.of(),
                slowNodes));
        SlowNode starved = new SlowNode(2, SlowNode.Cause.CPU, 300, 2);
        Response current = status.apply(List.of(starved, new SlowNode(1, SlowNode.Cause.STALLED_READS, 3_000, 0)));

        assertThat(OlderClients.adapt(new Request.GetStatus(), current, Feature.STALLED_READ_REPORTS.version() - 1))
                .isEqualTo(status.apply(List.of(starved)));
        assertThat(OlderClients.adapt(new Request.GetStatus(), current, Feature.LATENCY_REPORTS.version() - 1))
                .isEqualTo(status.apply(List.of()));
    }

    @Test
    void faultsOfALaterVersionAreNotListed() {
        FaultStatus.Rule rule = new FaultStatus.Rule(new Fault.Cut(1, 2), 3, 4);
        Response faults = new Response.FaultsReply(List.of(new FaultStatus("f1", "cut", 5, 6, 7, List.of(rule))));
        int version = FaultKind.CUT.leastVersion();
        assertThat(OlderClients.adapt(new Request.ListFaults(), faults, version))
                .isEqualTo(faults);
        assertThat(OlderClients.adapt(new Request.ListFaults(), faults, version - 1))
                .isEqualTo(new Response.FaultsReply(List.of()));
    }
}
