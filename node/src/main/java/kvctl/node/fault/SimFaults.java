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
 * The faults of one simulated process. Commands make them as in a real node, at a {@link FaultRequestHandler}, and the same rules and dice
 * enforce them.
 */
public final class SimFaults {
    /** The process, whose clock and timers are virtual. */
    public interface Host extends Faults.Timer, Faults.Links {}

    private final Host host;
    private final Faults faults;
    private final FaultRequestHandler door;
    private final Map<Integer, Way> toNodes = new TreeMap<>();
    private final List<Way> holding = new ArrayList<>();

    /** Null: the replicas have the clock of the process. */
    private ReplicaClock clock;

    private long sleptMs;

    /** @param nodes the highest id */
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

    /** The way of messages to another node. */
    public Way toNode(int nodeId) {
        return toNodes.computeIfAbsent(nodeId, to -> new Way(() -> faults.messagesTo(to)));
    }

    /** A new way for the requests of a client that is beside that node. */
    public Way fromClientAt(int nodeId) {
        return new Way(() -> faults.fromClientsAt(nodeId));
    }

    /** A new way for the answers to such a client. */
    public Way toClientAt(int nodeId) {
        return new Way(() -> faults.toClientsAt(nodeId));
    }

    /** One direction of a link. */
    public final class Way {
        private final Supplier<LinkRules> rules;
        private final DelayedMessageQueue<Runnable> held = new DelayedMessageQueue<>(faults);
        private long wokenForMs;

        private Way(Supplier<LinkRules> rules) {
            this.rules = rules;
        }

        /** @param onward is run now, later, twice or never, as the rules say */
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

    // --- the clock ---

    /** The replicas get the clock that they have in a real node: faults bend it, and it leaves out a standstill. */
    public void useReplicaClock() {
        clock = new ReplicaClock(host.nowMs(), 0, faults::clock);
    }

    /** The time that the replicas are given. */
    public long replicaMs() {
        if (clock == null) {
            return host.nowMs();
        }
        long nowMs = clock.read(host.nowMs(), sleptMs);
        sleptMs = 0;
        return nowMs;
    }

    /** As {@link ReplicaClock#takeSkippedMs}. */
    public long takeSkippedMs() {
        return clock == null ? 0 : clock.takeSkippedMs();
    }

    /** The loop means to sleep so long. @return the time of the process at which it wakes */
    public long sleep(long ms) {
        sleptMs = ms;
        return host.nowMs() + ms;
    }

    // --- the disk ---

    /** How much longer a sync takes. */
    public long syncMs() {
        return faults.brokenDisk().syncMs();
    }

    public boolean failsSyncs() {
        return faults.brokenDisk().isFailing();
    }
}
