package kvctl.cli.verify.suite;

import static kvctl.cli.verify.harness.Requirements.Power.FAULTS;
import static kvctl.cli.verify.harness.Requirements.Power.KILLS;
import static kvctl.cli.verify.harness.Requirements.Power.MOVES;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.cli.verify.harness.Appends;
import kvctl.cli.verify.harness.FaultHandle;
import kvctl.cli.verify.harness.RandomKeys;
import kvctl.cli.verify.harness.Requirements;
import kvctl.cli.verify.harness.Scenario;
import kvctl.cli.verify.harness.ShardKvFixture;
import kvctl.cli.verify.harness.Skipped;
import kvctl.cli.verify.harness.Suite;
import kvctl.cli.verify.harness.TestContext;
import kvctl.cli.verify.workload.CheckLoad;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.protocol.ShardStatus;

/**
 * The {@code shardkv} test suite of MIT 6.5840, for the sharded key-value store. The suite's three groups join the
 * cluster alongside its existing groups. Test keys are placed in shards that these groups own initially, but the shards
 * of a leaving group may migrate to any other group.
 */
public final class ShardKvCases {
    private static final long GET_MS = 60_000;
    private static final int KEYS = 10;

    /**
     * The time limit for a leaving group to hand over its shards. The original suite sleeps this long before it kills
     * the group.
     */
    private static final long LEFT_MS = 1_000;

    private final TestContext lab;
    private final ShardKvFixture trio;

    private ShardKvCases(TestContext lab, ShardKvFixture trio) {
        this.lab = lab;
        this.trio = trio;
    }

    static List<Scenario> all() {
        return Scenario.part(
                "5B",
                Stream.of(reliable(), unreliable(), challenges())
                        .flatMap(List::stream)
                        .toList());
    }

    private static List<Scenario> reliable() {
        Requirements moves = Requirements.of(3, KILLS, MOVES);
        return List.of(
                apart(
                        "StaticShards",
                        moves,
                        "a group is killed: only its keys are unavailable",
                        ShardKvCases::staticShards),
                apart(
                        "JoinLeave",
                        moves,
                        "a group leaves and is killed: no key is lost",
                        cases -> cases.joinLeave(LEFT_MS)),
                Scenario.simulated(
                        Suite.SHARDKV,
                        "Snapshot",
                        "logs stay short while shards move",
                        "ShardKvScenariosTest#Snapshot"),
                real(
                        "MissChange",
                        moves,
                        "a node of each group is down while groups join and leave",
                        lab -> new ShardKvCases(lab, ShardKvFixture.together(lab)).missChange()),
                apart(
                        "Concurrent1",
                        moves,
                        "appends while groups join, leave and are killed",
                        cases -> cases.concurrent1()),
                apart(
                        "Concurrent2",
                        moves,
                        "appends while groups change, then two are killed",
                        cases -> cases.concurrent2()),
                apart(
                        "Concurrent3",
                        moves,
                        "groups join, leave and are killed at random times",
                        cases -> cases.concurrent3()));
    }

    private static List<Scenario> unreliable() {
        Requirements unreliable = Requirements.of(3, FAULTS, KILLS, MOVES);
        return List.of(
                apart(
                        "Unreliable1",
                        unreliable,
                        "like JoinLeave, on an unreliable network",
                        cases -> cases.unreliable(() -> cases.joinLeave(0))),
                apart(
                        "Unreliable2",
                        unreliable,
                        "like Concurrent1, on an unreliable network",
                        cases -> cases.unreliable(cases::concurrent1)),
                apart(
                        "Unreliable3",
                        unreliable,
                        "all operations while groups come and go: linearizable",
                        cases -> cases.unreliable3()));
    }

    private static List<Scenario> challenges() {
        Requirements moves = Requirements.of(3, KILLS, MOVES);
        Requirements unreliable = Requirements.of(3, FAULTS, KILLS, MOVES);
        return List.of(
                apart(
                        "Challenge1Delete",
                        moves,
                        "a group deletes the shards that it gave away",
                        cases -> cases.challenge1()),
                apart(
                        "Challenge2Unaffected",
                        unreliable,
                        "a moved shard is available while its old group is down",
                        cases -> cases.challenge2Unaffected()),
                apart(
                        "Challenge2Partial",
                        unreliable,
                        "shards move in while another group is down",
                        cases -> cases.challenge2Partial()));
    }

    private static Scenario real(String name, Requirements needs, String what, Scenario.Body body) {
        return Scenario.real(Suite.SHARDKV, name, needs, what, body);
    }

    /**
     * Creates a test case that uses groups without common nodes, so that one group can be killed without taking down
     * the others.
     */
    private static Scenario apart(String name, Requirements needs, String what, Consumer<ShardKvCases> body) {
        return real(name, needs, what, lab -> body.accept(new ShardKvCases(lab, ShardKvFixture.apart(lab))));
    }

    private void staticShards() {
        trio.join(0, 1);
        trio.put(trio.shards(0), KEYS / 2, 20);
        trio.put(trio.shards(1), KEYS / 2, 20);
        trio.check();
        trio.kill(1);
        // Some of these reads must wait for the killed group to restart.
        KvClient patient = lab.client(lab.lenient(3 * GET_MS));
        List<CompletableFuture<Result>> gets = trio.keys().stream()
                .map(key -> patient.getAsync(TestContext.bytes(key)))
                .toList();
        lab.until(() -> TestContext.done(gets) >= KEYS / 2, lab.lenient(GET_MS));
        lab.sleep(lab.pick(1_000, 2_000));
        long done = TestContext.done(gets);
        lab.promise(
                done == KEYS / 2,
                KEYS / 2 + " of " + KEYS + " gets to succeed without the group that was killed",
                "" + done);
        lab.say("%d of %d gets are answered, the others wait for the group that was killed", done, KEYS);
        trio.start(1);
        lab.awaitAll(gets, "gets of a group that is back");
        trio.check();
    }

    /**
     * Checks that no key is lost when a group leaves and is then killed.
     *
     * @param limitMs the time allowed after the last request for the leaving group's remaining shards to migrate, or 0
     *     for no limit
     */
    private void joinLeave(long mostMs) {
        trio.join(0);
        trio.put(trio.shards(0), KEYS, 5);
        trio.check();
        trio.join(1);
        trio.checkAndAppend();
        trio.leave(0);
        trio.checkAndAppend();
        long fromNs = lab.nowNs();
        lab.controller().settle();
        if (mostMs > 0) {
            lab.within("left", lab.msSince(fromNs), lab.bound(mostMs));
        }
        trio.kill(0);
        trio.checkAndAppend();
        trio.start(0);
    }

    private void missChange() {
        trio.join(0);
        trio.put(trio.shards(0), KEYS, 20);
        trio.check();
        trio.join(1);
        for (int miss = 0; miss < 2; miss++) {
            List<String> missing = List.of(trio.nodes(0).get(miss));
            lab.kill(missing);
            if (miss == 0) {
                trio.join(2);
                trio.leave(1);
                trio.leave(0);
                trio.checkAndAppend();
                trio.join(1);
            } else {
                trio.join(0);
                trio.leave(2);
            }
            trio.checkAndAppend();
            lab.start(missing);
            lab.joined();
            trio.checkAndAppend();
        }
    }

    private Appends load(int group, long pauseMs) {
        List<byte[]> keys = trio.keys(trio.shards(group), KEYS);
        Appends load = new Appends(lab, KEYS, trio.clients(), keys, 0, pauseMs);
        load.start();
        return load;
    }

    private void concurrent1() {
        trio.join(0);
        Appends load = load(0, 10);
        load.more(5);
        trio.join(1);
        trio.join(2);
        load.more(5);
        trio.leave(0);
        trio.kill(0, 1, 2);
        trio.start(0, 1, 2);
        trio.join(0);
        trio.leave(1);
        load.more(5);
        trio.join(1);
        load.more(lab.pick(20, 300));
        load.stop();
        load.check();
    }

    private void concurrent2() {
        trio.join(0, 1, 2);
        Appends load = load(0, 50);
        int phase = lab.pick(8, 50);
        trio.leave(0, 2);
        load.more(phase);
        trio.join(0, 2);
        trio.leave(1);
        load.more(phase);
        trio.join(1);
        trio.leave(0, 2);
        trio.kill(1, 2);
        trio.start(1, 2);
        load.more(phase);
        load.stop();
        load.check();
    }

    private void concurrent3() {
        trio.join(0);
        Appends load = load(0, 10);
        for (int round = 0; round < lab.pick(1, 4); round++) {
            trio.join(2, 1);
            lab.sleep(lab.random().nextInt(900));
            trio.kill(0, 1, 2);
            trio.start(0, 1, 2);
            lab.sleep(lab.random().nextInt(900));
            trio.leave(1, 2);
            lab.sleep(lab.random().nextInt(900));
        }
        lab.controller().settle();
        load.stop();
        load.check();
    }

    private void unreliable(Runnable body) {
        FaultHandle net = trio.unreliable();
        body.run();
        net.heal();
    }

    private void unreliable3() {
        trio.join(0);
        FaultHandle net = trio.unreliable();
        RandomKeys load = new RandomKeys(
                lab,
                trio.clients(),
                new CheckLoad.Options(10, 10, lab.random().nextLong(), 10, lab.prefix() + "random-"));
        load.start();
        trio.join(1);
        trio.join(2);
        trio.leave(0);
        trio.leave(1);
        lab.sleep(lab.pick(500, 3_000));
        trio.join(1, 0);
        lab.controller().settle();
        net.heal();
        load.stop();
        load.check();
    }

    private void challenge1() {
        trio.join(0);
        int least = 30 * 1_000;
        trio.put(trio.shards(0), 30, 1_000);
        for (int cycle = 0; cycle < lab.pick(1, 2); cycle++) {
            trio.join(1);
            trio.leave(0);
            trio.join(0);
            trio.leave(1);
            trio.check();
        }
        trio.join(1, 2);
        lab.controller().settle();
        int[] shards = trio.shardsOfKeys();
        long[] bytes = new long[2];
        boolean deleted = lab.until(
                () -> {
                    count(shards, bytes);
                    return bytes[1] == 0;
                },
                lab.bound(10_000));
        lab.bytes("rows", bytes[0]);
        lab.expect(bytes[0] >= least, "at least " + least + " bytes of rows", bytes[0] + " bytes");
        lab.expect(deleted, "no rows left in the groups that gave the shards away", bytes[1] + " bytes");
        lab.say("%d bytes of rows in total, none left in groups that gave the shard away", bytes[0]);
        trio.check();
    }

    /**
     * Sums the sizes of the given shards over all nodes. Stores the bytes held by the owning groups in
     * {@code bytes[0]}, and the bytes held by other groups in {@code bytes[1]}.
     */
    private void count(int[] shards, long[] bytes) {
        int[] owners = lab.controller().configuration(0).shardGroups();
        bytes[0] = 0;
        bytes[1] = 0;
        for (String node : lab.nodes()) {
            for (ShardStatus status : lab.await(lab.client().shardsAsync(lab.id(node)), "shards of " + node)) {
                if (IntStream.of(shards).anyMatch(shard -> shard == status.shardId())) {
                    bytes[owners[status.shardId()] == status.groupId() ? 0 : 1] += status.bytes();
                }
            }
        }
    }

    private void challenge2Unaffected() {
        trio.join(0, 1);
        List<Integer> moved = trio.shards(0);
        if (moved.size() < 2) {
            throw new Skipped("there are too few shards");
        }
        moved = moved.subList(0, moved.size() / 2);
        trio.put(moved, KEYS, 5);
        for (int shard : moved) {
            lab.controller().move(shard, ShardKvFixture.name(1));
            lab.controller().settle();
        }
        FaultHandle net = trio.unreliable();
        trio.kill(0);
        trio.leave(0);
        lab.sleep(lab.pick(300, 1_000));
        trio.checkAndAppend();
        int left = lab.controller().movesLeft();
        lab.expect(left > 0, "shards that wait for the group that was killed", "none");
        lab.say("%d shards wait for the group that was killed", left);
        trio.start(0);
        lab.controller().settle();
        net.heal();
        trio.check();
    }

    private void challenge2Partial() {
        trio.join(0, 1, 2);
        trio.put(trio.shards(2), KEYS, 5);
        trio.put(trio.shards(1), KEYS, 5);
        FaultHandle net = trio.unreliable();
        trio.kill(0);
        List<Integer> coming = new ArrayList<>(trio.shards(2));
        int from = trio.id(2);
        long fromNs = lab.nowNs();
        trio.leave(0, 2);
        boolean came = lab.until(
                () -> {
                    int[] owners = lab.map().shardGroups();
                    return coming.stream().allMatch(shard -> owners[shard] != from);
                },
                lab.lenient(10_000));
        lab.expect(came, "the shards of a running group to arrive although another group is down", "some have not");
        // Not a limit: the original suite allows one second, but with fewer shards and on one machine.
        lab.took("arrived", lab.msSince(fromNs));
        lab.say("%d shards arrived from the running group in %d ms", coming.size(), lab.msSince(fromNs));
        trio.checkAndAppend();
        trio.start(0);
        lab.controller().settle();
        net.heal();
        trio.check();
    }
}
