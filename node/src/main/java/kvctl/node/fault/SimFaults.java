package kvctl.node.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import kvctl.node.core.ReplicaClock;
import kvctl.protocol.Request;
import kvctl.protocol.Response;

/**
 * Fault injection for one simulated process. As in a real node, commands inject faults through a
 * {@link FaultRequestHandler}, and the same rules and random sources apply them.
 */
public final class SimFaults {
    /** The simulated process, which provides a virtual clock, timers and network callbacks. */
    public interface Host extends Faults.Timer, Faults.Links {}

    private final Host host;
    private final Faults faults;
    private final FaultRequestHandler door;
    private final Map<Integer, Way> toNodes = new TreeMap<>();
    private final List<Way> holding = new ArrayList<>();

    /** The clock that the replicas use, or null if they use the process clock directly. */
    private ReplicaClock clock;

    private long sleptMs;

    /**
     * Creates the fault injection state of a simulated node.
     *
     * @param maxNodeId the highest node id in the cluster
     */
    public SimFaults(int nodeId, String name, int nodes, Host host) {
        this.host = host;
        this.faults = new Faults(nodeId, nodes, true);
        this.door = new FaultRequestHandler(name, faults);
        faults.start(host, new Faults.Links() {
            @Override
            public void obey() {
                List.copyOf(holding).forEach(Way::release);
                host.obey();
            }

            @Override
            public void probe(int to, long number) {
                host.probe(to, number);
            }
        });
    }

    public Faults inForce() {
        return faults;
    }

    public void answer(Request.OfFaults request, Consumer<Response> reply) {
        door.answer(request, reply);
    }

    // --- links ---

    /** Returns the link that carries messages to another node. */
    public Way toNode(int nodeId) {
        return toNodes.computeIfAbsent(nodeId, to -> new Way(() -> faults.messagesTo(to)));
    }

    /** Creates a link for the requests of a client that is co-located with the given node. */
    public Way fromClientAt(int nodeId) {
        return new Way(() -> faults.fromClientsAt(nodeId));
    }

    /** Creates a link for the responses to a client that is co-located with the given node. */
    public Way toClientAt(int nodeId) {
        return new Way(() -> faults.toClientsAt(nodeId));
    }

    /** One direction of a simulated link, which applies the active faults to its messages. */
    public final class Way {
        private final Supplier<LinkRules> rules;
        private final DelayedMessageQueue<Runnable> held = new DelayedMessageQueue<>(faults);
        private long wokenForMs;

        private Way(Supplier<LinkRules> rules) {
            this.rules = rules;
        }

        /**
         * Sends a message over the link.
         *
         * @param delivery delivers the message; depending on the faults it runs immediately, later, more than once or
         *     never
         */
        public void pass(int bytes, Runnable onward) {
            LinkRules now = rules.get();
            if (now == null) {
                onward.run();
            } else {
                held.take(now, onward, bytes, host.nowMs());
                release();
            }
        }

        private void release() {
            held.release(rules.get(), host.nowMs(), Runnable::run);
            holding.remove(this);
            if (!held.isEmpty()) {
                holding.add(this);
            }
            long dueMs = held.nextDueMs(rules.get());
            if (dueMs != Long.MAX_VALUE && dueMs != wokenForMs) {
                wokenForMs = dueMs;
                host.later(Math.max(1, dueMs - host.nowMs()), this::release);
            }
        }
    }

    // --- clock ---

    /**
     * Gives the replicas the same clock as in a real node, which is subject to clock faults and does not count process
     * pauses.
     */
    public void useReplicaClock() {
        clock = new ReplicaClock(host.nowMs(), 0, faults::clock);
    }

    /** Returns the current time as the replicas see it. */
    public long replicaMs() {
        if (clock == null) {
            return host.nowMs();
        }
        long nowMs = clock.read(host.nowMs(), sleptMs);
        sleptMs = 0;
        return nowMs;
    }

    /** Returns and resets the time that the replica clock has not counted. See {@link ReplicaClock#takeSkippedMs}. */
    public long takeSkippedMs() {
        return clock == null ? 0 : clock.takeSkippedMs();
    }

    /**
     * Records that the node's loop is about to sleep for the given time, so that the sleep is not mistaken for a
     * process pause.
     *
     * @return the process time at which the loop wakes up
     */
    public long sleep(long ms) {
        sleptMs = ms;
        return host.nowMs() + ms;
    }

    // --- disk ---

    /** Returns the extra time that slow-disk faults add to each sync. */
    public long syncMs() {
        return faults.brokenDisk().syncMs();
    }

    public boolean failsSyncs() {
        return faults.brokenDisk().isFailing();
    }
}
