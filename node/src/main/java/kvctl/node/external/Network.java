package kvctl.node.external;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import kvctl.node.external.LoggedMessage.Fate;
import kvctl.node.fault.DelayedMessageQueue;
import kvctl.node.fault.LinkRules;
import kvctl.node.loop.RealClock;

/**
 * The outbound links from one external program to the others. Injected faults apply to these links just as they do to
 * the links of kvctl's own nodes. Confined to the program host's thread.
 */
final class Network {
    private final ProgramNode sender;
    private final MessageLog log;
    private final ScheduledExecutorService loop;
    private final Function<Flight, Fate> arrival;
    private final Map<Integer, Link> links = new HashMap<>();

    /** A message that has been sent to another program but not yet delivered or lost. */
    static final class Flight {
        final long number;
        final int fromId;
        final MaelstromMessage packet;
        private final long sentUs = MessageLog.nowUs();
        private boolean hasEnded;

        Flight(long number, int fromId, MaelstromMessage packet) {
            this.number = number;
            this.fromId = fromId;
            this.packet = packet;
        }
    }

    private final class Link {
        private final int toId;
        private final DelayedMessageQueue<Flight> held = new DelayedMessageQueue<>(sender.faults());
        private long wokenForMs;

        Link(int toId) {
            this.toId = toId;
        }

        void pump() {
            LinkRules rules = sender.faults().messagesTo(toId);
            if (rules != null && rules.cut()) {
                loseAll(Fate.CUT);
                return;
            }
            long nowMs = RealClock.nowMs();
            held.release(rules, nowMs, flight -> end(flight, arrival.apply(flight)));
            long dueMs = held.nextDueMs(rules);
            if (dueMs != Long.MAX_VALUE && dueMs != wokenForMs) {
                wokenForMs = dueMs;
                loop.schedule(this::pump, Math.max(1, dueMs - nowMs), TimeUnit.MILLISECONDS);
            }
        }

        void loseAll(Fate fate) {
            held.release(null, 0, flight -> end(flight, fate));
        }
    }

    /**
     * Creates the outbound links of a program.
     *
     * @param delivery delivers a message to its receiver and returns the outcome
     */
    Network(ProgramNode sender, MessageLog log, ScheduledExecutorService loop, Function<Flight, Fate> arrival) {
        this.sender = sender;
        this.log = log;
        this.loop = loop;
        this.arrival = arrival;
    }

    void send(int toId, MaelstromMessage packet) {
        Flight flight = new Flight(log.nextNumber(), sender.id(), packet);
        LinkRules rules = sender.faults().messagesTo(toId);
        if (rules == null) {
            end(flight, arrival.apply(flight));
            return;
        }
        Link link = links.computeIfAbsent(toId, Link::new);
        int before = link.held.size();
        link.held.take(rules, flight, packet.body().length(), RealClock.nowMs());
        if (link.held.size() == before) {
            end(flight, rules.cut() ? Fate.CUT : Fate.DROPPED);
        }
        link.pump();
        if (!flight.hasEnded) {
            log.add(flight.number, flight.sentUs, sender.name(), packet, Fate.HELD);
        }
    }

    private void end(Flight flight, Fate fate) {
        flight.hasEnded = true;
        log.add(flight.number, flight.sentUs, sender.name(), flight.packet, fate);
    }

    void obey() {
        links.values().forEach(Link::pump);
    }

    /** Drops all messages that faults are still delaying, because they do not outlive the sending node. */
    void close() {
        links.values().forEach(link -> link.loseAll(Fate.DROPPED));
    }
}
