package kvctl.cli;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import kvctl.protocol.Configuration;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.protocol.ShardMap;
import kvctl.protocol.ShardStatus;

/**
 * Simulates a sharded cluster on a {@link FakeNode}: a controller and two replica groups with two shards each. Tests
 * set the migrations in progress and the controller's responses.
 */
public final class FakeShards {
    public static final Response SILENCE = new Response.Ok();

    private final int port;

    public int[] owners = {1, 1, 2, 2};
    public int[] movingTo = new int[4];
    public ShardMap.Steering steering = ShardMap.Steering.FREE;
    public long number = 3;

    /** Produces the controller's response to a reconfiguration request, including one that only asks for the plan. */
    public Function<Request.Reconfigure, Response> controller;

    /**
     * The numbers of remaining migrations that the controller reports in successive responses. The last value repeats.
     */
    public final List<Integer> movesLeft = new ArrayList<>(List.of(0));

    public final List<Request> seen = new ArrayList<>();
    final List<ShardStatus> moving = new ArrayList<>();
    public int groupWithoutLeader = -1;

    /** The number of leadership transfers that have no effect before {@code groupWithoutLeader} gets a leader. */
    public int handoversInVain;

    public int secondPort = 1;
    public String secondName = "n2";
    private int extraRevision;

    FakeShards(int port) {
        this.port = port;
        controller = request -> reconfigured(new int[] {1, 3, 2, 2}, "Shard 1 moves because g3 has none.");
    }

    public synchronized Response reconfigured(int[] after, String why) {
        List<Configuration.Group> groups = List.of(group(1), group(2), group(3));
        return new Response.Reconfigured(
                new Configuration(number, owners.clone(), groups.subList(0, 2)),
                new Configuration(number + 1, after, groups),
                why);
    }

    private static Configuration.Group group(int groupId) {
        return new Configuration.Group(groupId, "g" + groupId, List.of(1, 2), 1);
    }

    /** Simulates a migration of shard 1 from group g1 to group g2 that is still in progress. */
    public synchronized void moveShardOne(String ownerState, long copied, long total, String waitsFor) {
        movingTo[1] = 2;
        extraRevision++;
        moving.clear();
        moving.add(new ShardStatus(1, 1, ownerState, 3, 2, 10, 2048, 7, 8, 0, 0, ""));
        moving.add(new ShardStatus(1, 2, "receiving", 3, 1, 4, 1024, 0, 0, copied, total, waitsFor));
    }

    /** Completes all migrations that are in progress. */
    public synchronized void arrive() {
        for (int shard = 0; shard < owners.length; shard++) {
            owners[shard] = movingTo[shard] == 0 ? owners[shard] : movingTo[shard];
        }
        movingTo = new int[4];
        moving.clear();
        extraRevision++;
    }

    synchronized Response answer(Request request) {
        seen.add(request);
        if (request instanceof Request.Reconfigure change) {
            return controller.apply(change);
        }
        if (request instanceof Request.GetConfiguration asked) {
            if (asked.number() > number + 1) {
                String message = "There is no configuration " + asked.number() + "; the newest is " + number + ".";
                return new Response.Refused(Response.Code.BAD_REQUEST, message, 0);
            }
            int left = movesLeft.size() > 1 ? movesLeft.remove(0) : movesLeft.get(0);
            return new Response.ConfigurationReply(
                    new Configuration(
                            asked.number() == 0 ? number : asked.number(), owners.clone(), List.of(group(1), group(2))),
                    left);
        }
        if (request instanceof Request.TransferLeadership) {
            groupWithoutLeader = handoversInVain-- > 0 ? groupWithoutLeader : -1;
            return new Response.Ok();
        }
        if (request instanceof Request.SteerMoves) {
            return new Response.Ok();
        }
        if (request instanceof Request.GetShards) {
            List<ShardStatus> all = new ArrayList<>(moving);
            for (int shard = 0; shard < owners.length; shard++) {
                int id = shard;
                if (owners[shard] != 0 && moving.stream().noneMatch(each -> each.shardId() == id)) {
                    all.add(new ShardStatus(shard, owners[shard], "serving", 1, 0, 10 + shard, 2048, 5, 6, 0, 0, ""));
                }
            }
            return new Response.ShardsReply(all);
        }
        return null;
    }

    /**
     * Returns the current shard map. By default, its second node is unreachable because nothing listens on that node's
     * port.
     */
    synchronized ShardMap map() {
        return new ShardMap(
                1 + number + extraRevision,
                number,
                "fake",
                owners.clone(),
                movingTo.clone(),
                List.of(
                        new ShardMap.Group(1, "g1", List.of(1), 1),
                        new ShardMap.Group(2, "g2", List.of(1), 1),
                        new ShardMap.Group(0, "controller", List.of(1), 1)),
                List.of(
                        new ShardMap.Node(1, "solo", "127.0.0.1", port),
                        new ShardMap.Node(2, secondName, "127.0.0.1", secondPort)),
                steering);
    }

    NodeStatus status() {
        List<NodeStatus.Replica> replicas = new ArrayList<>();
        for (int groupId = 0; groupId < 3; groupId++) {
            boolean leads = groupId != groupWithoutLeader;
            replicas.add(new NodeStatus.Replica(
                    groupId,
                    groupId == 0 ? "controller" : "g" + groupId,
                    leads ? "leader" : "candidate",
                    3,
                    leads ? 1 : 0,
                    10,
                    10,
                    10,
                    1,
                    500,
                    20,
                    List.of()));
        }
        return new NodeStatus(1, "solo", 4711, 60_000, 1, 4096, 1 << 20, FakeNode.STORE, replicas, List.of());
    }
}
