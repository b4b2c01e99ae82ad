package kvctl.client;

import java.net.InetAddress;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Supplier;
import kvctl.net.ConnectionRace;
import kvctl.protocol.Frame;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

/**
 * A connection of a {@link SocketTransport} to a host name. It runs a {@link ConnectionRace} of one {@link SocketLink}
 * per address. The first link whose hello is accepted wins, so an address is also skipped if it leads to a paused node
 * or to another program. It is confined to the transport's I/O thread.
 */
final class HostNameLink implements Transport.Link, ConnectionRace.Connector {
    private final SocketTransport transport;
    private final String host;
    private final int port;
    private final Supplier<Hello> hello;
    private final Transport.Listener listener;
    private final ConnectionRace race;

    /** The addresses at which the handshake has failed for a reason that retrying will not fix. */
    private final Set<InetAddress> rejectingAddresses = new HashSet<>();

    private @Nullable SocketLink winner;
    private Transport.Closed failureKind = Transport.Closed.REFUSED;
    private String failureReason = "has an unknown host name";

    HostNameLink(SocketTransport transport, String host, int port, Supplier<Hello> hello, Transport.Listener listener) {
        this.transport = transport;
        this.host = host;
        this.port = port;
        this.hello = hello;
        this.listener = listener;
        this.race = new ConnectionRace(transport.resolver(), host, transport::execute, this);
        race.startWithRepeatedLookups();
    }

    @Override
    public Runnable connect(InetAddress address) {
        Attempt attempt = new Attempt(address);
        return attempt.link::close;
    }

    @Override
    public void onUnknownHost() {
        listener.closed(failureKind, failureReason);
    }

    @Override
    public boolean send(Frame.Ask request) {
        return winner != null && winner.send(request);
    }

    @Override
    public boolean isResolving() {
        return race.isResolving();
    }

    @Override
    public void close() {
        race.close();
        if (winner != null) {
            winner.close();
        }
    }

    /** The connection to one of the host's addresses. */
    private final class Attempt implements Transport.Listener {
        private final InetAddress address;
        private final SocketLink link;
        private boolean hasWon;

        Attempt(InetAddress address) {
            this.address = address;
            this.link = new SocketLink(transport, host, address, port, this::createHello, this);
        }

        private Hello createHello() {
            listener.resolved(address.getHostAddress());
            return hello.get();
        }

        @Override
        public void opened(HelloReply.Accepted reply) {
            hasWon = race.onConnected(address);
            if (hasWon) {
                winner = link;
                listener.opened(reply);
            }
        }

        @Override
        public void answered(long correlationId, Response response) {
            listener.answered(correlationId, response);
        }

        @Override
        public void closed(Transport.Closed kind, String reason) {
            if (hasWon || kind.isPermanent() || !failureKind.isPermanent()) {
                failureKind = kind;
                failureReason = reason;
            }
            // A second rejection ends the race. Otherwise a silent address would turn a wrong token into a timeout.
            if (hasWon || kind.isPermanent() && !rejectingAddresses.add(address) || race.onFailed(address)) {
                race.close();
                listener.closed(failureKind, failureReason);
            }
        }
    }
}
