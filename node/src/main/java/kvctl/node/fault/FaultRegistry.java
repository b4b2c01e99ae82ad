package kvctl.node.fault;

import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.protocol.Response;
import kvctl.storage.common.DiskFaultHook;
import org.jspecify.annotations.Nullable;

/**
 * The registry of a node's active injected faults (HAZARDS A10). Faults are changed only on the event loop that serves
 * the node's clients, and a new fault has taken effect on every connection before it is acknowledged. Any thread
 * may query them. Faults expire by the node's own monotonic clock, and do not outlive its process.
 */
public final class FaultRegistry {
    private static final long GOLDEN_RATIO_GAMMA = 0x9E3779B97F4A7C15L;

    private final int selfId;
    private volatile int maxNodeId;
    private final boolean enabled;
    private final Map<String, InjectedFault> injected = new LinkedHashMap<>(); // Accessed only on the event loop.
    private final Set<PartitionFilter> filters = ConcurrentHashMap.newKeySet();
    private final ReceivedProbeHistory probes = new ReceivedProbeHistory();
    private final DiskFaultInjector disk = new DiskFaultInjector();
    private final AtomicLong delayedBytes = new AtomicLong();
    private volatile ActiveRules active;
    private volatile @Nullable ActiveFault replyDropRule;
    private volatile ClockSkew skew = ClockSkew.NONE;
    private volatile Timer timer = new EventLoopTimer(null);
    private NetworkListener listener;
    private boolean supportsOnlyLinkFaults;
    private boolean usesByteStreams;
    private BooleanSupplier linkTrafficCheck = () -> true;

    /** Callbacks into the node's network layer, which are invoked on the event loop. */
    public interface NetworkListener {
        /** Called after the set of active faults has changed. */
        void onFaultsChanged();

        /** Sends a connectivity probe to another node. */
        void sendProbe(int to, long number);

        /**
         * Runs the action, on any thread, once a separate event loop for peers has applied the changed faults and has
         * called select.
         */
        default void runAfterPeerSocketsClosed(Runnable action) {
            action.run();
        }
    }

    /** Provides the clock by which faults expire, and schedules tasks on the event loop. */
    public interface Timer {
        long nowMs();

        void schedule(long delayMs, Runnable task);
    }

    /**
     * A timer backed by the system's monotonic clock and a real event loop.
     *
     * @param eventLoop the event loop, or null before the node has started
     */
    private record EventLoopTimer(@Nullable ScheduledExecutorService eventLoop) implements Timer {
        @Override
        public long nowMs() {
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
        }

        @Override
        public void schedule(long delayMs, Runnable task) {
            eventLoop.schedule(task, delayMs, TimeUnit.MILLISECONDS);
        }
    }

    private record InjectedFault(
            Request.InjectFault request, long injectedAtMs, long expiresAtMs, List<ActiveFault> rules) {
        boolean isReservation() {
            return request.id().startsWith(FaultStatus.RESERVATION_PREFIX);
        }
    }

    /**
     * An immutable view of the active faults that any thread may read. The arrays are indexed by node id and contain
     * null for links without faults.
     */
    private record ActiveRules(
            LinkFaultRules[] messages,
            LinkFaultRules[] inbound,
            LinkFaultRules[] outbound,
            Map<String, String> descriptions) {
        static ActiveRules empty() {
            return new ActiveRules(new LinkFaultRules[0], new LinkFaultRules[0], new LinkFaultRules[0], Map.of());
        }
    }

    /**
     * Creates a registry with no active faults.
     *
     * @param maxNodeId the highest node id; ids start at 1
     * @param enabled whether the node was started with fault injection enabled
     */
    public FaultRegistry(int selfId, int maxNodeId, boolean enabled) {
        this.selfId = selfId;
        this.maxNodeId = maxNodeId;
        this.enabled = enabled;
        this.active = ActiveRules.empty();
    }

    /** Returns a registry for a node with fault injection disabled. It never contains any faults. */
    public static FaultRegistry createDisabled() {
        return new FaultRegistry(0, 0, false);
    }

    /**
     * Creates a registry that supports only link faults. It is used for external programs, whose disk and clock kvctl
     * cannot control.
     */
    public static FaultRegistry withLinkFaultsOnly(int selfId, int maxNodeId) {
        FaultRegistry faults = new FaultRegistry(selfId, maxNodeId, true);
        faults.supportsOnlyLinkFaults = true;
        return faults;
    }

    /** Creates a registry for an external program whose links carry byte streams without message boundaries. */
    public static FaultRegistry forByteStreamLinks(int selfId, int maxNodeId) {
        FaultRegistry faults = withLinkFaultsOnly(selfId, maxNodeId);
        faults.usesByteStreams = true;
        return faults;
    }

    boolean hasByteStreamLinks() {
        return usesByteStreams;
    }

    /**
     * Sets the check for whether any traffic has passed through the links that faults affect. An external program can
     * bypass these links by connecting to its peers directly. Must be called on the event loop.
     */
    public void setLinkTrafficCheck(BooleanSupplier check) {
        linkTrafficCheck = check;
    }

    boolean hasSeenLinkTraffic() {
        return linkTrafficCheck.getAsBoolean();
    }

    boolean supportsOnlyLinkFaults() {
        return supportsOnlyLinkFaults;
    }

    /**
     * Attaches the registry to the event loop and the network layer. Must be called before the first connection is
     * opened.
     */
    public void start(ScheduledExecutorService eventLoop, NetworkListener newListener) {
        start(new EventLoopTimer(eventLoop), newListener);
    }

    void start(Timer newTimer, NetworkListener newListener) {
        timer = newTimer;
        listener = newListener;
    }

    /** Raises the highest known node id, because nodes may have been added to the cluster. */
    public void raiseMaxNodeId(int highestId) {
        maxNodeId = Math.max(maxNodeId, highestId);
    }

    public boolean isEnabled() {
        return enabled;
    }

    // --- queries, safe on any thread ---

    /**
     * Returns the fault rules for messages to another node, or null if there are none. Only the node's main loop may
     * use their random sources.
     */
    public @Nullable LinkFaultRules messageRulesTo(int nodeId) {
        return rulesForNode(active.messages, nodeId);
    }

    /**
     * Returns the fault rules for traffic from another node, or null if there are none. They apply to that peer's bytes
     * and to the requests of clients co-located with it. Only the network event loop may use their random sources.
     */
    public @Nullable LinkFaultRules inboundRulesFrom(int nodeId) {
        return rulesForNode(active.inbound, nodeId);
    }

    /**
     * Returns the fault rules for traffic to another node, or null if there are none. They apply to the bytes sent to
     * that peer and to the responses to clients co-located with it. Only the network event loop may use their random
     * sources.
     */
    public @Nullable LinkFaultRules outboundRulesTo(int nodeId) {
        return rulesForNode(active.outbound, nodeId);
    }

    /** Returns whether any fault applies to the traffic to or from another node. */
    public boolean hasLinkFaultsWith(int nodeId) {
        return inboundRulesFrom(nodeId) != null || outboundRulesTo(nodeId) != null;
    }

    public boolean isLinkCutTo(int nodeId) {
        LinkFaultRules rules = outboundRulesTo(nodeId);
        return rules != null && rules.isCut();
    }

    public boolean isLinkCutFrom(int nodeId) {
        LinkFaultRules rules = inboundRulesFrom(nodeId);
        return rules != null && rules.isCut();
    }

    private static @Nullable LinkFaultRules rulesForNode(LinkFaultRules[] rules, int nodeId) {
        return nodeId < rules.length ? rules[nodeId] : null;
    }

    /** Returns whether a {@link Fault.DropReplies} rule discards the response to a request, and counts the hit if so. */
    public boolean dropsResponse(Request request, Response response) {
        ActiveFault rule = replyDropRule;
        if (rule == null || response instanceof Response.Refused || !readsOrWritesKeys(request)) {
            return false;
        }
        rule.recordHit();
        return true;
    }

    private static boolean readsOrWritesKeys(Request request) {
        return request.isKeyWrite()
                || request instanceof Request.Get
                || request instanceof Request.GetMany
                || request instanceof Request.Scan
                || request instanceof Request.MergedScan;
    }

    /** Returns the ids of all active faults, in the order in which they were injected. */
    public List<String> activeFaultIds() {
        return List.copyOf(active.descriptions.keySet());
    }

    /** Returns one string per active fault, in injection order, consisting of its id, a space and its description. */
    public Collection<String> activeFaultDescriptions() {
        return active.descriptions.values();
    }

    /**
     * Returns the time that the node's timers see, with clock faults applied, when the real clock reads {@code realMs}.
     */
    public long toSkewedTimeMs(long realMs) {
        return skew.toSkewedMs(realMs);
    }

    public DiskFaultHook diskFaultHook() {
        return disk;
    }

    /** Records that a connectivity probe from another node has reached this node's main loop. */
    public void recordProbeArrival(int from, long number) {
        probes.recordArrival(from, number, nowMs());
    }

    DiskFaultInjector diskFaultInjector() {
        return disk;
    }

    AtomicLong delayedBytesCounter() {
        return delayedBytes;
    }

    // --- request handling, on the event loop ---

    int selfId() {
        return selfId;
    }

    int maxNodeId() {
        return maxNodeId;
    }

    ReceivedProbeHistory receivedProbes() {
        return probes;
    }

    void sendProbe(int to, long number) {
        listener.sendProbe(to, number);
    }

    /**
     * Returns the number of active rules, excluding those of the fault with the given id. Returns -1 if that fault is
     * new and the limit on faults has been reached.
     */
    int countRulesOfOtherFaults(String id) {
        if (injected.size() >= Limits.MAX_ACTIVE_FAULTS && !injected.containsKey(id)) {
            return -1;
        }
        int rules = 0;
        for (InjectedFault each : injected.values()) {
            rules += each.request.id().equals(id) ? 0 : each.rules.size();
        }
        return rules;
    }

    void inject(Request.InjectFault request) {
        SplittableRandom random = new SplittableRandom(request.seed() + selfId * GOLDEN_RATIO_GAMMA);
        List<ActiveFault> rules = new ArrayList<>();
        for (Fault fault : request.rules()) {
            rules.add(new ActiveFault(fault, random.split()));
        }
        long nowMs = nowMs();
        long expiresAtMs = request.forMs() == 0 ? Long.MAX_VALUE : nowMs + request.forMs();
        injected.remove(request.id());
        injected.put(request.id(), new InjectedFault(request, nowMs, expiresAtMs, rules));
        refreshActiveRules();
        if (request.forMs() > 0) {
            timer.schedule(request.forMs(), this::removeExpired);
        }
    }

    /**
     * Runs the action once the operating system has closed the sockets that were just closed in Java. The JDK keeps a
     * socket that is registered with a selector open until the next select call, and until then the operating system
     * keeps sending. The event loop always calls select before a task that becomes due after the currently running
     * ones.
     */
    void runAfterSocketsClosed(Runnable action) {
        listener.runAfterPeerSocketsClosed(() -> timer.schedule(1, () -> timer.schedule(1, action)));
    }

    /** Removes the fault with the given id, or all faults if the id is empty. */
    void heal(String id) {
        if (injected.keySet().removeIf(each -> id.isEmpty() || each.equals(id))) {
            refreshActiveRules();
        }
    }

    /**
     * Removes the faults whose duration has elapsed. Each deadline is checked, because the timer of a replaced fault
     * may fire before its replacement expires.
     */
    private void removeExpired() {
        long nowMs = nowMs();
        if (injected.values().removeIf(each -> each.expiresAtMs <= nowMs)) {
            refreshActiveRules();
        }
    }

    public List<FaultStatus> listFaultStatuses() {
        return toStatuses(faultsWithoutReservations());
    }

    List<FaultStatus> listFaultsAndReservations() {
        return toStatuses(injected.values());
    }

    private List<InjectedFault> faultsWithoutReservations() {
        return injected.values().stream().filter(each -> !each.isReservation()).toList();
    }

    private List<FaultStatus> toStatuses(Collection<InjectedFault> faults) {
        long nowMs = nowMs();
        List<FaultStatus> statuses = new ArrayList<>();
        for (InjectedFault each : faults) {
            statuses.add(new FaultStatus(
                    each.request.id(),
                    each.request.description(),
                    each.request.seed(),
                    nowMs - each.injectedAtMs,
                    each.expiresAtMs == Long.MAX_VALUE ? 0 : Math.max(1, each.expiresAtMs - nowMs),
                    each.rules.stream()
                            .map(rule -> new FaultStatus.Rule(rule.fault(), rule.hitCount(), rule.overflowCount()))
                            .toList()));
        }
        return statuses;
    }

    private void refreshActiveRules() {
        List<ActiveFault> rules = new ArrayList<>();
        Map<String, String> descriptions = new LinkedHashMap<>();
        for (InjectedFault each : faultsWithoutReservations()) {
            String id = each.request.id();
            rules.addAll(each.rules);
            descriptions.put(id, (id + " " + each.request.description()).strip());
        }
        active = new ActiveRules(
                buildLinkRules(rules, true, ActiveFault.TrafficType.MESSAGES),
                buildLinkRules(rules, false, ActiveFault.TrafficType.CLIENTS),
                buildLinkRules(rules, true, ActiveFault.TrafficType.CLIENTS),
                descriptions);
        disk.setActiveRules(rules);
        replyDropRule = rules.stream()
                .filter(rule -> rule.fault() instanceof Fault.DropReplies)
                .findFirst()
                .orElse(null);
        updateClockSkew(rules);
        filters.forEach(PartitionFilter::onFaultsChanged);
        listener.onFaultsChanged();
    }

    /** Builds the fault rules of every outbound or every inbound link, indexed by the id of the remote node. */
    private LinkFaultRules[] buildLinkRules(
            List<ActiveFault> rules, boolean isOutbound, ActiveFault.TrafficType traffic) {
        LinkFaultRules[] linkRules = new LinkFaultRules[maxNodeId + 1];
        for (int other = 1; other <= maxNodeId; other++) {
            int from = isOutbound ? selfId : other;
            int to = isOutbound ? other : selfId;
            List<ActiveFault> matching = rules.stream()
                    .filter(rule -> rule.fault() instanceof Fault.OfLink link && link.from() == from && link.to() == to)
                    .toList();
            linkRules[other] = matching.isEmpty() ? null : new LinkFaultRules(matching, traffic);
        }
        return linkRules;
    }

    private void updateClockSkew(List<ActiveFault> rules) {
        long permille = 1000;
        long jumpMs = 0;
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.ClockJump jump) {
                jumpMs += jump.offsetMs();
            } else if (rule.fault() instanceof Fault.ClockRate rate) {
                permille = Math.max(1, Math.min(Fault.RATE_MAX, permille * rate.permille() / 1000));
            }
        }
        if (permille != skew.ratePermille() || jumpMs != skew.jumpMs()) {
            skew = skew.withRateAndJump(nowMs(), Math.toIntExact(permille), jumpMs);
        }
    }

    void registerPartitionFilter(PartitionFilter filter) {
        filters.add(filter);
    }

    void unregisterPartitionFilter(PartitionFilter filter) {
        filters.remove(filter);
    }

    long nowMs() {
        return timer.nowMs();
    }
}
