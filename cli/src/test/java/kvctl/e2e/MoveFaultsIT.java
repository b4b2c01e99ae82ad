package kvctl.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static kvctl.Rounds.FULL;
import static kvctl.e2e.ShardCluster.until;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardStatus;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Kills ({@code kill -9}) the leader of the source group, the target group or the controller at each of the five steps
 * of a shard migration (HAZARDS G12). The full run uses real processes, three for the controller and three for each of
 * two groups, and migrates shards back and forth, one of which holds 1 MiB. An ordinary build puts all groups on the
 * same three nodes and covers only the steps that the throttle can hold.
 *
 * <p>Writers continuously append 1, 2, 3, ... to keys in the migrating shard and in other shards. In every case the
 * migration must complete without the killed node, every append must be stored once and in order, and no client may see
 * an error. Once the killed node is back, no node of the source group may have any data of the shard.
 *
 * <p>The test reaches each step as follows. The throttle holds the migration while rows are copied. It never holds a
 * frozen shard, because no group serves that shard, so the victim is killed as soon as that state is observed. The
 * later steps would also finish within milliseconds, so the test pauses the only nodes that can complete them: first
 * all controller nodes, so that they do not learn that the shard is installed, and then all source nodes, so that they
 * do not drop it. These nodes are resumed after the victim has been killed.
 */
@Timeout(value = 20, unit = TimeUnit.MINUTES)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class MoveFaultsIT {
    private static final int SHARDS = 8;
    private static final int LARGE = 0;
    private static final int SMALL = 1;
    private static final int NODES = FULL ? 9 : 3;
    private static final int[] CONTROLLERS = {1, 2, 3};
    private static final List<String> GROUPS = List.of("g1", "g2");
    private static final int VALUES = 64;
    private static final int VALUE_BYTES = 16 << 10;
    private static final long LARGE_BYTES_PER_S = 384 << 10;
    private static final long SMALL_BYTES_PER_S = 256;
    private static final long PAUSE_MS = 20;

    /** Returned instead of a node id if the migration finished before the step was observed. */
    private static final int MISSED = 0;

    private final List<Appender> moving = new ArrayList<>();
    private final List<Appender> others = new ArrayList<>();
    private ShardCluster cluster;
    private int cases;

    /** The group whose leader is killed. */
    enum Victim {
        SOURCE,
        TARGET,
        CONTROLLER
    }

    /** The step of the migration at which the leader is killed. */
    enum Step {
        /** The source group has recorded that it is copying, and at most the first chunks have arrived. */
        COPYING_BEGUN,
        /** A third of the rows have arrived at the target group, and the throttle holds back the rest. */
        IN_THE_ROWS,
        /** The source group no longer serves the shard, and the target group does not serve it yet. */
        FROZEN,
        /** The target group serves the shard, but the controller is paused and does not know that yet. */
        INSTALLED,
        /** The shard map shows the migration as complete, but the source group is paused and still has its rows. */
        BEFORE_THE_DROP
    }

    /**
     * Returns every combination of step and victim in a full run. Other builds kill each victim once, while rows are
     * being copied. {@code MigrationLeaderFailureTest} covers all combinations in the simulator.
     */
    static List<Arguments> cases() {
        List<Arguments> all = new ArrayList<>();
        for (int round = 0; round < (FULL ? 5 : 1); round++) {
            for (Step step : Step.values()) {
                for (Victim victim : Victim.values()) {
                    if (FULL || step == (victim == Victim.SOURCE ? Step.COPYING_BEGUN : Step.IN_THE_ROWS)) {
                        all.add(Arguments.of(step, victim));
                    }
                }
            }
        }
        return all;
    }

    @BeforeAll
    void up(@TempDir Path temp) throws Exception {
        cluster = new ShardCluster(temp.resolve("home"), NODES, """
                shards: 8
                controller: [n1, n2, n3]
                groups:
                  g1: %s
                  g2: %s
                node: {heap: 64m}
                """.formatted(
                        FULL ? "[n4, n5, n6]" : "[n1, n2, n3]", FULL ? "[n7, n8, n9]" : "[n1, n2, n3]"));
        byte[] value = new byte[VALUE_BYTES];
        new Random(1).nextBytes(value);
        List<CompletableFuture<?>> puts = new ArrayList<>();
        for (int i = 0; i < VALUES; i++) {
            puts.add(cluster.client()
                    .putAsync(ShardCluster.key(LARGE, SHARDS, "value-" + i).getBytes(UTF_8), value));
        }
        puts.forEach(cluster.client()::await);
    }

    @AfterAll
    void down() throws Exception {
        cluster.close();
    }

    /** Identifies one shard migration: the shard, its source and target groups, and the configuration number. */
    private record Move(int shardId, Configuration.Group source, Configuration.Group target, long number) {}

    @ParameterizedTest(name = "{0}: kill -9 of the leader of the {1}")
    @MethodSource("cases")
    void aLeaderDies(Step step, Victim victim) throws Exception {
        cases++;
        cluster.awaitAllJoined();
        int shardId = step == Step.FROZEN ? SMALL : LARGE;
        startWriters(shardId);
        cluster.steer(false, step == Step.FROZEN ? SMALL_BYTES_PER_S : LARGE_BYTES_PER_S);
        Move move = begin(shardId);
        List<Integer> stopped = new ArrayList<>();
        int dead = reach(step, victim, move, stopped);
        while (dead == MISSED) {
            cluster.awaitMigrated();
            awaitDropped(move);
            move = begin(shardId);
            dead = reach(step, victim, move, stopped);
        }
        long killedNanos = System.nanoTime();
        cluster.kill(dead);
        for (int node : stopped) {
            cluster.resume(node);
        }
        cluster.steer(false, 0);
        cluster.awaitMigrated();
        long movedMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - killedNanos);
        awaitWrites();
        cluster.start(dead);
        cluster.awaitAllJoined();
        awaitDropped(move);
        awaitWrites();
        int target = move.target().groupId();
        until(() -> cluster.map().shardGroups()[shardId] == target);
        long movingGapMs = longestGapMs(moving);
        long othersGapMs = longestGapMs(others);
        moving.forEach(Appender::stopAndVerify);
        others.forEach(Appender::stopAndVerify);
        System.out.printf(
                "%s, leader of the %s (n%d) killed: moved %d ms later; longest gap %d ms in the shard, %d ms in others;"
                        + " %d and %d appends%n",
                step, victim, dead, movedMs, movingGapMs, othersGapMs, appends(moving), appends(others));
        for (Appender appender : moving) {
            cluster.client().delete(appender.key().getBytes(UTF_8));
        }
        for (Appender appender : others) {
            cluster.client().delete(appender.key().getBytes(UTF_8));
        }
    }

    private void startWriters(int shardId) {
        moving.clear();
        others.clear();
        for (int i = 0; i < 3; i++) {
            String name = "case-" + cases + "-writer-" + i;
            moving.add(Appender.start(cluster.client(), ShardCluster.key(shardId, SHARDS, name), PAUSE_MS));
            others.add(Appender.start(cluster.client(), ShardCluster.key(2 + i * 2, SHARDS, name), PAUSE_MS));
        }
        awaitWrites();
    }

    /** Waits until every writer has had three more appends acknowledged or has failed. */
    private void awaitWrites() {
        List<Appender> all = new ArrayList<>(moving);
        all.addAll(others);
        List<Integer> before = all.stream().map(Appender::acknowledged).toList();
        until(() -> {
            for (int i = 0; i < all.size(); i++) {
                if (!all.get(i).failed() && all.get(i).acknowledged() < before.get(i) + 3) {
                    return false;
                }
            }
            return true;
        });
    }

    private static int appends(List<Appender> appenders) {
        return appenders.stream().mapToInt(Appender::acknowledged).sum();
    }

    private static long longestGapMs(List<Appender> appenders) {
        return appenders.stream().mapToLong(Appender::longestGapMs).max().orElseThrow();
    }

    private Move begin(int shardId) {
        Configuration before = cluster.newest();
        Configuration.Group source = before.group(before.shardGroups()[shardId]);
        String to = GROUPS.get(0).equals(source.name()) ? GROUPS.get(1) : GROUPS.get(0);
        Configuration after = cluster.move(shardId, to);
        return new Move(shardId, source, after.group(to), after.number());
    }

    /**
     * Advances the migration to the given step.
     *
     * @param stopped receives the paused nodes, which must be resumed after the victim is killed
     * @return the id of the node to kill, or {@link #MISSED}
     */
    private int reach(Step step, Victim victim, Move move, List<Integer> stopped) throws Exception {
        int before = leader(victim, move);
        boolean isSeen = switch (step) {
            case COPYING_BEGUN, INSTALLED, BEFORE_THE_DROP -> sees(move.source(), move, "copying", shard -> true);
            case IN_THE_ROWS ->
                sees(move.target(), move, "receiving", shard -> shard.copiedBytes() > shard.totalBytes() / 3);
            // Nothing can hold a shard in the frozen state, so the leader is killed when that state is first observed
            // or just after, if it is observed at all. The simulator hits this step exactly (KilledLeaderTest).
            case FROZEN ->
                sees(move.source(), move, "frozen", shard -> true)
                        && !is(move.target(), move, "serving", shard -> true);
        };
        if (!isSeen) {
            return MISSED;
        }
        if (step == Step.INSTALLED || step == Step.BEFORE_THE_DROP) {
            stop(CONTROLLERS, stopped);
            until(() -> is(move.target(), move, "serving", shard -> true));
        }
        if (step == Step.BEFORE_THE_DROP) {
            int[] source = move.source().nodeIds().stream().mapToInt(id -> id).toArray();
            List<Integer> controllers = List.copyOf(stopped);
            stopped.clear();
            stop(source, stopped);
            for (int node : controllers) {
                cluster.resume(node);
            }
            cluster.awaitMigrated();
        }
        int now = cluster.leaderNow(group(victim, move));
        return now == 0 ? before : now; // Paused nodes do not respond, but they do not elect a new leader either.
    }

    private int leader(Victim victim, Move move) {
        return cluster.leader(group(victim, move));
    }

    private static String group(Victim victim, Move move) {
        return switch (victim) {
            case SOURCE -> move.source().name();
            case TARGET -> move.target().name();
            case CONTROLLER -> "controller";
        };
    }

    private void stop(int[] nodes, List<Integer> stopped) throws Exception {
        for (int node : nodes) {
            cluster.pause(node);
            stopped.add(node);
        }
    }

    /**
     * Waits until a replica of the group reports the shard in the given state. Returns false if the migration completes
     * before that is observed.
     */
    private boolean sees(Configuration.Group group, Move move, String state, Predicate<ShardStatus> condition) {
        boolean[] seen = {false};
        until(() -> {
            seen[0] = is(group, move, state, condition);
            return seen[0] || is(move.target(), move, "serving", shard -> true);
        });
        return seen[0];
    }

    private boolean is(Configuration.Group group, Move move, String state, Predicate<ShardStatus> condition) {
        return group.nodeIds().stream().anyMatch(node -> {
            ShardStatus shard = cluster.shard(node, move.shardId(), group.groupId());
            return shard != null
                    && shard.state().equals(state)
                    && shard.number() == move.number()
                    && condition.test(shard);
        });
    }

    /** Waits until no node of the source group has any data of the migrated shard. */
    private void awaitDropped(Move move) {
        until(() -> move.source().nodeIds().stream().allMatch(node -> {
            List<ShardStatus> shards = cluster.shards(node);
            return shards != null && shards.stream().noneMatch(shard -> isOf(move, shard));
        }));
    }

    private static boolean isOf(Move move, ShardStatus shard) {
        return shard.shardId() == move.shardId()
                && shard.groupId() == move.source().groupId();
    }
}
