package kvctl.cli.verify.harness;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.client.Result;
import kvctl.cluster.Cluster;
import kvctl.cluster.FaultSpec;
import kvctl.cluster.view.Survey;
import kvctl.protocol.Configuration;
import kvctl.protocol.ShardMap;
import kvctl.protocol.Shards;
import kvctl.text.Durations;
import kvctl.text.UserException;

/**
 * The interface through which a test case controls the cluster: clients, assertions, fault injection, node processes
 * and group changes. It hides whether the nodes are real processes or simulated.
 *
 * <p>This class is used by a single thread. An interrupted case stops the next time that it waits.
 */
public final class TestContext {
    /** The name prefix of all groups that test cases add to the cluster. */
    public static final String GROUP = "verify-";

    private static final int LOOK_MS = 400;
    private static final long STEP_MS = 15;
    private static final long CLIENT_MS = 10_000;
    private static final long START_MS = 180_000;

    /** The time within which a running node must respond to a status poll, even on a heavily loaded machine. */
    private static final long ANSWER_MS = 20_000;

    private static final int ASK_MS = 2_000;
    private static final long HEAL_MS = 10_000;

    /** A future that never completes. Waiting for it with a timeout lets real or virtual time pass. */
    private static final CompletableFuture<?> NEVER = new CompletableFuture<>();

    private final Cluster cluster;
    private final CaseLog journal;
    private final Options options;
    private final BooleanSupplier stopped;
    private final ShardMap beginning;
    private final KvClient client;
    private final Configurations controller;
    private final List<KvClient> clients = new ArrayList<>();
    private final List<Runnable> atEnd = new ArrayList<>();
    private final List<FaultHandle> troubles = new ArrayList<>();
    private final Set<String> dead = new LinkedHashSet<>();
    private final Set<String> kept = new LinkedHashSet<>();
    private final Set<String> named = new LinkedHashSet<>();
    private final String prefix;
    private RandomGenerator random = new SplittableRandom(0);
    private String name = "";
    private boolean uninterruptible;

    /**
     * The settings of a test run.
     *
     * @param runId a number that is unique among the runs on this cluster
     * @param seed the seed for all random choices
     * @param full whether to use the durations of the original test suites instead of the shorter defaults
     * @param patience the factor by which all time limits are multiplied
     */
    public record Options(long run, long seed, boolean full, double patience) {}

    /**
     * Creates the context for a test run.
     *
     * @param stopRequested reports whether the user has asked to stop the run
     */
    public TestContext(Cluster cluster, CaseLog journal, Options options, BooleanSupplier stopped) {
        this.cluster = cluster;
        this.journal = journal;
        this.options = options;
        this.stopped = stopped;
        this.beginning = cluster.map();
        this.prefix = "verify:" + Long.toString(options.run(), 36) + ":";
        this.client = cluster.client(null, lenient(CLIENT_MS));
        this.controller = new Configurations(this);
    }

    /**
     * Prepares this context for a new test case. The random generator is seeded from the run's seed and the case name,
     * so a case makes the same choices regardless of which cases ran before it.
     */
    public void begin(Scenario scenario) {
        name = scenario.name();
        random = new SplittableRandom(
                options.seed() ^ ((long) scenario.fullName().hashCode() << 32));
        journal.begin();
    }

    // --- logging, metrics and assertions ---

    public void say(String format, Object... words) {
        journal.say(String.format(Locale.ROOT, format, words));
    }

    public void count(String figure, long value) {
        journal.figures().add(figure.replace(' ', '_'), value);
    }

    public void bytes(String figure, long value) {
        count(figure + "_bytes", value);
    }

    /**
     * Records a duration as a metric and asserts that it does not exceed {@code limitMs}, which should come from
     * {@link #scaledLimitMs}.
     *
     * @throws Failed if the duration exceeds the limit
     */
    public void within(String figure, long ms, long mostMs) {
        String key = figure.replace(' ', '_') + "_ms";
        journal.figures().bound(key, mostMs);
        count(key, ms);
        if (ms > mostMs) {
            throw late(figure + " within " + Durations.format(mostMs), Durations.format(ms));
        }
    }

    /** Records a duration for which the test suite sets no limit. */
    public void took(String figure, long ms) {
        count(figure + "_ms", ms);
    }

    /**
     * Asserts a condition whose failure is not a safety violation, such as progress within a time limit.
     *
     * @throws Failed if the condition is false
     */
    public void expect(boolean asItMustBe, String expected, String seen) {
        if (!asItMustBe) {
            throw late(expected, seen);
        }
    }

    /**
     * Asserts a safety property. If the condition is false, the test case fails with a report that data was lost,
     * duplicated or stale.
     */
    public void promise(boolean kept, String expected, String seen) {
        if (!kept) {
            throw new Failed(expected, seen, "kvctl status; kvctl cluster logs NODE", true);
        }
    }

    private static Failed late(String expected, String seen) {
        return new Failed(expected, seen, "kvctl status; kvctl cluster logs NODE", false);
    }

    // --- time and randomness ---

    /**
     * Returns {@code fullValue} if the run uses the durations of the original test suites ({@code --full}), and
     * {@code quickValue} otherwise.
     */
    public int pick(int classroom, int suite) {
        return options.full() ? suite : classroom;
    }

    public RandomGenerator random() {
        return random;
    }

    /** Returns a time limit of the test suite multiplied by the {@code --patience} factor. */
    public long bound(long ms) {
        return Math.round(ms * options.patience());
    }

    /**
     * Scales a timeout that only guards against hangs and is not a limit under test. The {@code --patience} factor can
     * lengthen such a timeout but never shortens it.
     */
    public long lenient(long ms) {
        return Math.round(ms * Math.max(1, options.patience()));
    }

    public void sleep(long ms) {
        until(() -> false, ms);
    }

    /** Polls a condition until it holds. Returns false if it still does not hold after {@code ms} milliseconds. */
    public boolean until(BooleanSupplier condition, long ms) {
        long endNs = nowNs() + ms * 1_000_000;
        while (!condition.getAsBoolean()) {
            checkStopped();
            long leftNs = endNs - nowNs();
            if (leftNs <= 0) {
                return false;
            }
            await(NEVER, Math.min(1 + leftNs / 1_000_000, STEP_MS));
        }
        return true;
    }

    /** Waits for a future to complete. Returns false if it has not completed after {@code ms} milliseconds. */
    private boolean await(CompletableFuture<?> end, long ms) {
        try {
            return cluster.await(end, ms);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Skipped("interrupted");
        }
    }

    /**
     * Waits for the response to a request and returns it.
     *
     * @throws Failed if the request fails or no response arrives in time
     */
    public <T> T await(CompletableFuture<T> future, String what) {
        try {
            return answer(future, what);
        } catch (KvException e) {
            throw late("an answer to " + what, e.getMessage());
        }
    }

    /**
     * Waits for the response to a request and returns it, leaving request errors for the caller to handle.
     *
     * @throws KvException if the request fails
     * @throws Failed if no response arrives in time
     */
    public <T> T answer(CompletableFuture<T> future, String what) {
        long endNs = nowNs() + 2 * lenient(CLIENT_MS) * 1_000_000;
        while (!await(future, STEP_MS)) {
            checkStopped();
            expect(nowNs() < endNs, "an answer to " + what, "none");
        }
        try {
            return future.join();
        } catch (CompletionException e) {
            throw KvClient.failure(e);
        }
    }

    public long nowNs() {
        return cluster.nowNs();
    }

    public long msSince(long ns) {
        return (nowNs() - ns) / 1_000_000;
    }

    /** Schedules a task on the cluster's clock. Workload clients use this to pause between requests. */
    public void later(long ms, Runnable task) {
        cluster.later(ms, task);
    }

    public <T> List<T> awaitAll(List<CompletableFuture<T>> futures, String what) {
        List<T> all = new ArrayList<>();
        futures.forEach(future -> all.add(await(future, what)));
        return all;
    }

    void checkStopped() {
        if (!uninterruptible && stopped.getAsBoolean()) {
            throw new Skipped("interrupted");
        }
    }

    /** Sets whether stop requests from the user are ignored, as they are while the cluster is being restored. */
    void uninterruptible(boolean on) {
        uninterruptible = on;
    }

    // --- cluster state ---

    /** Returns the names of all nodes, in the order of the topology. */
    public List<String> nodes() {
        return beginning.nodes().stream().map(ShardMap.Node::name).toList();
    }

    public int id(String node) {
        return beginning.nodeId(node);
    }

    public String node(int id) {
        return beginning.nodes().stream()
                .filter(each -> each.nodeId() == id)
                .findFirst()
                .orElseThrow()
                .name();
    }

    /**
     * Returns the names of all nodes, with the members of the controller group last so that they are least likely to be
     * killed.
     */
    public List<String> nodesForKills() {
        List<Integer> controllers = beginning.group(ShardMap.CONTROLLER).nodeIds();
        return beginning.nodes().stream()
                .sorted(Comparator.comparing(node -> controllers.contains(node.nodeId())))
                .map(ShardMap.Node::name)
                .toList();
    }

    public int shards() {
        return beginning.shardGroups().length;
    }

    /** Polls all nodes once for their current status. */
    public Survey look() {
        return cluster.look(nodes(), LOOK_MS);
    }

    /**
     * Polls the given running nodes until all of them have reported their status.
     *
     * @throws Failed if one of the nodes does not respond in time
     */
    Survey ask(Collection<String> names) {
        Survey[] seen = {null};
        boolean answered = until(
                () -> {
                    seen[0] = cluster.look(names, ASK_MS);
                    return seen[0].answers().keySet().containsAll(names);
                },
                lenient(ANSWER_MS));
        expect(
                answered,
                "an answer from " + GroupFixture.list(names),
                "answers only from " + GroupFixture.list(seen[0].answers().keySet()));
        return seen[0];
    }

    /**
     * Fetches the current shard map, as known to the nodes that respond.
     *
     * @throws Failed if no node responds in time
     */
    public ShardMap map() {
        ShardMap[] map = {null};
        boolean known = until(() -> (map[0] = look().map()) != null, lenient(ANSWER_MS));
        expect(known, "an answer from a node", "none");
        return map[0];
    }

    public Cluster cluster() {
        return cluster;
    }

    /** Returns the fixture for querying and changing the shard configuration. */
    public Configurations controller() {
        return controller;
    }

    /** Returns the nodes that the current test case has killed or cut off. */
    public Set<String> away() {
        Set<String> away = new LinkedHashSet<>(dead);
        troubles.forEach(trouble -> away.addAll(trouble.away()));
        return away;
    }

    /**
     * Returns a fixture for a Raft group with the given number of servers, or for a smaller group if the cluster has
     * too few nodes. An existing group is used if one fits. Otherwise, a new group joins and stays for the rest of the
     * run.
     */
    public GroupFixture group(int servers) {
        int most = (nodes().size() - 1) / 2 * 2 + 1;
        int wanted = Math.min(servers, most);
        Configuration now = controller.configuration(0);
        List<Integer> owners = Arrays.stream(now.shardGroups()).boxed().toList();
        List<Configuration.Group> fitting = now.groups().stream()
                .filter(group -> group.nodeIds().size() == wanted && owners.contains(group.groupId()))
                .toList();
        GroupFixture team;
        if (fitting.isEmpty()) {
            if (map().steering().paused()) {
                throw new Skipped(Requirements.PAUSED);
            }
            String joined = GROUP + wanted;
            kept.add(joined);
            team = new GroupFixture(
                    this, controller.join(joined, nodes().subList(0, wanted)).group(joined));
        } else {
            team = new GroupFixture(this, fitting.get(0));
        }
        String fewer = wanted < servers ? " (" + servers + " servers in the original suite)" : "";
        say("%s on %s%s", team.name(), GroupFixture.list(team.nodes()), fewer);
        return team;
    }

    /** Returns the names of the added groups that test cases share and that are removed only at the end of the run. */
    Set<String> kept() {
        return kept;
    }

    // --- clients ---

    /**
     * Returns the client that all test cases share. Its request timeout is ten seconds, extended by {@code --patience}.
     */
    public KvClient client() {
        return client;
    }

    /**
     * Creates a client that is co-located with the given node, so that the node's network faults also apply to the
     * client.
     */
    public KvClient clientAt(String node, long timeoutMs) {
        return connect(node, timeoutMs);
    }

    /** Creates a client with the given request timeout. */
    public KvClient client(long timeoutMs) {
        return connect(null, timeoutMs);
    }

    private KvClient connect(String place, long timeoutMs) {
        KvClient made = cluster.client(place, timeoutMs);
        clients.add(made);
        return made;
    }

    /**
     * Registers an action that runs when the test case ends, whether or not it passes. Workloads use this so that they
     * do not keep running after a failure.
     */
    public void atEnd(Runnable stop) {
        atEnd.add(stop);
    }

    /**
     * Returns the mutable set of keys that do not have the run's key prefix. A test case adds such keys so that the
     * teardown deletes them too.
     */
    public Set<String> named() {
        return named;
    }

    /**
     * Returns the key prefix that is unique to this run. All keys of the run start with it, except those in
     * {@link #extraKeys}.
     */
    public String prefix() {
        return prefix;
    }

    /** Generates a key that belongs to the given shard and is unique to the current test case. */
    byte[] key(int shardId, String word) {
        for (int i = 0; ; i++) {
            byte[] key = bytes(prefix + name + ":{" + i + "}" + word);
            if (Shards.forKey(key, shards()) == shardId) {
                return key;
            }
        }
    }

    public static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    public static String text(byte[] bytes) {
        return bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
    }

    public String get(byte[] key) {
        return text(await(client.getAsync(key), "get").value());
    }

    public Result put(byte[] key, String value) {
        return await(client.putAsync(key, bytes(value)), "put");
    }

    public Result append(byte[] key, String value) {
        return await(client.appendAsync(key, bytes(value)), "append");
    }

    /** Returns the number of futures that have completed successfully. */
    public static long done(Collection<? extends CompletableFuture<?>> futures) {
        return futures.stream()
                .filter(future -> future.isDone() && !future.isCompletedExceptionally())
                .count();
    }

    // --- faults ---

    /**
     * Injects faults, logs them as a step, and returns a handle for healing them.
     *
     * @param description a readable summary of the faults, which is logged followed by {@code details}
     * @param isolatedNodes the nodes that the faults cut off
     */
    FaultHandle trouble(String text, String where, List<String> away, FaultSpec... faults) {
        return trouble(new FaultHandle(this, text, away, List.of(), all -> List.of(faults)), where);
    }

    /**
     * Injects message faults between nodes that may be killed later. The faults are injected again when one of the
     * nodes restarts.
     *
     * @param faults creates the faults for the nodes that are running
     */
    FaultHandle lossy(String text, String where, List<String> nodes, Function<List<String>, List<FaultSpec>> faults) {
        return trouble(new FaultHandle(this, text, List.of(), nodes, faults), where);
    }

    private FaultHandle trouble(FaultHandle trouble, String where) {
        troubles.add(trouble);
        inject(trouble);
        say("%s%s", trouble.text(), where);
        return trouble;
    }

    private void inject(FaultHandle trouble) {
        List<String> here =
                trouble.between().stream().filter(node -> !dead.contains(node)).toList();
        if (!trouble.between().isEmpty() && here.size() < 2) {
            return;
        }
        for (FaultSpec fault : trouble.faults(here)) {
            checkStopped();
            long seed = random.nextInt(1_000_000);
            must("'" + fault.text() + "'", () -> trouble.made().add(cluster.make(fault, seed)));
        }
    }

    /** Heals the faults of a handle and logs the step. Test cases call this through {@link FaultHandle#heal}. */
    void heal(FaultHandle trouble) {
        healAll(trouble);
        troubles.remove(trouble);
        say("heal: %s", trouble.text());
    }

    /** Heals each active fault of the handle, retrying because a busy node may miss the request. */
    private void healAll(FaultHandle trouble) {
        while (!trouble.made().isEmpty()) {
            Cluster.ActiveFault fault = trouble.made().get(0);
            String[] problem = {""};
            boolean healed = until(() -> (problem[0] = problem(fault::heal)) == null, lenient(HEAL_MS));
            expect(healed, "'kvctl heal " + fault.id() + "' to succeed", problem[0]);
            trouble.made().remove(0);
        }
    }

    /** Returns the ids of all active faults that the current test case has injected. */
    Set<String> faults() {
        Set<String> ids = new LinkedHashSet<>();
        troubles.forEach(trouble -> trouble.made().forEach(fault -> ids.add(fault.id())));
        return ids;
    }

    /** Runs an action and returns its error message, or null if it succeeded. */
    private static String problem(Runnable deed) {
        try {
            deed.run();
            return null;
        } catch (UserException | KvException e) {
            return e.getMessage();
        }
    }

    private void must(String what, Runnable deed) {
        checkStopped();
        String problem = problem(deed);
        expect(problem == null, what + " to succeed", problem);
    }

    /**
     * Makes one best-effort attempt to heal the faults of the current test case and to restart the nodes that it
     * killed.
     */
    void repair() {
        healFaults();
        // Starting a node that is already running fails with a conflict, which is ignored.
        dead.forEach(node -> problem(() -> cluster.start(List.of(node))));
    }

    /**
     * Sends a heal request for every active fault and ignores errors. It can be repeated, because a busy node may have
     * missed the previous request.
     */
    void healFaults() {
        troubles.forEach(trouble -> trouble.made().forEach(fault -> problem(fault::heal)));
    }

    // --- processes ---

    /** Kills the given nodes and returns the time of the kill, measured by {@link #nowNs}. */
    public long kill(Collection<String> nodes) {
        long sinceNs = nowNs();
        dead.addAll(nodes);
        must("'kill " + String.join(" ", nodes) + "'", () -> cluster.kill(nodes));
        say("kill -9 %s", GroupFixture.list(nodes));
        return sinceNs;
    }

    /**
     * Starts the given nodes and waits until they respond. The original test suites set no time limit for this, so the
     * timeout is generous.
     */
    public void start(Collection<String> nodes) {
        if (nodes.isEmpty()) {
            return;
        }
        long fromNs = nowNs();
        must("'start " + String.join(" ", nodes) + "'", () -> cluster.start(nodes));
        boolean up = until(() -> look().answers().keySet().containsAll(nodes), lenient(START_MS));
        expect(
                up,
                GroupFixture.list(nodes) + " to respond after the start",
                "no response in " + Durations.format(lenient(START_MS)));
        dead.removeAll(nodes);
        for (FaultHandle lossy : troubles) {
            // Delay and drop faults are held by the sending node and are lost when its process exits.
            if (nodes.stream().anyMatch(lossy.between()::contains)) {
                healAll(lossy);
                inject(lossy);
            }
        }
        say("start %s: ready after %s", GroupFixture.list(nodes), Durations.format(msSince(fromNs)));
    }

    /** Waits until every replica of every node knows its leader. */
    public void joined() {
        boolean joined = until(
                () -> {
                    Survey seen = look();
                    return nodes().stream().allMatch(seen::joined);
                },
                lenient(START_MS));
        expect(joined, "a leader for every replica", "not within " + Durations.format(lenient(START_MS)));
    }

    public Set<String> dead() {
        return Set.copyOf(dead);
    }

    // --- cleanup after a case ---

    /**
     * Stops the workloads of the current test case, waits for the shared client's requests in flight, and closes the
     * clients that the case created.
     */
    void stopLoads() {
        atEnd.forEach(Runnable::run);
        atEnd.clear();
        until(() -> client.inFlight() == 0, 2 * lenient(CLIENT_MS));
        clients.forEach(KvClient::close);
        clients.clear();
    }

    /** Clears the record of injected faults and killed nodes after the teardown has healed and restarted them. */
    void forget() {
        troubles.clear();
        dead.clear();
    }

    public void close() {
        clients.forEach(KvClient::close);
        client.close();
    }
}
