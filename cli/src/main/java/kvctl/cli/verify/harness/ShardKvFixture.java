package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.RequestId;
import kvctl.client.Result;
import kvctl.protocol.Change;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;

/**
 * A test fixture for the sharded store. It manages the three replica groups 100, 101 and 102 of the original test
 * suite, which join alongside the cluster's existing groups, and tracks the expected values of the keys that it writes.
 */
public final class ShardKvFixture {
    private static final int GROUPS = 3;
    private static final int SERVERS = 3;
    private static final long STEP_MS = 15;
    private static final long CLIENT_MS = 10_000;

    private final TestContext lab;
    private final List<List<String>> nodes;
    private final Map<String, String> expected = new LinkedHashMap<>();
    private List<KvClient> clients;
    private int next;

    private ShardKvFixture(TestContext lab, List<List<String>> nodes) {
        this.lab = lab;
        this.nodes = nodes;
        this.clients = List.of(lab.client());
    }

    /**
     * Starts delaying and dropping the messages of all nodes. The fixture switches to clients that are co-located with
     * nodes, so that client messages are affected too.
     */
    public FaultHandle unreliable() {
        clients = GroupFixture.beside(lab, lab.nodes(), lab.nodes().size());
        return GroupFixture.lossy(lab, lab.nodes());
    }

    /** Returns the clients that workloads should use. */
    public List<KvClient> clients() {
        return clients;
    }

    /** Returns the next client in round-robin order. */
    private KvClient client() {
        return clients.get(next++ % clients.size());
    }

    /**
     * Creates a fixture whose groups share no nodes, so that killing one of them leaves every other group its majority.
     * Each group has three nodes if the cluster is large enough, and one node otherwise.
     */
    public static ShardKvFixture apart(TestContext lab) {
        List<String> all = lab.nodesForKills();
        for (int servers : new int[] {SERVERS, 1}) {
            List<List<String>> sets = IntStream.range(0, GROUPS)
                    .mapToObj(group -> IntStream.range(0, servers)
                            .mapToObj(i -> all.get((group + i * GROUPS) % all.size()))
                            .toList())
                    .toList();
            if (servers == 1 || all.size() >= GROUPS * servers && sets.stream().allMatch(set -> spares(lab, set))) {
                if (servers < SERVERS) {
                    lab.say("groups of one node each, so that killing a group leaves all others a majority");
                }
                return new ShardKvFixture(lab, sets);
            }
        }
        throw new IllegalStateException("groups of one node are always possible");
    }

    private static boolean spares(TestContext lab, List<String> set) {
        ShardMap map = lab.map();
        return map.groups().stream()
                .allMatch(group -> group.nodeIds().stream()
                                .filter(id -> set.contains(lab.node(id)))
                                .count()
                        <= (group.nodeIds().size() - 1) / 2);
    }

    /** Creates a fixture whose groups have three nodes each, two of which are shared by all groups. */
    public static ShardKvFixture together(TestContext lab) {
        List<String> all = lab.nodes();
        return new ShardKvFixture(
                lab,
                IntStream.range(0, GROUPS)
                        .mapToObj(group -> List.of(all.get(0), all.get(1), all.get(2 + group % (all.size() - 2))))
                        .toList());
    }

    public static String name(int group) {
        return TestContext.GROUP + (100 + group);
    }

    public List<String> nodes(int group) {
        return nodes.get(group);
    }

    private static String[] names(int... groups) {
        return IntStream.of(groups).mapToObj(ShardKvFixture::name).toArray(String[]::new);
    }

    public void join(int... groups) {
        List<Change.NewGroup> all = IntStream.of(groups)
                .mapToObj(group -> new Change.NewGroup(
                        name(group), nodes(group).stream().map(lab::id).toList(), 1))
                .toList();
        String text = IntStream.of(groups)
                .mapToObj(group -> name(group) + " " + String.join(" ", nodes(group)))
                .reduce((one, more) -> one + " " + more)
                .orElseThrow();
        lab.controller().change("join " + text, new Change.Join(all));
    }

    public void leave(int... groups) {
        lab.controller().leave(names(groups));
    }

    public void kill(int... groups) {
        lab.kill(members(groups));
    }

    public void start(int... groups) {
        lab.start(members(groups));
    }

    private Set<String> members(int... groups) {
        Set<String> all = new LinkedHashSet<>();
        IntStream.of(groups).forEach(group -> all.addAll(nodes(group)));
        return all;
    }

    public int id(int group) {
        return lab.controller().configuration(0).group(name(group)).groupId();
    }

    /** Returns the shards that the latest configuration assigns to the given group. */
    public List<Integer> shards(int group) {
        Configuration now = lab.controller().configuration(0);
        int id = now.group(name(group)).groupId();
        List<Integer> shards = IntStream.range(0, now.shardGroups().length)
                .filter(shard -> now.shardGroups()[shard] == id)
                .boxed()
                .toList();
        if (shards.isEmpty()) {
            throw new Skipped("there are too few shards for so many groups");
        }
        return shards;
    }

    /** Generates {@code count} keys that are spread evenly over the given shards. */
    public List<byte[]> keys(List<Integer> shards, int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> lab.key(shards.get(i % shards.size()), "k" + i))
                .toList();
    }

    public Set<String> keys() {
        return expected.keySet();
    }

    public int[] shardsOfKeys() {
        return expected.keySet().stream()
                .mapToInt(key -> Shards.forKey(TestContext.bytes(key), lab.shards()))
                .distinct()
                .toArray();
    }

    // --- writing and checking values ---

    /** Writes {@code count} keys with random values to the given shards, and remembers the values for later checks. */
    public void put(List<Integer> shards, int count, int bytes) {
        lab.controller().settle();
        List<CompletableFuture<Result>> puts = new ArrayList<>();
        for (byte[] key : keys(shards, count)) {
            String value = text(bytes);
            expected.put(TestContext.text(key), value);
            KvClient client = client();
            puts.add(repeated(id -> client.putAsync(key, TestContext.bytes(value), id)));
        }
        lab.awaitAll(puts, "puts");
        lab.say("%d puts into %d shards", count, shards.size());
    }

    /**
     * Retries a request until it succeeds or the deadline passes. Every retry reuses the original request id, so the
     * request takes effect only once.
     */
    private CompletableFuture<Result> repeated(Function<RequestId, CompletableFuture<Result>> request) {
        CompletableFuture<Result> end = new CompletableFuture<>();
        repeat(request, null, lab.nowNs() + lab.lenient(CLIENT_MS) * 1_000_000, end);
        return end;
    }

    private void repeat(
            Function<RequestId, CompletableFuture<Result>> request,
            RequestId id,
            long endNs,
            CompletableFuture<Result> end) {
        request.apply(id).whenComplete((result, thrown) -> {
            if (thrown == null) {
                end.complete(result);
            } else if (lab.nowNs() - endNs > 0) {
                end.completeExceptionally(thrown);
            } else {
                RequestId same = KvClient.failure(thrown).requestId().orElse(id);
                lab.later(STEP_MS, () -> repeat(request, same, endNs, end));
            }
        });
    }

    /** Returns a string of random lowercase letters. */
    private String text(int length) {
        return Stream.generate(() -> String.valueOf((char) ('a' + lab.random().nextInt(26))))
                .limit(length)
                .reduce("", String::concat);
    }

    /** Asserts that every key written through this fixture has its expected value. */
    public void check() {
        long fromNs = lab.nowNs();
        read();
        lab.say("%d keys have the right values (%d ms)", expected.size(), lab.msSince(fromNs));
    }

    public void checkAndAppend() {
        long fromNs = lab.nowNs();
        read();
        List<CompletableFuture<Result>> appends = new ArrayList<>();
        expected.replaceAll((key, value) -> {
            String more = text(5);
            KvClient client = client();
            appends.add(repeated(id -> client.appendAsync(TestContext.bytes(key), TestContext.bytes(more), id)));
            return value + more;
        });
        lab.awaitAll(appends, "appends");
        read();
        lab.took("use", lab.msSince(fromNs));
        lab.say("%d keys read, appended to and read again in %d ms", expected.size(), lab.msSince(fromNs));
    }

    private void read() {
        Map<String, CompletableFuture<Result>> gets = new LinkedHashMap<>();
        for (String key : expected.keySet()) {
            KvClient client = client();
            gets.put(key, repeated(id -> client.getAsync(TestContext.bytes(key))));
        }
        gets.forEach((key, get) -> {
            String value = TestContext.text(lab.await(get, "get").value());
            lab.promise(expected.get(key).equals(value), "'" + expected.get(key) + "' in " + key, "'" + value + "'");
        });
    }
}
