package kvctl.client;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import kvctl.protocol.Frame;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests which connections a client opens and trusts on its way to node 1. */
final class ForwardableLinkTest implements ForwardableLink.Dialer, Transport.Listener {
    private static final long INCARNATION = 7;

    private final List<Connection> direct = new ArrayList<>();
    private final List<Connection> forwarded = new ArrayList<>();
    private final List<Object> events = new ArrayList<>();
    private final TaskScheduler scheduler = new TaskScheduler(new VirtualTransport(new FakeCluster(4, 1), 1));
    private final ForwardableLink link = new ForwardableLink(scheduler, 100, this, this);

    private static final class Connection implements Transport.Link {
        final Transport.Listener listener;
        int requestCount;
        boolean isClosed;

        Connection(Transport.Listener listener, List<Connection> all) {
            this.listener = listener;
            all.add(this);
        }

        void accept(int nodeId) {
            listener.opened(new HelloReply.Accepted(13, "c", nodeId, "n" + nodeId, INCARNATION, null));
        }

        @Override
        public boolean send(Frame.Ask request) {
            requestCount++;
            return true;
        }

        @Override
        public void close() {
            isClosed = true;
        }
    }

    @ParameterizedTest
    @EnumSource(Transport.Closed.class)
    void A13_forwardersAreTriedUnlessAccessIsForbidden(Transport.Closed kind) {
        direct.get(0).listener.closed(kind, "direct");
        for (int i = 0; i < forwarded.size(); i++) {
            forwarded.get(i).listener.closed(Transport.Closed.LOST, "forwarded");
        }
        assertThat(forwarded).hasSize(kind == Transport.Closed.FORBIDDEN ? 0 : maxForwardAttempts());
        assertThat(events).endsWith(kind + " direct");
        assertThat(events.contains("forwarding failed")).isEqualTo(!forwarded.isEmpty());
    }

    @Test
    void A13_noRequestGoesToAConnectionThatReachesAnotherNode() {
        direct.get(0).accept(2);
        forwarded.get(0).accept(3);
        forwarded.get(1).accept(1);
        link.send(new Frame.Ask(1, 1_000, new Request.GetMap()));
        assertThat(events).containsExactly("opened n1");
        assertThat(List.of(direct.get(0), forwarded.get(0))).allMatch(each -> each.isClosed && each.requestCount == 0);
        assertThat(forwarded.get(1).requestCount).isOne();
        link.close();
        assertThat(forwarded).allMatch(each -> each.isClosed);
    }

    @Override
    public int nodeId() {
        return 1;
    }

    @Override
    public Transport.Link connectDirectly(Transport.Listener listener) {
        return new Connection(listener, direct);
    }

    @Override
    public int countForwarders() {
        return 3;
    }

    @Override
    public int maxForwardAttempts() {
        return 2;
    }

    @Override
    public boolean isMisdirected(HelloReply.Accepted hello) {
        return hello.nodeId() == 2;
    }

    @Override
    public Transport.Link connectThrough(int index, Transport.Listener listener) {
        return new Connection(listener, forwarded);
    }

    @Override
    public Transport.Link connectThroughNext(Transport.Listener listener) {
        return new Connection(listener, forwarded);
    }

    @Override
    public long handshakeMs() {
        return 1;
    }

    @Override
    public void onForwardingFailed() {
        events.add("forwarding failed");
    }

    @Override
    public void opened(HelloReply.Accepted hello) {
        events.add("opened " + hello.name());
    }

    @Override
    public void answered(long correlationId, Response response) {
        events.add(response);
    }

    @Override
    public void closed(Transport.Closed kind, String reason) {
        events.add(kind + " " + reason);
    }
}
