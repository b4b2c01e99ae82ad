package kvctl.node.core;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Supplier;
import kvctl.node.control.DiskWatermarks;
import kvctl.node.topology.Topology;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.raft.MultiRaft;
import kvctl.raft.RaftStatus;

/**
 * The leaders of groups, as far as this node knows, and the replicas that could lead. One thread uses it: the node's loop;
 * only {@link #map} and {@link #hasLed} may be called by others.
 */
final class Leaders {
    /** Entries that a follower may lack to be handed leadership: nothing is proposed until it has them. */
    private static final long LITTLE_LAG = 10_000;

    private final Topology.Node self;
    private final MultiRaft turn;
    private final DiskWatermarks room;
    private final Supplier<ShardMap> newest;
    private volatile Set<Integer> led = Set.of();
    private volatile ShardMap map;

    /** @param newest map that this node knows, without leaders */
    Leaders(Topology.Node self, MultiRaft turn, DiskWatermarks room, Supplier<ShardMap> newest) {
        this.self = self;
        this.turn = turn;
        this.room = room;
        this.newest = newest;
        this.map = newest.get();
    }

    /** The shard map with the leaders this node knew last. */
    ShardMap map() {
        return map;
    }

    /** This node leads the group, or has led it since it started. */
    boolean hasLed(int groupId) {
        return led.contains(groupId);
    }

    /** Takes the newest map and the leaders that are known now into what clients get. */
    void refreshMap() {
        Map<Integer, Integer> leaders = new TreeMap<>();
        turn.groups().forEach(groupId -> leaders.put(groupId, turn.leaderId(groupId)));
        List<Integer> leading = turn.groups().stream().filter(this::leads).toList();
        if (!led.containsAll(leading)) {
            Set<Integer> all = new TreeSet<>(led);
            all.addAll(leading);
            led = Set.copyOf(all);
        }
        map = newest.get().withLeaders(leaders);
    }

    String name(int groupId) {
        ShardMap.Group group = newest.get().group(groupId);
        return group == null ? "group " + groupId : group.name();
    }

    String nodeName(int nodeId) {
        return nodeId == 0 ? "unknown" : map.nodeName(nodeId);
    }

    /** This node leads the group. */
    boolean leads(int groupId) {
        return turn.leaderId(groupId) == self.id();
    }

    /** Id of the other node that leads the group; 0 if none is known. */
    int leadsElsewhere(int groupId) {
        int leaderId = turn.leaderId(groupId);
        return leaderId == self.id() ? 0 : leaderId;
    }

    /** The answer to a client that has to ask another node. */
    Response.Refused notLeader(int groupId) {
        int hint = leadsElsewhere(groupId);
        String who = hint == 0 ? "no leader is known." : nodeName(hint) + " does.";
        String message = "%s does not lead %s; %s".formatted(self.name(), name(groupId), who);
        return new Response.Refused(Response.Code.NOT_LEADER, message, hint);
    }

    /**
     * The follower to hand leadership to, which answers and lacks little; null if there is none, or this replica does not
     * lead.
     *
     * @param needed how much room it must have
     * @param preferred id of the one that is taken if it can be; 0: none
     */
    RaftStatus.Peer closest(RaftStatus status, DiskWatermarks.Level needed, int preferred, long replicaMs) {
        RaftStatus.Peer best = null;
        for (RaftStatus.Peer peer : status.peers()) {
            boolean able = isAlive(peer, replicaMs)
                    && status.lastLogIndex() - peer.matchIndex() <= LITTLE_LAG
                    && room.of(peer.nodeId()).compareTo(needed) <= 0;
            if (able && peer.nodeId() == preferred) {
                return peer;
            }
            best = able && (best == null || peer.matchIndex() > best.matchIndex()) ? peer : best;
        }
        return best;
    }

    /** The follower has answered lately. */
    boolean isAlive(RaftStatus.Peer peer, long replicaMs) {
        return peer.nodeId() != self.id()
                && replicaMs - peer.lastContactMs() < self.settings().electionMaxMs();
    }
}
