package kvctl.node.sim;

import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import kvctl.client.Transport;
import kvctl.node.core.PendingRequest;
import kvctl.node.fault.Faults;
import kvctl.node.fault.SimFaults;
import kvctl.protocol.Frame;
import kvctl.protocol.Hello;
import kvctl.protocol.HelloReply;
import kvctl.protocol.Response;
import kvctl.sim.LinkFaults;
import kvctl.sim.Simulation;
import kvctl.sim.Trace;

/**
 * The simulated {@link Transport} of one client, which provides its clock, random source and connections. Frames on a
 * connection stay in order. As with TCP, a lost frame breaks the connection, and the client notices that only after a
 * delay.
 */
final class SimTransport implements Transport {
    private static final long EPOCH_MS = 1_700_000_000_000L;
    private static final int FRAME_BYTES = 100;
    private static final long LEARNS_LOSS_US = 300_000;

    private final Simulation simulation;
    private final int clientId;
    private final Function<String, SimServer> servers;
    private final RandomGenerator dice;
    private final RandomGenerator links;
    private final long epochOffsetMs;
    private final Set<Integer> unreachable = new TreeSet<>();
    private LinkFaults faults = LinkFaults.NONE;
    private Runnable wake;
    private long wakeAtMs = Long.MAX_VALUE;
    private boolean inCallback;
    private boolean stopped;

    /**
     * Creates the transport for one client.
     *
     * @param servers looks up a node by address, and returns null if there is none
     */
    SimTransport(Simulation simulation, int clientId, Function<String, SimServer> servers) {
        this.simulation = simulation;
        this.clientId = clientId;
        this.servers = servers;
        this.dice = simulation.newRandom("client " + clientId);
        this.links = simulation.newRandom("links of client " + clientId);
        this.epochOffsetMs = dice.nextInt(10_000);
    }

    /** Sets the link faults of all of this client's connections. Reordering and duplication do not apply to them. */
    void faults(LinkFaults newFaults) {
        faults = newFaults;
    }

    /** Partitions the client from exactly the given nodes, in both directions. */
    void cutFrom(Set<Integer> nodeIds) {
        unreachable.clear();
        unreachable.addAll(nodeIds);
    }

    @Override
    public long nowMs() {
        return simulation.nowUs() / 1000;
    }

    @Override
    public long epochMs() {
        return EPOCH_MS + epochOffsetMs + nowMs();
    }

    @Override
    public RandomGenerator random() {
        return dice;
    }

    @Override
    public void start(Runnable wakeUp, Consumer<Throwable> broken) {
        wake = wakeUp;
    }

    @Override
    public boolean execute(Runnable task) {
        if (stopped) {
            return false;
        }
        simulation.schedule(0, () -> call(task));
        return true;
    }

    private void call(Runnable callback) {
        inCallback = true;
        try {
            callback.run();
        } catch (IllegalStateException | IllegalArgumentException | NullPointerException e) {
            throw new RuleViolation(Rule.NODE_INVARIANT, "client " + clientId + ": " + e, e);
        } finally {
            inCallback = false;
        }
    }

    @Override
    public boolean inLoop() {
        return inCallback;
    }

    @Override
    public void wakeAt(long atMs) {
        wakeAtMs = atMs;
        simulation.schedule((atMs - nowMs()) * 1000, () -> {
            if (!stopped && wakeAtMs == atMs) {
                wakeAtMs = Long.MAX_VALUE;
                call(wake);
            }
        });
    }

    @Override
    public Link connect(String address, Supplier<Hello> hello, Listener listener) {
        return new Connection(servers.apply(address), hello.get().at(), listener);
    }

    @Override
    public void stop() {
        stopped = true;
    }

    /**
     * A simulated connection between the client and a node. One object models both the client side and the server side.
     */
    final class Connection implements Link, PendingRequest.ResponseSink {
        private final SimServer server;
        private final int place;
        private final Listener listener;

        /**
         * The path that applies the node's injected faults to requests. Null until the server has accepted the
         * connection, and for a client that is not co-located with a node.
         */
        private SimFaults.Way requests;

        private SimFaults.Way answers;
        private long toServerUs;
        private long toClientUs;
        private boolean closed;
        private boolean broken;
        private boolean willLearn;

        /** True once an injected partition has dropped a frame of this connection. */
        private boolean spoiled;

        /**
         * Opens a connection and starts the handshake.
         *
         * @param colocatedNodeId the node that the client is co-located with, or 0 for none
         */
        Connection(SimServer server, int place, Listener listener) {
            this.server = server;
            this.place = place;
            this.listener = listener;
            toServer(() -> {
                if (server.isUp()) {
                    server.opened(this);
                    requests = place == 0 ? null : server.faults().fromClientAt(place);
                    answers = place == 0 ? null : server.faults().toClientAt(place);
                    server.execute(nowMs -> {
                        HelloReply reply = server.welcome();
                        toClient(() -> listener.opened((HelloReply.Accepted) reply));
                    });
                } else {
                    toClient(() -> end(Closed.REFUSED, "refused the connection"));
                }
            });
        }

        @Override
        public boolean send(Frame.Ask ask) {
            comment(() -> SimText.of(ask.request()));
            toServer(() -> {
                if (server.isUp()) {
                    long deadlineMs = server.nowMs() + ask.timeLeftMs();
                    pass(
                            requests,
                            () -> server.take(new PendingRequest(
                                    this, ask.correlationId(), ask.request(), deadlineMs, FRAME_BYTES)));
                }
            });
            return true;
        }

        private static void pass(SimFaults.Way way, Runnable onward) {
            if (way == null) {
                onward.run();
            } else {
                way.pass(FRAME_BYTES, onward);
            }
        }

        @Override
        public void answer(PendingRequest pending, Response response) {
            long digest = Trace.mix(
                    pending.correlationId(), response.getClass().getName().length());
            simulation
                    .trace()
                    .addEvent(
                            simulation.nowUs(),
                            server.nodeId(),
                            Trace.mix(digest, clientId),
                            () -> "n" + server.nodeId() + " > c" + clientId + " " + SimText.of(pending.request()) + ": "
                                    + SimText.of(response));
            pass(answers, () -> toClient(() -> listener.answered(pending.correlationId(), response)));
        }

        @Override
        public boolean isFull() {
            return false;
        }

        @Override
        public void close() {
            closed = true;
            server.closed(this);
        }

        private void comment(Supplier<String> what) {
            simulation
                    .trace()
                    .addComment(simulation.nowUs(), () -> "c" + clientId + " > n" + server.nodeId() + " " + what.get());
        }

        /** Notifies the client that the server has closed its side of the connection. */
        void lost() {
            toClient(() -> end(Closed.LOST, "closed the connection"));
            broken = true;
        }

        private void end(Closed kind, String reason) {
            comment(() -> reason);
            closed = true;
            listener.closed(kind, reason);
        }

        private void toServer(Runnable arrival) {
            if (!passes(true)) {
                return;
            }
            toServerUs = Math.max(toServerUs, simulation.nowUs() + delayUs());
            simulation.schedule(toServerUs - simulation.nowUs(), () -> {
                if (!broken && reaches(true)) {
                    arrival.run();
                }
            });
        }

        private void toClient(Runnable arrival) {
            if (!passes(false)) {
                return;
            }
            toClientUs = Math.max(toClientUs, simulation.nowUs() + delayUs());
            simulation.schedule(toClientUs - simulation.nowUs(), () -> {
                if (!closed && !stopped && reaches(false)) {
                    call(arrival);
                }
            });
        }

        /**
         * Returns whether an injected partition blocks the given direction. As with a real node, the client is not
         * notified until the partition heals.
         */
        private boolean isCut(boolean isToServer) {
            if (place == 0 || !server.isUp()) {
                return false;
            }
            Faults inForce = server.faults().inForce();
            return isToServer ? inForce.cutFrom(place) : inForce.cutTo(place);
        }

        private boolean isSwallowed(boolean isToServer) {
            boolean isCut = isCut(isToServer);
            if (isCut && !spoiled) {
                spoiled = true;
                server.closed(this);
                // Registers the connection with the server even if the dropped frame was its handshake.
                server.opened(this);
            }
            return isCut;
        }

        /**
         * Reacts to a change of the server's injected faults: closes the connection if it lost a frame to a partition
         * that has now healed.
         */
        void obey() {
            if (spoiled && !isCut(true) && !isCut(false)) {
                server.closed(this);
                lost();
            }
        }

        private boolean reaches(boolean isToServer) {
            if (isSwallowed(isToServer)) {
                return false;
            }
            if (!unreachable.contains(server.nodeId())) {
                return true;
            }
            breakOff();
            return false;
        }

        /**
         * Returns whether a frame that is sent now gets through. If it does not, nothing more is delivered on this
         * connection.
         */
        private boolean passes(boolean isToServer) {
            if (broken || closed || isSwallowed(isToServer)) {
                return false;
            }
            if (unreachable.contains(server.nodeId()) || links.nextDouble() < faults.loss()) {
                breakOff();
                return false;
            }
            return true;
        }

        private void breakOff() {
            if (!broken) {
                broken = true;
                server.closed(this);
            }
            if (willLearn) {
                return;
            }
            // The client must find out even if the lost frame was the notification that the server closed the
            // connection.
            willLearn = true;
            simulation.schedule(Simulation.sampleExponential(links, LEARNS_LOSS_US), () -> {
                if (!closed && !stopped) {
                    call(() -> end(Closed.LOST, "lost the connection"));
                }
            });
        }

        private long delayUs() {
            return faults.delayMinUs() + Simulation.sampleExponential(links, faults.delayMeanUs());
        }
    }
}
