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
    private static final int REPLAY_BUFFER_SIZE = 16;

    /** A message that the simulated network can carry, measure and trace. */
    public interface Packet {
        long sizeBytes();

        /** Returns a digest of the packet's content, which is mixed into the trace hash. */
        long digest();

        /** Returns a human-readable description of the packet for the trace. */
        String describe();

        /**
         * Simulates a bit flip in the packet's frame during transit, and throws if the receiver would not detect it
         * (HAZARDS A6).
         */
        default void checkBitFlipIsDetected(RandomGenerator rng) {}
    }

    /** Observes every sent packet before any fault is applied. It may throw an exception to stop the run. */
    public interface SendListener<P> {
        void onPacketSent(int from, int to, P packet);
    }

    /** Receives the packets that the network delivers. */
    public interface PacketReceiver<P> {
        void receive(int from, int to, P packet);
    }

    private static final class Link<P> {
        final ArrayDeque<P> recentPackets = new ArrayDeque<>();
        LinkFaults faults = LinkFaults.NONE;
        boolean cut;
        boolean isConnectionDead;
        int pendingDrops;
        long propagationDelayUs;
        long lastArrivalUs;
        /**
         * The number of times the link's simulated connection has been closed. Messages in flight when it closes are
         * dropped.
         */
        int connectionEpoch;
    }

    private final Simulation simulation;
    private final RandomGenerator random;
    private final PacketReceiver<P> receiver;
    private final SendListener<P> listener;
    private final int nodes;
    private final List<List<Link<P>>> links = new ArrayList<>();
    private final List<SimUplink> uplinks = new ArrayList<>();
    private long sentMessages;
    private long sentBytes;

    private double bitFlipRate;
    private long bitFlipCount;

    public SimNetwork(Simulation simulation, int nodes, SendListener<P> listener, PacketReceiver<P> receiver) {
        this.simulation = simulation;
        this.random = simulation.newRandom("network");
        this.nodes = nodes;
        this.listener = listener;
        this.receiver = receiver;
        for (int from = 1; from <= nodes; from++) {
            List<Link<P>> row = new ArrayList<>();
            for (int to = 1; to <= nodes; to++) {
                row.add(new Link<>());
            }
            links.add(row);
            uplinks.add(new SimUplink());
        }
    }

    private Link<P> link(int from, int to) {
        return links.get(from - 1).get(to - 1);
    }

    /**
     * Returns the number of messages sent so far, including dropped ones but excluding duplicates created by the
     * network.
     */
    public long sentMessageCount() {
        return sentMessages;
    }

    /** Returns the total size of the messages sent so far, including dropped ones. */
    public long sentBytes() {
        return sentBytes;
    }

    public void setFaults(LinkFaults faults) {
        for (int from = 1; from <= nodes; from++) {
            for (int to = 1; to <= nodes; to++) {
                link(from, to).faults = faults;
            }
        }
    }

    public void setFaults(int from, int to, LinkFaults faults) {
        link(from, to).faults = faults;
    }

    /** Sets a delay that all links have in addition to that of their {@link LinkFaults}. */
    public void setPropagationDelayUs(long delayUs) {
        links.forEach(row -> row.forEach(link -> link.propagationDelayUs = delayUs));
    }

    /** Sets the delay that distance adds to one link. */
    public void setPropagationDelayUs(int from, int to, long delayUs) {
        link(from, to).propagationDelayUs = delayUs;
    }

    public SimUplink uplink(int nodeId) {
        return uplinks.get(nodeId - 1);
    }

    /**
     * Makes the connection from one node to another drop all messages, including those in flight, until its sender
     * replaces it. Unlike a cut, it is not repaired by healing the link. The opposite direction has its own connection.
     *
     * @return false if the connection was already dead
     */
    public boolean killConnection(int from, int to) {
        Link<P> link = link(from, to);
        boolean wasAlive = !link.isConnectionDead;
        link.isConnectionDead = true;
        link.connectionEpoch++;
        return wasAlive;
    }

    /** Replaces the connection from one node to another if it is dead. */
    public void replaceDeadConnection(int from, int to) {
        link(from, to).isConnectionDead = false;
    }

    /** Replaces all dead connections on which a node sends. */
    public void replaceDeadConnectionsFrom(int from) {
        for (int to = 1; to <= nodes; to++) {
            replaceDeadConnection(from, to);
        }
    }

    /** Sets the fraction of messages that arrive with a flipped bit. Each corrupt message closes its connection. */
    public void setBitFlipRate(double rate) {
        bitFlipRate = rate;
    }

    /** Returns the number of messages that have arrived with a flipped bit. */
    public long bitFlipCount() {
        return bitFlipCount;
    }

    /** Cuts the link from one node to another, leaving the opposite direction unchanged. */
    public void cutLink(int from, int to) {
        link(from, to).cut = true;
    }

    public void healLink(int from, int to) {
        link(from, to).cut = false;
    }

    /** Drops the next message sent on the given link. */
    public void dropNextMessage(int from, int to) {
        link(from, to).pendingDrops++;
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
    public void partition(List<List<Integer>> sets) {
        for (int from = 1; from <= nodes; from++) {
            for (int to = 1; to <= nodes; to++) {
                link(from, to).cut = true;
            }
        }
        for (List<Integer> set : sets) {
            for (int from : set) {
                for (int to : set) {
                    link(from, to).cut = false;
                }
            }
        }
    }

    /** Cuts the links between a node and all other nodes, in both directions. */
    public void isolate(int nodeId) {
        for (int other = 1; other <= nodes; other++) {
            if (other != nodeId) {
                cutLink(nodeId, other);
                cutLink(other, nodeId);
            }
        }
    }

    /** Sends a packet, subject to the delay and faults configured for the link. */
    public void send(int from, int to, P packet) {
        sentMessages++;
        sentBytes += packet.sizeBytes();
        listener.onPacketSent(from, to, packet);
        Link<P> link = link(from, to);
        LinkFaults faults = link.faults;
        boolean lost =
                link.cut || link.isConnectionDead || link.pendingDrops > 0 || occursWithProbability(faults.loss());
        link.pendingDrops -= link.pendingDrops > 0 ? 1 : 0;
        if (lost) {
            simulation
                    .trace()
                    .addEvent(
                            simulation.nowUs(),
                            from,
                            packet.digest(),
                            () -> "S" + from + " > S" + to + " lost: " + packet.describe());
            return;
        }
        simulation
                .trace()
                .addEvent(
                        simulation.nowUs(),
                        from,
                        packet.digest(),
                        () -> "S" + from + " > S" + to + " " + packet.describe());
        scheduleDelivery(from, to, packet);
        if (occursWithProbability(faults.duplicate())) {
            scheduleDelivery(from, to, packet);
        }
        if (faults.replay() > 0) {
            maybeReplayOldPacket(from, to, packet);
        }
    }

    private void maybeReplayOldPacket(int from, int to, P packet) {
        Link<P> link = link(from, to);
        link.recentPackets.add(packet);
        if (link.recentPackets.size() > REPLAY_BUFFER_SIZE) {
            link.recentPackets.remove();
        }
        if (occursWithProbability(link.faults.replay())) {
            scheduleDelivery(
                    from, to, new ArrayList<>(link.recentPackets).get(random.nextInt(link.recentPackets.size())));
        }
    }

    private boolean occursWithProbability(double probability) {
        return probability > 0 && random.nextDouble() < probability;
    }

    private void scheduleDelivery(int from, int to, P packet) {
        Link<P> link = link(from, to);
        LinkFaults faults = link.faults;
        long delayUs = uplink(from).enqueue(packet.sizeBytes(), simulation.nowUs())
                + link.propagationDelayUs
                + faults.delayMinUs()
                + Simulation.sampleExponential(random, faults.delayMeanUs());
        if (occursWithProbability(faults.longReorder())) {
            delayUs += 200_000 + random.nextLong(1 + random.nextLong(2_000_000));
        } else if (!occursWithProbability(faults.reorder())) {
            long arrivalUs = Math.max(simulation.nowUs() + delayUs, link.lastArrivalUs);
            link.lastArrivalUs = arrivalUs;
            delayUs = arrivalUs - simulation.nowUs();
        }
        int epoch = link.connectionEpoch;
        simulation.schedule(delayUs, () -> deliver(from, to, packet, epoch));
    }

    private void deliver(int from, int to, P packet, int epoch) {
        Link<P> link = link(from, to);
        if (link.cut || link.connectionEpoch != epoch) {
            return;
        }
        if (occursWithProbability(bitFlipRate)) {
            bitFlipCount++;
            packet.checkBitFlipIsDetected(random);
            link.connectionEpoch++;
        } else {
            receiver.receive(from, to, packet);
        }
    }
}
