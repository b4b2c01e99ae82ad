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
 * The cluster in the hands of a case: clients, faults, processes, changes of its groups. Whether its nodes run or are
 * simulated, a case can't tell. One thread; a case that is interrupted ends at its next wait.
 */
public final class TestContext {
    /** The names of all groups that cases let join begin so. */
    public static final String GROUP = "verify-";

    private static final int LOOK_MS = 400;
    private static final long STEP_MS = 15;
    private static final long CLIENT_MS = 10_000;
    private static final long START_MS = 180_000;

    /** A node that runs answers by then, however busy the machine is. */
    private static final long ANSWER_MS = 20_000;

    private static final int ASK_MS = 2_000;
    private static final long HEAL_MS = 10_000;

    /** What is awaited by who only lets time pass. */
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
     * What the user chose.
     *
     * @param run a number that no other run has on this cluster
     * @param seed of all that is drawn
     * @param full the suite's own durations, not those for a classroom
     * @param patience all bounds of time are multiplied by it
     */
    public record Options(long run, long seed, boolean full, double patience) {}

    /** @param stopped whether the user wants an end */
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

    /** A case begins: the same seed and case make the same choices, whatever was before. */
    public void begin(Scenario scenario) {
        name = scenario.name();
        random = new SplittableRandom(
                options.seed() ^ ((long) scenario.fullName().hashCode() << 32));
        journal.begin();
    }

    // --- talking ---

    public void say(String format, Object... words) {
        journal.say(String.format(Locale.ROOT, format, words));
    }

    public void count(String figure, long value) {
        journal.figures().add(figure.replace(' ', '_'), value);
    }

    public void bytes(String figure, long value) {
        count(figure + "_bytes", value);
    }

    /** A time, and the most that it may be: a {@link #bound}. @throws Failed if it took longer */
    public void within(String figure, long ms, long mostMs) {
        String key = figure.replace(' ', '_') + "_ms";
        journal.figures().bound(key, mostMs);
        count(key, ms);
        if (ms > mostMs) {
            throw late(figure + " within " + Durations.text(mostMs), Durations.text(ms));
        }
    }

    /** A time for which the suite has no bound. */
    public void took(String figure, long ms) {
        count(figure + "_ms", ms);
    }

    /** @throws Failed unless so */
    public void expect(boolean asItMustBe, String expected, String seen) {
        if (!asItMustBe) {
            throw late(expected, seen);
        }
    }

    /** As above, about data: that it is lost, doubled or stale. */
    public void promise(boolean kept, String expected, String seen) {
        if (!kept) {
            throw new Failed(expected, seen, "kvctl status; kvctl cluster logs NODE", true);
        }
    }

    private static Failed late(String expected, String seen) {
        return new Failed(expected, seen, "kvctl status; kvctl cluster logs NODE", false);
    }

    // --- time and chance ---

    /** Something for a classroom, or as in the suite. */
    public int pick(int classroom, int suite) {
        return options.full() ? suite : classroom;
    }

    public RandomGenerator random() {
        return random;
    }

    /** A bound of the suite with the user's patience. */
    public long bound(long ms) {
        return Math.round(ms * options.patience());
    }

    /** A time that is given to what is no promise; patience does not shorten it. */
    public long lenient(long ms) {
        return Math.round(ms * Math.max(1, options.patience()));
    }

    public void sleep(long ms) {
        until(() -> false, ms);
    }

    /** @return false if it is not so after {@code ms} */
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

    /** @return false if it has not come to an end after {@code ms} */
    private boolean await(CompletableFuture<?> end, long ms) {
        try {
            return cluster.await(end, ms);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Skipped("interrupted");
        }
    }

    /** An answer. @throws Failed if there is none in time, or an error */
    public <T> T await(CompletableFuture<T> future, String what) {
        try {
            return answer(future, what);
        } catch (KvException e) {
            throw late("an answer to " + what, e.getMessage());
        }
    }

    /** As above. @throws KvException if the answer is an error */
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

    /** For clients that rest between two requests. */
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

    /** From now on the user can't interrupt: something is set right. */
    void uninterruptible(boolean on) {
        uninterruptible = on;
    }

    // --- what there is ---

    /** In the order of the topology. */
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

    /** Those that are not in the controller first. */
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

    /** What all nodes say now. */
    public Survey look() {
        return cluster.look(nodes(), LOOK_MS);
    }

    /** What these nodes say, which run. @throws Failed if one of them does not answer */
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

    /** Who owns what now, as far as a node knows. @throws Failed if none answers */
    public ShardMap map() {
        ShardMap[] map = {null};
        boolean known = until(() -> (map[0] = look().map()) != null, lenient(ANSWER_MS));
        expect(known, "an answer from a node", "none");
        return map[0];
    }

    public Cluster cluster() {
        return cluster;
    }

    /** Configurations, and who changes them. */
    public Configurations controller() {
        return controller;
    }

    /** Nodes that others don't reach now, because of this case. */
    public Set<String> away() {
        Set<String> away = new LinkedHashSet<>(dead);
        troubles.forEach(trouble -> away.addAll(trouble.away()));
        return away;
    }

    /**
     * A group of so many servers: one that is there, or one that joins for the cases of this run, or, where there are
     * not so many nodes, a smaller one.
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

    /** Groups that stay until the end of the run. */
    Set<String> kept() {
        return kept;
    }

    // --- clients ---

    /** For all; its requests have ten seconds. */
    public KvClient client() {
        return client;
    }

    /** One beside a node: it reaches the others as that node does. */
    public KvClient clientAt(String node, long timeoutMs) {
        return connect(node, timeoutMs);
    }

    /** One with more or less time for a request. */
    public KvClient client(long timeoutMs) {
        return connect(null, timeoutMs);
    }

    private KvClient connect(String place, long timeoutMs) {
        KvClient made = cluster.client(place, timeoutMs);
        clients.add(made);
        return made;
    }

    /** Done when the case ends, however it does: a load that nobody stopped would go on. */
    public void atEnd(Runnable stop) {
        atEnd.add(stop);
    }

    /** Keys with names of their own; a case adds them, and they are deleted with the others. */
    public Set<String> named() {
        return named;
    }

    /** All other keys of this run begin so, and no others. */
    public String prefix() {
        return prefix;
    }

    /** A key of that shard that no other case has. */
    byte[] key(int shardId, String word) {
        for (int i = 0; ; i++) {
            byte[] key = bytes(prefix + name + ":{" + i + "}" + word);
            if (Shards.of(key, shards()) == shardId) {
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

    /** Those that were answered. */
    public static long done(Collection<? extends CompletableFuture<?>> futures) {
        return futures.stream()
                .filter(future -> future.isDone() && !future.isCompletedExceptionally())
                .count();
    }

    // --- faults ---

    /**
     * Makes faults.
     *
     * @param text what they come to, for people, and {@code where}
     * @param away nodes that are cut off by them
     */
    FaultHandle trouble(String text, String where, List<String> away, FaultSpec... faults) {
        return trouble(new FaultHandle(this, text, away, List.of(), all -> List.of(faults)), where);
    }

    /** As above, of messages between nodes that may be killed. @param faults of those that are there */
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

    /** For {@link FaultHandle}. */
    void heal(FaultHandle trouble) {
        healAll(trouble);
        troubles.remove(trouble);
        say("heal: %s", trouble.text());
    }

    /** Who was busy may have missed it. */
    private void healAll(FaultHandle trouble) {
        while (!trouble.made().isEmpty()) {
            Cluster.ActiveFault fault = trouble.made().get(0);
            String[] problem = {""};
            boolean healed = until(() -> (problem[0] = problem(fault::heal)) == null, lenient(HEAL_MS));
            expect(healed, "'kvctl heal " + fault.id() + "' to succeed", problem[0]);
            trouble.made().remove(0);
        }
    }

    /** Ids of all that is in force because of this case. */
    Set<String> faults() {
        Set<String> ids = new LinkedHashSet<>();
        troubles.forEach(trouble -> trouble.made().forEach(fault -> ids.add(fault.id())));
        return ids;
    }

    /** @return what is wrong; null if it was done */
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

    /** Whatever is broken because of this case is set right, as far as that is possible at once. */
    void repair() {
        healFaults();
        dead.forEach(node -> problem(() -> cluster.start(List.of(node)))); // A conflict if it runs.
    }

    /** Who was busy the last time may have missed it. */
    void healFaults() {
        troubles.forEach(trouble -> trouble.made().forEach(fault -> problem(fault::heal)));
    }

    // --- processes ---

    /** @return when, by {@link #nowNs} */
    public long kill(Collection<String> nodes) {
        long sinceNs = nowNs();
        dead.addAll(nodes);
        must("'kill " + String.join(" ", nodes) + "'", () -> cluster.kill(nodes));
        say("kill -9 %s", GroupFixture.list(nodes));
        return sinceNs;
    }

    /** Starts them, and waits until they answer, for which no suite has a bound. */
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
                "no response in " + Durations.text(lenient(START_MS)));
        dead.removeAll(nodes);
        for (FaultHandle lossy : troubles) { // What is late or lost is so at the sender, and ends with its process.
            if (nodes.stream().anyMatch(lossy.between()::contains)) {
                healAll(lossy);
                inject(lossy);
            }
        }
        say("start %s: ready after %s", GroupFixture.list(nodes), Durations.text(msSince(fromNs)));
    }

    /** Waits until every replica of every node knows its leader. */
    public void joined() {
        boolean joined = until(
                () -> {
                    Survey seen = look();
                    return nodes().stream().allMatch(seen::joined);
                },
                lenient(START_MS));
        expect(joined, "a leader for every replica", "not within " + Durations.text(lenient(START_MS)));
    }

    public Set<String> dead() {
        return Set.copyOf(dead);
    }

    // --- the end of a case ---

    /** Ends the case's loads and clients. */
    void stopLoads() {
        atEnd.forEach(Runnable::run);
        atEnd.clear();
        until(() -> client.inFlight() == 0, 2 * lenient(CLIENT_MS));
        clients.forEach(KvClient::close);
        clients.clear();
    }

    /** All faults were healed and all nodes started by another. */
    void forget() {
        troubles.clear();
        dead.clear();
    }

    public void close() {
        clients.forEach(KvClient::close);
        client.close();
    }
}
