package kvctl.cli.verify.harness;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import kvctl.client.KvClient;
import kvctl.client.Result;
import kvctl.cluster.FaultSpec;
import kvctl.cluster.view.Survey;
import kvctl.protocol.Configuration;
import kvctl.protocol.Fault;
import kvctl.protocol.NodeStatus;
import kvctl.protocol.Role;
import kvctl.text.Durations;

/**
 * A test fixture for one Raft group. It finds the leader, writes to the group, and injects network faults between the
 * group's nodes.
 */
public final class GroupFixture {
    /**
     * The time limit for electing a leader. The original test suite polls for a leader ten times, about half a second
     * apart.
     */
    private static final long LEADER_MS = 5_000;

    /** The time limit for a write to be committed and applied by the expected number of replicas. */
    private static final long AGREE_MS = 10_000;

    private static final long LEAD_MS = 30_000;

    /** The request timeout on a network that drops messages. */
    private static final long LOSSY_MS = 1_000;

    /**
     * The number of writes after which a case stops waiting for log compaction. A cluster that is configured for
     * teaching has compacted its logs by then.
     */
    private static final int WRITES_MAX = 60_000;

    private static final int FILL_WRITES = 256;
    private static final int FILL_KEYS = 64;

    private final TestContext lab;
    private final Configuration.Group group;
    private final List<String> nodes;
    private final int shardId;
    private int writes;

    public GroupFixture(TestContext lab, Configuration.Group group) {
        this.lab = lab;
        this.group = group;
        this.nodes = group.nodeIds().stream().map(lab::node).toList();
        int[] owners = lab.controller().configuration(0).shardGroups();
        this.shardId = IntStream.range(0, owners.length)
                .filter(shard -> owners[shard] == group.groupId())
                .findFirst()
                .orElse(-1);
        if (shardId < 0) {
            throw new Skipped("there are too few shards for so many groups");
        }
        lab.controller().settled();
    }

    /** Joins names into a comma-separated list for display. */
    public static String list(Collection<String> words) {
        return String.join(", ", words);
    }

    public String name() {
        return group.name();
    }

    public List<String> nodes() {
        return nodes;
    }

    public int size() {
        return nodes.size();
    }

    public int majority() {
        return nodes.size() / 2 + 1;
    }

    /**
     * Returns the member that is {@code steps} positions after {@code node} in the member list, wrapping around at the
     * end.
     */
    public String after(String node, int steps) {
        return nodes.get((nodes.indexOf(node) + steps) % nodes.size());
    }

    /** Returns all members of the group except the given ones. */
    public List<String> without(Collection<String> some) {
        return nodes.stream().filter(node -> !some.contains(node)).toList();
    }

    public List<String> without(String... some) {
        return without(Arrays.asList(some));
    }

    /** Returns {@code count} randomly chosen members, in the order of the member list. */
    public List<String> random(int count) {
        List<String> left = new ArrayList<>(nodes);
        while (left.size() > count) {
            left.remove(lab.random().nextInt(left.size()));
        }
        return left;
    }

    // --- leader election ---

    NodeStatus.Replica replica(Survey seen, String node) {
        return seen.replica(node, group.name());
    }

    /**
     * Fetches the status of this group's replica on a running node.
     *
     * @throws Failed if the node does not respond or has no replica of the group
     */
    NodeStatus.Replica replica(String node) {
        NodeStatus.Replica[] found = {null};
        boolean there =
                lab.until(() -> (found[0] = replica(lab.ask(List.of(node)), node)) != null, lab.lenient(LEADER_MS));
        lab.expect(there, "a replica of " + group.name() + " at " + node, "none");
        return found[0];
    }

    /**
     * Returns the reachable members that report themselves as leader, and asserts that no two of them have the same
     * term. Members that did not respond to the status poll are ignored.
     */
    private List<String> leaders(Survey seen) {
        List<String> leading = without(lab.away()).stream()
                .filter(node -> {
                    NodeStatus.Replica replica = replica(seen, node);
                    return replica != null && isLeader(replica);
                })
                .toList();
        long terms = leading.stream()
                .map(node -> replica(seen, node).term())
                .distinct()
                .count();
        lab.promise(terms == leading.size(), "one leader per term", list(leading) + " lead");
        return leading;
    }

    private static boolean isLeader(NodeStatus.Replica replica) {
        return replica.is(Role.LEADER);
    }

    /**
     * Waits until exactly one of the reachable members is the leader, and returns that member.
     *
     * @throws Failed if no leader is elected in time
     */
    public String leader() {
        return leader(lab.nowNs(), lab.lenient(LEADER_MS));
    }

    /**
     * Waits until exactly one of the reachable members is the leader after a fault, and returns that member. The time
     * limit for the election counts from {@code sinceNs}, the time of the fault.
     */
    public String leader(long sinceNs) {
        return leader(sinceNs, lab.bound(LEADER_MS));
    }

    private String leader(long sinceNs, long mostMs) {
        String[] found = {null};
        long[] term = {0};
        boolean elected = lab.until(
                () -> {
                    Survey seen = lab.look();
                    List<String> leading = leaders(seen);
                    found[0] = leading.size() == 1 ? leading.get(0) : null;
                    term[0] = found[0] == null ? 0 : replica(seen, found[0]).term();
                    return found[0] != null;
                },
                mostMs - lab.msSince(sinceNs));
        long ms = lab.msSince(sinceNs);
        lab.expect(
                elected,
                "one leader among " + list(without(lab.away())) + " within " + Durations.format(mostMs),
                roles());
        lab.within("leader", ms, mostMs);
        lab.say("%s leads in term %d%s", found[0], term[0], ms < 200 ? "" : " after " + Durations.format(ms));
        return found[0];
    }

    /**
     * Asserts that no reachable member is the leader, allowing time for a leader that has lost its majority to step
     * down.
     */
    public void noLeader() {
        boolean none = lab.until(
                () -> without(lab.away()).stream().noneMatch(node -> isLeader(replica(node))), lab.lenient(LEADER_MS));
        lab.expect(none, "no leader without a majority", roles());
        lab.say("no leader among %s, as expected", list(without(lab.away())));
    }

    /** Describes the role and term that each member reports, for use in failure messages. */
    String roles() {
        Survey seen = lab.look();
        return list(nodes.stream()
                .map(node -> {
                    NodeStatus.Replica replica = replica(seen, node);
                    return node + " "
                            + (replica == null ? "does not respond" : replica.role() + " in term " + replica.term());
                })
                .toList());
    }

    public long term(String node) {
        return replica(node).term();
    }

    /**
     * Waits until all members report the same term, and returns that term.
     *
     * @throws Failed if the members do not agree in time
     */
    public long term() {
        long[] term = {0};
        boolean agreed = lab.until(
                () -> {
                    term[0] = term(nodes.get(0));
                    return nodes.stream().allMatch(node -> term(node) == term[0]);
                },
                lab.lenient(LEADER_MS));
        lab.expect(agreed, "one term", roles());
        return term[0];
    }

    /** Transfers leadership to the given member, so that subsequent reads are served from that member's state. */
    public void lead(String node) {
        boolean leads = lab.until(
                () -> {
                    if (isLeader(replica(node))) {
                        return true;
                    }
                    // The transfer fails while the group has no leader.
                    CompletableFuture<Result> asked = lab.client().transferAsync(group.groupId(), lab.id(node));
                    lab.until(asked::isDone, LOSSY_MS);
                    return false;
                },
                lab.lenient(LEAD_MS));
        lab.expect(leads, node + " to lead " + group.name() + " when asked to", roles());
    }

    // --- writes ---

    public byte[] key(String word) {
        return lab.key(shardId, word);
    }

    /**
     * Performs one write and asserts that at least {@code replicaCount} members apply it within ten seconds, the limit
     * of the original test suite.
     *
     * @return the log index of the write
     */
    public long agree(int count) {
        return agree(count, 1);
    }

    /**
     * Performs {@code writeCount} concurrent writes to one key. Asserts that at least {@code replicaCount} members
     * apply them in time, and that the key then holds the value of the write with the highest log index.
     *
     * @return the highest log index of the writes
     */
    public long agree(int count, int many) {
        long fromNs = lab.nowNs();
        int first = writes;
        writes += many;
        List<Long> indexes = lab
                .awaitAll(
                        IntStream.range(first, writes)
                                .mapToObj(i -> lab.client().putAsync(key("agree"), TestContext.bytes("v" + i)))
                                .toList(),
                        "a put in " + group.name())
                .stream()
                .map(Result::index)
                .toList();
        long index = Collections.max(indexes);
        long left = lab.bound(AGREE_MS) - lab.msSince(fromNs);
        int[] applied = {0};
        lab.until(() -> (applied[0] = appliedBy(index)) >= count, Math.max(0, left));
        lab.expect(
                applied[0] >= count, count + " nodes that have applied index " + index, applied[0] + ": " + indexes());
        long ms = lab.msSince(fromNs);
        lab.within("agreement", ms, lab.bound(AGREE_MS));
        String last = "v" + (first + indexes.indexOf(index));
        String value = lab.get(key("agree"));
        lab.promise(last.equals(value), last + ", written at index " + index, value);
        lab.say(
                "%d %s, applied by %d of %d nodes up to index %d",
                many, many == 1 ? "put" : "puts", applied[0], size(), index);
        return index;
    }

    int appliedBy(long index) {
        Survey seen = lab.look();
        return (int) nodes.stream()
                .map(node -> replica(seen, node))
                .filter(replica -> replica != null && replica.lastApplied() >= index)
                .count();
    }

    private String indexes() {
        Survey seen = lab.look();
        return list(nodes.stream()
                .map(node -> {
                    NodeStatus.Replica replica = replica(seen, node);
                    return node + " " + (replica == null ? "does not respond" : replica.lastApplied());
                })
                .toList());
    }

    /** Returns the commit index that the given member reports. */
    public long committed(String node) {
        return replica(node).commitIndex();
    }

    /** Returns the index of the last entry in the given member's log, whether or not it is committed. */
    public long lastIndex(String node) {
        return replica(node).lastLogIndex();
    }

    /**
     * Sends writes from a client that is co-located with the given node, so that the client is cut off whenever the
     * node is.
     */
    private List<CompletableFuture<Result>> submit(String node, int count, long limitMs) {
        KvClient client = lab.clientAt(node, limitMs);
        return IntStream.range(0, count)
                .mapToObj(i -> client.putAsync(key("submitted"), TestContext.bytes("s" + writes++)))
                .toList();
    }

    /**
     * Sends writes to members that have no majority, and asserts that for {@code durationMs} no write is acknowledged
     * and the members' commit indexes do not advance.
     *
     * @param timeoutMs the timeout of each request
     */
    public List<CompletableFuture<Result>> nothing(List<String> members, int count, long ms, long limitMs) {
        List<Long> before = members.stream().map(this::committed).toList();
        List<CompletableFuture<Result>> submitted = members.stream()
                .flatMap(node -> submit(node, count, limitMs).stream())
                .toList();
        lab.sleep(ms);
        long done = TestContext.done(submitted);
        lab.promise(done == 0, "no acknowledgement without a majority", done + " of " + submitted.size());
        List<Long> after = members.stream().map(this::committed).toList();
        lab.promise(after.equals(before), "commit index " + before + " without a majority", "commit index " + after);
        lab.say(
                "%d %s at %s, without a majority: no answer in %s, as expected",
                submitted.size(), submitted.size() == 1 ? "put" : "puts", list(members), Durations.format(ms));
        return submitted;
    }

    // --- faults ---

    /** Cuts each of the given nodes off from all other members of the group. */
    public FaultHandle isolate(String... some) {
        return isolate(Arrays.asList(some));
    }

    public FaultHandle isolate(List<String> some) {
        return isolate(some, "");
    }

    /**
     * Cuts each of the given nodes off from all other members of the group, optionally together with other faults.
     *
     * @param details text to append to the logged step
     * @param extraFaults faults that are injected before the links are cut and are healed together with them
     */
    public FaultHandle isolate(List<String> some, String where, FaultSpec... first) {
        List<FaultSpec> faults = new ArrayList<>(Arrays.asList(first));
        faults.add(cut(some.stream()
                .map(node -> new FaultSpec.Links(List.of(node), without(node)))
                .toList()));
        return lab.trouble("isolate " + list(some), where, some, faults.toArray(FaultSpec[]::new));
    }

    private FaultSpec cut(List<FaultSpec.Links> links) {
        return FaultSpec.of("cut", links, "", Fault.Cut::new, lab::id);
    }

    /** Cuts all links between two sets of nodes. Returns null if either set is empty. */
    public FaultHandle partition(List<String> left, List<String> right) {
        if (left.isEmpty() || right.isEmpty()) {
            return null;
        }
        List<String> away = left.size() < right.size() ? left : right;
        return lab.trouble(
                "partition " + list(left) + " | " + list(right),
                "",
                away,
                cut(List.of(new FaultSpec.Links(left, right))));
    }

    /**
     * Emulates the unreliable network of the original test suite: messages are delayed by 0 to 26 ms, and 10% of them
     * are dropped.
     */
    public FaultHandle unreliable() {
        return lossy(lab, nodes);
    }

    /**
     * Emulates the "long reordering" mode of the original test suite. That mode delays two thirds of the RPC replies,
     * while this one delays a third of all messages.
     */
    public FaultHandle reorder() {
        return lab.lossy(
                "long reordering",
                ": a third of the messages arrives up to 2.2 s late",
                nodes,
                here -> List.of(among(
                        lab,
                        here,
                        "reorder",
                        "33% --within 2200ms",
                        (from, to) -> new Fault.Reorder(from, to, 3_300, 2_200))));
    }

    static FaultHandle lossy(TestContext lab, List<String> nodes) {
        return lab.lossy(
                "unreliable network",
                " between " + list(nodes) + ": 0 to 26 ms late, 10 % lost",
                nodes,
                here -> List.of(
                        among(
                                lab,
                                here,
                                "delay",
                                "13ms --jitter 13ms",
                                (from, to) -> new Fault.Delay(from, to, 13, 13)),
                        among(lab, here, "drop", "10%", (from, to) -> new Fault.Drop(from, to, 1_000))));
    }

    private static FaultSpec among(
            TestContext lab, List<String> nodes, String verb, String amount, FaultSpec.Rule rule) {
        return FaultSpec.of(verb, List.of(new FaultSpec.Links(nodes, nodes)), amount, rule, lab::id);
    }

    /**
     * Returns the clients for a workload. On an unreliable network, the clients are co-located with the members
     * round-robin and have a short timeout, so that they soon give up on a request whose response was lost. Otherwise,
     * the list contains only the shared client.
     */
    public List<KvClient> clients(int count, boolean unreliable) {
        return unreliable ? beside(lab, nodes, count) : List.of(lab.client());
    }

    static List<KvClient> beside(TestContext lab, List<String> nodes, int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> lab.clientAt(nodes.get(i % nodes.size()), LOSSY_MS))
                .toList();
    }

    // --- snapshots ---

    /** Returns the index of the oldest entry that the given member's log still contains. */
    public long firstIndex(String node) {
        return replica(node).firstLogIndex();
    }

    /**
     * Forces log compaction by overwriting a few keys until the log of every given member starts after {@code index}.
     *
     * @throws Skipped if the cluster takes snapshots too rarely
     */
    public void cutLogs(List<String> members, long behind) {
        long fromNs = lab.nowNs();
        int sent = 0;
        while (members.stream().anyMatch(node -> firstIndex(node) <= behind)) {
            if (sent >= WRITES_MAX) {
                throw new Skipped("no snapshot was taken after " + sent
                        + " writes (see snapshot: { entries: ... } in the topology)");
            }
            lab.awaitAll(
                    IntStream.range(sent, sent + FILL_WRITES)
                            .mapToObj(i ->
                                    lab.client().putAsync(key("fill-" + i % FILL_KEYS), TestContext.bytes("v" + i)))
                            .toList(),
                    "puts");
            sent += FILL_WRITES;
        }
        if (sent > 0) {
            long bytes = members.stream()
                    .mapToLong(node -> replica(node).logBytes())
                    .max()
                    .orElse(0);
            lab.bytes("log", bytes);
            lab.say(
                    "%d puts in %s until a snapshot replaced the old entries: %d bytes of log are left",
                    sent, Durations.format(lab.msSince(fromNs)), bytes);
        }
    }
}
