package kvctl.node.placement;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import kvctl.node.control.ControlMessage.Links;
import kvctl.node.control.ControlMessage.Ping;
import kvctl.node.control.ControlMessageSender;

/**
 * Measures a node's links in rounds of pings, which take the same path as Raft's messages. An open connection proves
 * too little, and Raft sends nothing between two followers. Only the node's event loop thread uses this class.
 */
public final class LinkMonitor {
    /** The number of rounds that a verdict needs, and after which a reply is outdated. */
    private static final int MIN_ROUNDS = 3;

    /** The number of rounds for which a lost ping counts against its link. */
    private static final int MAX_ROUNDS = 10;

    private static final class Peer {
        /** Bit {@code i} is set if the ping of {@code i} rounds ago was answered in time. */
        long timelyReplies;

        long lastReplyRound = Long.MIN_VALUE;
    }

    private final ControlMessageSender sender;
    private final long maxRoundTripMs;
    private final Map<Integer, Peer> peers = new TreeMap<>();
    private long round;
    private long consecutiveRounds;
    private long lastRoundMs;

    public LinkMonitor(ControlMessageSender sender, long maxRoundTripMs) {
        this.sender = sender;
        this.maxRoundTripMs = maxRoundTripMs;
    }

    /** Returns the results of the rounds so far, and starts the next round if that is due. */
    public Links measure(List<Integer> peerIds, long intervalMs, long nowMs) {
        if (nowMs - lastRoundMs > MIN_ROUNDS * intervalMs) {
            consecutiveRounds = 0;
            peers.clear();
        }
        Links links = new Links(
                consecutiveRounds >= MIN_ROUNDS,
                findPeers(peer -> peer.lastReplyRound > round - MIN_ROUNDS),
                findPeers(this::isReliable));
        if (consecutiveRounds == 0 || nowMs - lastRoundMs >= intervalMs * 3 / 4) {
            round++;
            consecutiveRounds++;
            lastRoundMs = nowMs;
            peers.keySet().retainAll(peerIds);
            for (int id : peerIds) {
                peers.computeIfAbsent(id, unused -> new Peer()).timelyReplies <<= 1;
                sender.send(id, new Ping(round, nowMs, false));
            }
        }
        return links;
    }

    private List<Integer> findPeers(Predicate<Peer> filter) {
        return peers.keySet().stream().filter(id -> filter.test(peers.get(id))).toList();
    }

    /** Returns whether the peer has answered every recent ping, except the latest ones, which may be in flight. */
    private boolean isReliable(Peer peer) {
        int inFlight = Long.numberOfTrailingZeros(peer.timelyReplies);
        int answered = Long.numberOfTrailingZeros(~(peer.timelyReplies >>> inFlight));
        return inFlight < MIN_ROUNDS
                && answered >= MIN_ROUNDS
                && inFlight + answered >= Math.min(consecutiveRounds, MAX_ROUNDS);
    }

    public void onPing(int from, Ping ping, long nowMs) {
        Peer peer = peers.get(from);
        long age = round - ping.round();
        if (!ping.isReply()) {
            sender.send(from, new Ping(ping.round(), ping.sentMs(), true));
        } else if (peer != null && age >= 0) {
            peer.lastReplyRound = round;
            if (age < MAX_ROUNDS && nowMs - ping.sentMs() <= maxRoundTripMs) {
                peer.timelyReplies |= 1L << age;
            }
        }
    }
}
