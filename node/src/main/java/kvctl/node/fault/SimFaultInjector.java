package kvctl.node.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvctl.node.core.RaftTimerClock;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import org.jspecify.annotations.Nullable;

/**
 * Fault injection for one simulated process. As in a real node, commands inject faults through a
 * {@link FaultRequestHandler}, and the same rules and random sources apply them.
 */
public final class SimFaultInjector {
    /** The simulated process, which provides a virtual clock, timers and network callbacks. */
    public interface SimulatedProcess extends FaultRegistry.Timer, FaultRegistry.NetworkListener {}

    private final SimulatedProcess host;
    private final FaultRegistry faults;
    private final FaultRequestHandler requestHandler;
    private final Map<Integer, SimulatedLink> nodeLinks = new TreeMap<>();
    private final List<SimulatedLink> linksWithDelayedMessages = new ArrayList<>();

    /** The clock that the replicas use, or null if they use the process clock directly. */
    private @Nullable RaftTimerClock clock;

    /**
     * Creates the fault injection state of a simulated node.
     *
     * @param maxNodeId the highest node id in the cluster
     */
    public SimFaultInjector(int nodeId, String name, int maxNodeId, SimulatedProcess host) {
        this.host = host;
        this.faults = new FaultRegistry(nodeId, maxNodeId, true);
        this.requestHandler = new FaultRequestHandler(name, faults);
        faults.start(host, new FaultRegistry.NetworkListener() {
            @Override
            public void onFaultsChanged() {
                List.copyOf(linksWithDelayedMessages).forEach(SimulatedLink::deliverDueMessages);
                host.onFaultsChanged();
            }

            @Override
            public void sendProbe(int to, long number) {
                host.sendProbe(to, number);
            }
        });
    }

    public FaultRegistry faultRegistry() {
        return faults;
    }

    public void handleRequest(Request.OfFaults request, Consumer<Response> callback) {
        requestHandler.handle(request, callback);
    }

    // --- network link faults ---

    /** Returns the link that carries messages to another node. */
    public SimulatedLink linkToNode(int nodeId) {
        return nodeLinks.computeIfAbsent(nodeId, to -> new SimulatedLink(() -> faults.messageRulesTo(to)));
    }

    /** Creates a link for the requests of a client that is co-located with the given node. */
    public SimulatedLink newClientRequestLink(int nodeId) {
        return new SimulatedLink(() -> faults.inboundRulesFrom(nodeId));
    }

    /** Creates a link for the responses to a client that is co-located with the given node. */
    public SimulatedLink newClientResponseLink(int nodeId) {
        return new SimulatedLink(() -> faults.outboundRulesTo(nodeId));
    }

    /** One direction of a simulated link, which applies the active faults to its messages. */
    public final class SimulatedLink {
        private final Supplier<LinkFaultRules> rules;
        private final DelayedMessageQueue<Runnable> delayed = new DelayedMessageQueue<>(faults);
        private long scheduledDueMs;

        private SimulatedLink(Supplier<LinkFaultRules> rules) {
            this.rules = rules;
        }

        /**
         * Sends a message over the link.
         *
         * @param delivery delivers the message; depending on the faults it runs immediately, later, more than once or
         *     never
         */
        public void send(int bytes, Runnable delivery) {
            LinkFaultRules currentRules = rules.get();
            if (currentRules == null) {
                delivery.run();
            } else {
                delayed.enqueue(currentRules, delivery, bytes, host.nowMs());
                deliverDueMessages();
            }
        }

        private void deliverDueMessages() {
            delayed.deliverDue(rules.get(), host.nowMs(), Runnable::run);
            linksWithDelayedMessages.remove(this);
            if (!delayed.isEmpty()) {
                linksWithDelayedMessages.add(this);
            }
            long dueMs = delayed.nextDueMs(rules.get());
            if (dueMs != Long.MAX_VALUE && dueMs != scheduledDueMs) {
                scheduledDueMs = dueMs;
                host.schedule(Math.max(1, dueMs - host.nowMs()), this::deliverDueMessages);
            }
        }
    }

    // --- clock faults ---

    /**
     * Gives the replicas the same clock as in a real node, which is subject to clock faults and does not count process
     * pauses.
     */
    public void enableReplicaClockFaults() {
        clock = clock != null ? clock : new RaftTimerClock(host.nowMs(), 0, faults::toSkewedTimeMs);
    }

    /** Returns how far the node's timers advance in the given real time. */
    public long toSkewedDurationMs(long realMs) {
        return faults.toSkewedTimeMs(realMs) - faults.toSkewedTimeMs(0);
    }

    /** Returns the current time as the replicas see it. See {@link RaftTimerClock#advanceAndGetMs}. */
    public long advanceReplicaClock(long sleptMs) {
        return clock == null ? host.nowMs() : clock.advanceAndGetMs(host.nowMs(), sleptMs);
    }

    /**
     * Returns and resets the elapsed time that the replicas' clock has not counted, such as process pauses. See
     * {@link RaftTimerClock#getAndResetSkippedMs}.
     */
    public long takeSkippedClockTimeMs() {
        return clock == null ? 0 : clock.getAndResetSkippedMs();
    }

    // --- disk faults ---

    /** Returns the extra time that slow-disk faults add to each sync. */
    public long syncDelayMs() {
        return faults.diskFaultInjector().syncDelayMs();
    }

    /** Returns the extra time that faults add to each read of the tables. */
    public long readDelayMs() {
        return faults.diskFaultInjector().readDelayMs();
    }

    public boolean shouldFailSyncs() {
        return faults.diskFaultInjector().hasFailingDiskFault();
    }
}
