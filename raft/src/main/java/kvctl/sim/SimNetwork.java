package kvctl.sim;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * A simulated network of directed links between nodes 1..n. A cut link drops both newly sent messages and those that
 * arrive while it is cut. Faults are decided per message using the network's own random generator.
 *
 * @param <P> the type of packet that the links carry
 */
public final class SimNetwork<P extends SimNetwork.Packet> {
    /** The number of recent messages that each link retains for replay faults. */
    private static final int REMEMBERED = 16;

    /** A message that the simulated network can carry, measure and trace. */
    public interface Packet {
        long sizeBytes();

        /** Returns a digest of the packet's content, which is mixed into the trace hash. */
        long digest();

        /** Returns a human-readable description of the packet for the trace. */
        String text();

        /**
         * Simulates a bit flip in the packet's frame during transit, and throws if the receiver would not detect it
         * (HAZARDS A6).
         */
        default void flipped(RandomGenerator dice) {}
    }

    /** Observes every sent packet before any fault is applied. It may throw an exception to stop the run. */
    public interface Watcher<P> {
        void sent(int from, int to, P packet);
    }

    /** Receives the packets that the network delivers. */
    public interface Receiver<P> {
        void receive(int from, int to, P packet);
    }

    private static final class Link<P> {
        final ArrayDeque<P> remembered = new ArrayDeque<>();
        LinkFaults faults = LinkFaults.NONE;
        boolean cut;
        int losing;
        long lastArrivalUs;
        /** The number of times the connection has been closed. Messages in flight when it closes are dropped. */
        int closed;
    }

    private final Simulation simulation;
    private final RandomGenerator random;
    private final Receiver<P> receiver;
    private final Watcher<P> watcher;
    private final int nodes;
    private final List<List<Link<P>>> links = new ArrayList<>();
    private long messages;
    private long bytes;
    private double flipShare;
    private long flips;

    public SimNetwork(Simulation simulation, int nodes, Watcher<P> watcher, Receiver<P> receiver) {
        this.simulation = simulation;
        this.random = simulation.random("network");
        this.nodes = nodes;
        this.watcher = watcher;
        this.receiver = receiver;
        for (int from = 1; from <= nodes; from++) {
            List<Link<P>> row = new ArrayList<>();
            for (int to = 1; to <= nodes; to++) {
                row.add(new Link<>());
            }
            links.add(row);
        }
    }

    private Link<P> link(int from, int to) {
        return links.get(from - 1).get(to - 1);
    }

    /**
     * Returns the number of messages sent so far, including dropped ones but excluding duplicates created by the
     * network.
     */
    public long messages() {
        return messages;
    }

    /** Returns the total size of the messages sent so far, including dropped ones. */
    public long bytes() {
        return bytes;
    }

    public void faults(LinkFaults faults) {
        for (int from = 1; from <= nodes; from++) {
            for (int to = 1; to <= nodes; to++) {
                link(from, to).faults = faults;
            }
        }
    }

    public void faults(int from, int to, LinkFaults faults) {
        link(from, to).faults = faults;
    }

    /** Sets the fraction of messages that arrive with a flipped bit. Each corrupt message closes its connection. */
    public void flip(double share) {
        flipShare = share;
    }

    /** Returns the number of messages that have arrived with a flipped bit. */
    public long flips() {
        return flips;
    }

    /** Cuts the link from one node to another, leaving the opposite direction unchanged. */
    public void cut(int from, int to) {
        link(from, to).cut = true;
    }

    public void heal(int from, int to) {
        link(from, to).cut = false;
    }

    /** Drops the next message sent on the given link. */
    public void loseNext(int from, int to) {
        link(from, to).losing++;
    }

    public boolean isCut(int from, int to) {
        return link(from, to).cut;
    }

    public void healAll() {
        for (int from = 1; from <= nodes; from++) {
            for (int to = 1; to <= nodes; to++) {
                link(from, to).cut = false;
            }
        }
    }

    /**
     * Partitions the network so that nodes can reach only nodes in the same set. A node in two sets acts as a bridge,
     * and a node in no set is isolated.
     */
    public void partition(List<List<Integer>> parts) {
        for (int from = 1; from <= nodes; from++) {
            for (int to = 1; to <= nodes; to++) {
                link(from, to).cut = true;
            }
        }
        for (List<Integer> part : parts) {
            for (int from : part) {
                for (int to : part) {
                    link(from, to).cut = false;
                }
            }
        }
    }

    /** Cuts the links between a node and all other nodes, in both directions. */
    public void isolate(int nodeId) {
        for (int other = 1; other <= nodes; other++) {
            if (other != nodeId) {
                cut(nodeId, other);
                cut(other, nodeId);
            }
        }
    }

    /** Heals the links between a node and the given other nodes, in both directions. */
    public void rejoin(int nodeId, List<Integer> others) {
        for (int other : others) {
            heal(nodeId, other);
            heal(other, nodeId);
        }
    }

    /** Sends a packet, subject to the delay and faults configured for the link. */
    public void send(int from, int to, P packet) {
        messages++;
        bytes += packet.sizeBytes();
        watcher.sent(from, to, packet);
        Link<P> link = link(from, to);
        LinkFaults faults = link.faults;
        boolean lost = link.cut || link.losing > 0 || hit(faults.loss());
        link.losing -= link.losing > 0 ? 1 : 0;
        if (lost) {
            simulation
                    .trace()
                    .note(
                            simulation.nowUs(),
                            from,
                            packet.digest(),
                            () -> "S" + from + " > S" + to + " lost: " + packet.text());
            return;
        }
        simulation
                .trace()
                .note(simulation.nowUs(), from, packet.digest(), () -> "S" + from + " > S" + to + " " + packet.text());
        schedule(from, to, packet);
        if (hit(faults.duplicate())) {
            schedule(from, to, packet);
        }
        if (faults.replay() > 0) {
            replay(from, to, packet);
        }
    }

    private void replay(int from, int to, P packet) {
        Link<P> link = link(from, to);
        link.remembered.add(packet);
        if (link.remembered.size() > REMEMBERED) {
            link.remembered.remove();
        }
        if (hit(link.faults.replay())) {
            schedule(from, to, new ArrayList<>(link.remembered).get(random.nextInt(link.remembered.size())));
        }
    }

    private boolean hit(double probability) {
        return probability > 0 && random.nextDouble() < probability;
    }

    private void schedule(int from, int to, P packet) {
        Link<P> link = link(from, to);
        LinkFaults faults = link.faults;
        long delayUs = faults.delayMinUs() + Simulation.exponential(random, faults.delayMeanUs());
        if (hit(faults.longReorder())) {
            delayUs += 200_000 + random.nextLong(1 + random.nextLong(2_000_000));
        } else if (!hit(faults.reorder())) {
            long arrivalUs = Math.max(simulation.nowUs() + delayUs, link.lastArrivalUs);
            link.lastArrivalUs = arrivalUs;
            delayUs = arrivalUs - simulation.nowUs();
        }
        int connection = link.closed;
        simulation.after(delayUs, () -> arrive(from, to, packet, connection));
    }

    private void arrive(int from, int to, P packet, int connection) {
        Link<P> link = link(from, to);
        if (link.cut || link.closed != connection) {
            return;
        }
        if (hit(flipShare)) {
            flips++;
            packet.flipped(random);
            link.closed++;
        } else {
            receiver.receive(from, to, packet);
        }
    }
}
