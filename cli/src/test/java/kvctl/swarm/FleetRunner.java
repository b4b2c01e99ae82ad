package kvctl.swarm;

import com.sun.management.UnixOperatingSystemMXBean;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import kvctl.client.KvClient;
import kvctl.client.KvException;
import kvctl.protocol.KeyEvent;

/**
 * Connects the scenario's {@link Fleet}, and checks that it receives the changes of a {@link ChangeFeed}. If the nodes
 * must accept the whole fleet, it connects before the load. Otherwise most of it connects afterwards, because a full
 * node would refuse the clients of the load.
 */
final class FleetRunner implements AutoCloseable {
    /** The limit on open files that the largest fleet needs, in the test and in a node. */
    private static final long MIN_OPEN_FILES = 16_384;

    /** The number of clients that connect before the load if the capacity is not guaranteed. */
    private static final int MAX_EARLY_CLIENTS = 60;

    private static final int NATIVE_CLIENTS = 16;

    /** Stays below the number of unauthenticated connections at which a node evicts the oldest. */
    private static final int MAX_CONNECTING_SOCKETS = 128;

    /** After this many refusals of one type of client, further attempts would show nothing new. */
    private static final int MAX_REFUSALS = 50;

    /** A slow machine connects fewer sockets instead of failing or taking longer. */
    private static final Duration CONNECT_TIME = Duration.ofSeconds(15);

    private static final int MAX_UPLOADS = 2_000;
    private static final int QUIET_CHANGES = 6;
    private static final int MAX_DELIVERIES_PER_SECOND = 10_000;

    private final RunContext run;
    private final Fleet fleet;
    private final SplittableRandom random;
    private final ChangeFeed feed;
    private final EventLoopGroup eventLoop = new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
    private final FleetContext context;
    private final Workers writer;
    private final List<KvClient> nativeClients = new ArrayList<>();
    private final List<FleetClient> started = new ArrayList<>();
    private final List<String> timings = new ArrayList<>();
    private List<FleetClient> lateClients = List.of();
    private volatile boolean hasLoadStarted;
    private volatile boolean isFeedStopped;

    FleetRunner(RunContext run, SplittableRandom random) {
        this.run = run;
        this.fleet = run.scenario().fleet();
        this.random = random;
        this.feed = new ChangeFeed(run, random.split());
        boolean isGuaranteed = run.scenario().layout().hasDefaultCapacity() && maxOpenFiles() >= MIN_OPEN_FILES;
        this.context = new FleetContext(run, feed, eventLoop, isGuaranteed, () -> hasLoadStarted);
        this.writer = new Workers(run.violations());
    }

    /** Returns the test's limit on open files, which the nodes inherit. */
    private static long maxOpenFiles() {
        return ((UnixOperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean()).getMaxFileDescriptorCount();
    }

    void connectBeforeLoad() {
        List<FleetClient> clients = new ArrayList<>(createNativeWatches());
        clients.addAll(createSockets());
        Collections.shuffle(clients, new Random(random.nextLong()));
        int early = context.isCapacityGuaranteed() ? clients.size() : Math.min(MAX_EARLY_CLIENTS, clients.size());
        lateClients = clients.subList(early, clients.size());
        connectAndCheck(clients.subList(0, early));
    }

    private List<FleetClient> createNativeWatches() {
        List<FleetClient> watches = new ArrayList<>();
        for (int i = 0; i < fleet.keyWatches() + fleet.prefixWatches(); i++) {
            if (i < NATIVE_CLIENTS) {
                nativeClients.add(run.cluster().newClient(Probe.MAX_WAIT));
            }
            KvClient client = nativeClients.get(i % NATIVE_CLIENTS);
            watches.add(
                    i < fleet.keyWatches()
                            ? new NativeWatchClient(context, client, KeyEvent.Scope.KEY, key(i))
                            : new NativeWatchClient(context, client, KeyEvent.Scope.PREFIX, ChangeFeed.PREFIX));
        }
        return watches;
    }

    private List<FleetClient> createSockets() {
        Fleet.Sockets counts = fleet.sockets();
        List<FleetClient> sockets = new ArrayList<>();
        for (int i = 0; i < counts.httpWatches(); i++) {
            sockets.add(
                    i % 2 == 0
                            ? new HttpWatchClient(context, i % counts.nodes(), KeyEvent.Scope.KEY, key(i / 2))
                            : new HttpWatchClient(
                                    context, i % counts.nodes(), KeyEvent.Scope.PREFIX, ChangeFeed.PREFIX));
        }
        for (int i = 0; i < counts.subscribers(); i++) {
            sockets.add(new SubscriberClient(context, i % counts.nodes(), i % 2 == 0 ? key(i / 2) : ChangeFeed.PREFIX));
        }
        List<Protocol> protocols = List.of(Protocol.values());
        for (int i = 0; i < counts.idleConnections(); i++) {
            sockets.add(
                    new IdleClient(context, i % counts.nodes(), protocols.get(i / counts.nodes() % protocols.size())));
        }
        long maxSockets = maxOpenFiles() >= MIN_OPEN_FILES ? sockets.size() : maxOpenFiles() / 2;
        return sockets.stream().limit(maxSockets).toList();
    }

    private String key(int index) {
        return ChangeFeed.key(index % fleet.keys());
    }

    /** Connects clients, makes a few changes one at a time, and checks that the nodes can still be administered. */
    private void connectAndCheck(List<FleetClient> clients) {
        if (clients.isEmpty()) {
            return;
        }
        long startNs = System.nanoTime();
        Stream.concat(Stream.of(feed.client()), nativeClients.stream()).forEach(this::connectToAllNodes);
        clients.stream().filter(NativeWatchClient.class::isInstance).forEach(this::start);
        boolean isUpToDate = awaitUpToDate(Connection.CLIENT_TIMEOUT);
        if (isUpToDate) {
            connectSockets(
                    clients.stream().filter(SocketClient.class::isInstance).toList());
            isUpToDate = awaitUpToDate(Connection.CLIENT_TIMEOUT);
        }
        long connectedNs = System.nanoTime();
        for (int i = 0; i < QUIET_CHANGES && isUpToDate && !run.isAborted(); i++) {
            feed.makeChange();
            isUpToDate = awaitUpToDate(Probe.MAX_WAIT);
        }
        timings.add(clients.size() + " connected in " + TimeUnit.NANOSECONDS.toMillis(connectedNs - startNs)
                + " ms, changes took " + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - connectedNs) + " ms");
        checkAdministration();
    }

    /** Opens the client's connections now, because a node that is full later may refuse them. */
    private void connectToAllNodes(KvClient client) {
        for (int nodeId = 1; nodeId <= run.cluster().nodes().size(); nodeId++) {
            try {
                client.await(client.admin().statusAsync(nodeId));
            } catch (KvException e) {
                run.violations().add(Property.PROGRESS, "n" + nodeId + " does not respond: " + e.getMessage());
                return;
            }
        }
    }

    private void start(FleetClient client) {
        started.add(client);
        eventLoop.execute(client::start);
    }

    private void connectSockets(List<FleetClient> sockets) {
        long deadlineNs = System.nanoTime() + CONNECT_TIME.toNanos();
        List<FleetClient> connecting = new ArrayList<>();
        Map<String, Integer> refusals = new HashMap<>();
        for (FleetClient socket : sockets) {
            boolean mayConnect = Workers.awaitCondition(Duration.ofNanos(deadlineNs - System.nanoTime()), () -> {
                connecting.removeIf(each -> {
                    FleetClient.State state = each.state();
                    refusals.merge(each.type, state == FleetClient.State.REFUSED ? 1 : 0, Integer::sum);
                    return state != FleetClient.State.NEW && state != FleetClient.State.CONNECTING;
                });
                return connecting.size() < MAX_CONNECTING_SOCKETS;
            });
            if (!mayConnect || run.isAborted()) {
                return;
            }
            if (refusals.getOrDefault(socket.type, 0) < MAX_REFUSALS) {
                connecting.add(socket);
                start(socket);
            }
        }
    }

    /** Waits until every client that has not ended is established and has received all events. */
    private boolean awaitUpToDate(Duration timeout) {
        List<FleetClient> behind = new ArrayList<>(started);
        Workers.awaitCondition(timeout, () -> {
            behind.removeIf(client -> client.describeBacklog() == null);
            return behind.isEmpty() || run.isAborted();
        });
        List<String> backlogs = behind.stream()
                .map(FleetClient::describeBacklog)
                .filter(Objects::nonNull)
                .toList();
        if (!backlogs.isEmpty() && !run.isAborted()) {
            run.violations()
                    .add(
                            Property.WATCH,
                            backlogs.size() + " of " + started.size() + " clients are still waiting after "
                                    + timeout.toSeconds() + " s; one " + backlogs.get(0));
        }
        return backlogs.isEmpty();
    }

    private void checkAdministration() {
        for (String node : run.cluster().nodes()) {
            Metrics metrics = awaitMetrics(node);
            if (!metrics.isAvailable() && !run.isAborted()) {
                run.violations()
                        .add(Property.ADMINISTRATION, node + " does not serve its metrics: " + metrics.failure());
                break;
            }
        }
        // This command needs the admin token, and fails unless every node responds.
        BackgroundRunner.run(
                run, List.of("faults", "--timeout", Probe.MAX_WAIT.toSeconds() + "s"), Property.ADMINISTRATION);
    }

    private Metrics awaitMetrics(String node) {
        long startNs = System.nanoTime();
        Metrics metrics = run.cluster().fetchMetrics(node, Probe.MAX_WAIT);
        while (!metrics.isAvailable() && !run.isAborted() && System.nanoTime() - startNs < Probe.MAX_WAIT.toNanos()) {
            Workers.pause();
            metrics = run.cluster().fetchMetrics(node, Probe.MAX_WAIT);
        }
        return metrics;
    }

    /** Starts making changes in the background, at a rate that leaves most of the CPU to the load. */
    void startChanges() {
        hasLoadStarted = true;
        if (fleet.equals(Fleet.NONE)) {
            return;
        }
        Duration interval = Duration.ofMillis(Math.max(50, 1000L * started.size() / MAX_DELIVERIES_PER_SECOND));
        writer.start("change-feed", () -> {
            do {
                feed.makeChange();
            } while (!Workers.awaitCondition(interval, () -> isFeedStopped || run.isAborted()));
        });
    }

    /** Stops making changes, and waits until they have been delivered. */
    void finishChanges() {
        isFeedStopped = true;
        if (!Workers.awaitCondition(Connection.CLIENT_TIMEOUT, () -> writer.runningCount() == 0 || run.isAborted())) {
            run.violations().add(Property.PROGRESS, "the last change of the watched keys did not complete");
        }
        awaitUpToDate(Connection.CLIENT_TIMEOUT);
    }

    /** Connects the rest of the fleet, and starts the uploads, which would block the large writes of a load. */
    void connectAfterLoad() {
        if (fleet.resumesWatches()) {
            feed.checkWatchesResume();
        }
        connectAndCheck(lateClients);
        if (fleet.sockets().startsUploads()) {
            started.stream()
                    .filter(IdleClient.class::isInstance)
                    .limit(MAX_UPLOADS)
                    .forEach(client -> eventLoop.execute(((IdleClient) client)::startUpload));
            eventLoop.submit(() -> {}).syncUninterruptibly();
            checkAdministration();
        }
    }

    /** Returns the number of clients in each state, and the times that the fleet took. */
    String describe() {
        Map<String, Map<FleetClient.State, Integer>> counts = new TreeMap<>();
        started.forEach(client ->
                counts.computeIfAbsent(client.type, unused -> new TreeMap<>()).merge(client.state(), 1, Integer::sum));
        return counts + "; " + String.join("; ", timings);
    }

    @Override
    public void close() {
        isFeedStopped = true;
        eventLoop.submit(() -> started.forEach(FleetClient::end)).syncUninterruptibly();
        feed.close();
        nativeClients.forEach(KvClient::close);
        writer.join();
        eventLoop.shutdownGracefully(0, 0, TimeUnit.SECONDS).syncUninterruptibly();
    }
}
