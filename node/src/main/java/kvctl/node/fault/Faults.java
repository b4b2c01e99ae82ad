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
import kvctl.protocol.Fault;
import kvctl.protocol.FaultStatus;
import kvctl.protocol.Limits;
import kvctl.protocol.Request;
import kvctl.storage.DiskFaults;

/**
 * The registry of a node's active injected faults (HAZARDS A10). Faults are changed only on the event loop that serves
 * all of the node's connections, so a change has taken effect on every connection before it is acknowledged. Any thread
 * may query them. Faults expire by the node's own monotonic clock, and do not outlive its process.
 */
public final class Faults {
    private static final long GOLDEN = 0x9E3779B97F4A7C15L;

    private final int selfId;
    private volatile int nodes;
    private final boolean enabled;
    private final Map<String, Injected> injected = new LinkedHashMap<>(); // Accessed only on the event loop.
    private final Set<PartitionFilter> gates = ConcurrentHashMap.newKeySet();
    private final Probes probes = new Probes();
    private final DiskFaultInjector disk = new DiskFaultInjector();
    private final AtomicLong heldBytes = new AtomicLong();
    private volatile InForce inForce;
    private volatile Skew skew = Skew.NONE;
    private volatile Timer timer = new OfEventLoop(null);
    private Links links;
    private boolean hasOnlyLinks;
    private boolean hasStreams;

    /** Callbacks into the node's network layer, which are invoked on the event loop. */
    public interface Links {
        /** Called after the set of active faults has changed. */
        void obey();

        /** Sends a connectivity probe to another node. */
        void probe(int to, long number);
    }

    /** Provides the clock by which faults expire, and schedules tasks on the event loop. */
    public interface Timer {
        long nowMs();

        void later(long ms, Runnable task);
    }

    /**
     * A timer backed by the system's monotonic clock and a real event loop.
     *
     * @param eventLoop the event loop, or null before the node has started
     */
    private record OfEventLoop(ScheduledExecutorService eventLoop) implements Timer {
        @Override
        public long nowMs() {
            return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
        }

        @Override
        public void later(long ms, Runnable task) {
            eventLoop.schedule(task, ms, TimeUnit.MILLISECONDS);
        }
    }

    private record Injected(Request.InjectFault request, long sinceMs, long untilMs, List<ActiveFault> rules) {}

    /**
     * An immutable view of the active faults that any thread may read. The arrays are indexed by node id and contain
     * null for links without faults.
     */
    private record InForce(
            LinkRules[] messages, LinkRules[] fromClients, LinkRules[] toClients, Map<String, String> texts) {
        static InForce none() {
            return new InForce(new LinkRules[0], new LinkRules[0], new LinkRules[0], Map.of());
        }
    }

    /**
     * Creates a registry with no active faults.
     *
     * @param maxNodeId the highest node id; ids start at 1
     * @param enabled whether the node was started with fault injection enabled
     */
    public Faults(int selfId, int nodes, boolean enabled) {
        this.selfId = selfId;
        this.nodes = nodes;
        this.enabled = enabled;
        this.inForce = InForce.none();
    }

    /** Returns a registry for a node with fault injection disabled. It never contains any faults. */
    public static Faults off() {
        return new Faults(0, 0, false);
    }

    /**
     * Creates a registry that supports only link faults. It is used for external programs, whose disk and clock kvctl
     * cannot control.
     */
    public static Faults ofLinks(int selfId, int nodes) {
        Faults faults = new Faults(selfId, nodes, true);
        faults.hasOnlyLinks = true;
        return faults;
    }

    /** Creates a registry for an external program whose links carry byte streams without message boundaries. */
    public static Faults ofStreams(int selfId, int nodes) {
        Faults faults = ofLinks(selfId, nodes);
        faults.hasStreams = true;
        return faults;
    }

    boolean hasStreams() {
        return hasStreams;
    }

    boolean hasOnlyLinks() {
        return hasOnlyLinks;
    }

    /**
     * Attaches the registry to the event loop and the network layer. Must be called before the first connection is
     * opened.
     */
    public void start(ScheduledExecutorService eventLoop, Links newLinks) {
        start(new OfEventLoop(eventLoop), newLinks);
    }

    void start(Timer newTimer, Links newLinks) {
        timer = newTimer;
        links = newLinks;
    }

    /** Raises the highest known node id, because nodes may have been added to the cluster. */
    public void know(int highestId) {
        nodes = Math.max(nodes, highestId);
    }

    public boolean enabled() {
        return enabled;
    }

    // --- queries, safe on any thread ---

    /**
     * Returns the fault rules for messages to another node, or null if there are none. Only the node's main loop may
     * use their random sources.
     */
    public LinkRules messagesTo(int nodeId) {
        return at(inForce.messages, nodeId);
    }

    /**
     * Returns the fault rules for traffic from another node, or null if there are none. They apply to that peer's bytes
     * and to the requests of clients co-located with it. Only the network event loop may use their random sources.
     */
    public LinkRules fromClientsAt(int nodeId) {
        return at(inForce.fromClients, nodeId);
    }

    /**
     * Returns the fault rules for traffic to another node, or null if there are none. They apply to the bytes sent to
     * that peer and to the responses to clients co-located with it. Only the network event loop may use their random
     * sources.
     */
    public LinkRules toClientsAt(int nodeId) {
        return at(inForce.toClients, nodeId);
    }

    /** Returns true if the link to the given node is cut. */
    public boolean cutTo(int nodeId) {
        LinkRules rules = toClientsAt(nodeId);
        return rules != null && rules.cut();
    }

    /** Returns true if the link from the given node is cut. */
    public boolean cutFrom(int nodeId) {
        LinkRules rules = fromClientsAt(nodeId);
        return rules != null && rules.cut();
    }

    private static LinkRules at(LinkRules[] rules, int nodeId) {
        return nodeId < rules.length ? rules[nodeId] : null;
    }

    /** Returns the ids of all active faults, in the order in which they were injected. */
    public List<String> ids() {
        return List.copyOf(inForce.texts.keySet());
    }

    /** Returns one string per active fault, in injection order, consisting of its id, a space and its description. */
    public Collection<String> texts() {
        return inForce.texts.values();
    }

    /**
     * Returns the time that the node's timers see, with clock faults applied, when the real clock reads {@code realMs}.
     */
    public long clock(long realMs) {
        return skew.at(realMs);
    }

    public DiskFaults disk() {
        return disk;
    }

    /** Records that a connectivity probe from another node has reached this node's main loop. */
    public void probeArrived(int from, long number) {
        probes.arrived(from, number, nowMs());
    }

    DiskFaultInjector brokenDisk() {
        return disk;
    }

    AtomicLong heldBytes() {
        return heldBytes;
    }

    // --- request handling, on the event loop ---

    int selfId() {
        return selfId;
    }

    int nodes() {
        return nodes;
    }

    Probes probes() {
        return probes;
    }

    void probe(int to, long number) {
        links.probe(to, number);
    }

    /**
     * Returns the number of active rules, excluding those of the fault with the given id. Returns -1 if that fault is
     * new and the limit on faults has been reached.
     */
    int rulesBeside(String id) {
        if (injected.size() >= Limits.MAX_ACTIVE_FAULTS && !injected.containsKey(id)) {
            return -1;
        }
        int rules = 0;
        for (Injected each : injected.values()) {
            rules += each.request.id().equals(id) ? 0 : each.rules.size();
        }
        return rules;
    }

    void inject(Request.InjectFault request) {
        SplittableRandom dice = new SplittableRandom(request.seed() + selfId * GOLDEN);
        List<ActiveFault> rules = new ArrayList<>();
        for (Fault fault : request.rules()) {
            rules.add(new ActiveFault(fault, dice.split()));
        }
        long nowMs = nowMs();
        long untilMs = request.forMs() == 0 ? Long.MAX_VALUE : nowMs + request.forMs();
        injected.remove(request.id());
        injected.put(request.id(), new Injected(request, nowMs, untilMs, rules));
        change();
        if (request.forMs() > 0) {
            timer.later(request.forMs(), this::expire);
        }
    }

    /**
     * Runs the action once the operating system has closed the sockets that were just closed in Java. The JDK keeps a
     * socket that is registered with a selector open until the next select call, and until then the operating system
     * keeps sending. The event loop always calls select before a task that becomes due after the currently running
     * ones.
     */
    void afterSettling(Runnable action) {
        timer.later(1, () -> timer.later(1, action));
    }

    /** Removes the fault with the given id, or all faults if the id is empty. */
    void heal(String id) {
        if (injected.keySet().removeIf(each -> id.isEmpty() || each.equals(id))) {
            change();
        }
    }

    /**
     * Removes the faults whose duration has elapsed. Each deadline is checked, because the timer of a replaced fault
     * may fire before its replacement expires.
     */
    private void expire() {
        long nowMs = nowMs();
        if (injected.values().removeIf(each -> each.untilMs <= nowMs)) {
            change();
        }
    }

    public List<FaultStatus> list() {
        long nowMs = nowMs();
        List<FaultStatus> list = new ArrayList<>();
        for (Injected each : injected.values()) {
            list.add(new FaultStatus(
                    each.request.id(),
                    each.request.description(),
                    each.request.seed(),
                    nowMs - each.sinceMs,
                    each.untilMs == Long.MAX_VALUE ? 0 : Math.max(1, each.untilMs - nowMs),
                    each.rules.stream()
                            .map(rule -> new FaultStatus.Rule(rule.fault(), rule.hits(), rule.lost()))
                            .toList()));
        }
        return list;
    }

    private void change() {
        List<ActiveFault> rules = new ArrayList<>();
        Map<String, String> texts = new LinkedHashMap<>();
        injected.forEach((id, each) -> {
            rules.addAll(each.rules);
            texts.put(id, (id + " " + each.request.description()).strip());
        });
        inForce = new InForce(
                links(rules, true, ActiveFault.Traffic.MESSAGES),
                links(rules, false, ActiveFault.Traffic.CLIENTS),
                links(rules, true, ActiveFault.Traffic.CLIENTS),
                texts);
        disk.obey(rules);
        turnClock(rules);
        gates.forEach(PartitionFilter::obey);
        links.obey();
    }

    /** Builds the fault rules of every outbound or every inbound link, indexed by the id of the remote node. */
    private LinkRules[] links(List<ActiveFault> rules, boolean fromHere, ActiveFault.Traffic traffic) {
        LinkRules[] links = new LinkRules[nodes + 1];
        for (int other = 1; other <= nodes; other++) {
            int from = fromHere ? selfId : other;
            int to = fromHere ? other : selfId;
            List<ActiveFault> ofLink = rules.stream()
                    .filter(rule -> rule.fault() instanceof Fault.OfLink link && link.from() == from && link.to() == to)
                    .toList();
            links[other] = ofLink.isEmpty() ? null : new LinkRules(ofLink, traffic);
        }
        return links;
    }

    private void turnClock(List<ActiveFault> rules) {
        long permille = 1000;
        long jumpMs = 0;
        for (ActiveFault rule : rules) {
            if (rule.fault() instanceof Fault.ClockJump jump) {
                jumpMs += jump.offsetMs();
            } else if (rule.fault() instanceof Fault.ClockRate rate) {
                permille = Math.max(1, Math.min(Fault.RATE_MAX, permille * rate.permille() / 1000));
            }
        }
        if (permille != skew.permille() || jumpMs != skew.jumpMs()) {
            skew = skew.change(nowMs(), Math.toIntExact(permille), jumpMs);
        }
    }

    void opened(PartitionFilter gate) {
        gates.add(gate);
    }

    void closed(PartitionFilter gate) {
        gates.remove(gate);
    }

    long nowMs() {
        return timer.nowMs();
    }
}
